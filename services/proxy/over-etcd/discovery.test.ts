import { planConnections, type Connection } from './discovery.js';

const at = (
  node: number,
  state: Connection['state'],
  memberId?: number,
  address = `e${node}:2379`,
): Connection => ({ node, address, memberId, state });
const listed = (...ids: number[]) => ids.map((id) => ({ id, addresses: [`e${id}:2379`] }));

test('an address that has never answered does not stop the discovery of a new member', () => {
  expect(planConnections([at(1, 'up', 1), at(3, 'down')], listed(1, 4))).toEqual({
    close: [],
    dial: ['e4:2379'],
  });
});

test('an address that has never answered is closed when all members are reached', () => {
  expect(planConnections([at(1, 'up', 1), at(3, 'down'), at(4, 'up', 4)], listed(1, 4))).toEqual({
    close: [3],
    dial: [],
  });
});

test('a member that is down or has never started is not dialled again', () => {
  const members = [...listed(1, 2, 3), { id: 4, addresses: [] }];
  expect(
    planConnections([at(1, 'up', 1), at(2, 'down', 2, 'alias:1'), at(3, 'down')], members),
  ).toEqual({ close: [], dial: [] });
});

test('a missing member is not dialled while a new connection may still reach it', () => {
  expect(
    planConnections([at(1, 'up', 1), at(2, 'new', undefined, 'alias:1')], listed(1, 2)).dial,
  ).toEqual([]);
});

test('a removed member, and a second connection to a member, are closed', () => {
  const connections = [at(1, 'up', 1), at(2, 'up', 2), at(3, 'up', 1, 'alias:1')];
  expect(planConnections(connections, listed(1)).close).toEqual([2, 3]);
});

test('a new member at the address of a removed one is dialled', () => {
  expect(planConnections([at(1, 'up', 1), at(9, 'down', 9, 'e2:2379')], listed(1, 2))).toEqual({
    close: [9],
    dial: ['e2:2379'],
  });
});

test('of two connections to a member, the one that works stays', () => {
  const connections = [at(1, 'down', 1), at(2, 'up', 1, 'alias:1')];
  expect(planConnections(connections, listed(1)).close).toEqual([1]);
});
