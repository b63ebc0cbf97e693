import { LOGINS_MAX, LoginTable, type Login } from './login-table.js';

const login = (index: number, user: string): Login => ({ index, digest: `d${index}`, user });

test('a user who fills the table ends only logins of their own, the oldest first', () => {
  const table = new LoginTable([login(1, 'ada')]);
  for (let index = 2; index <= LOGINS_MAX; index++) table.add(login(index, 'eve'));
  const { memory } = table;
  expect(table.findByDigest('d2')).toBeDefined();
  table.add(login(LOGINS_MAX + 1, 'eve'));
  table.add(login(LOGINS_MAX + 2, 'bob'));
  expect(table.listAfter(0, 2)).toEqual([login(1, 'ada'), login(4, 'eve')]);
  expect([table.all().length, table.memory]).toEqual([LOGINS_MAX, memory]);
});

test('a table that was restored ends the same login as the one that was saved', () => {
  const table = new LoginTable([login(1, 'ada')]);
  for (let index = 2; index <= LOGINS_MAX; index++)
    table.add(login(index, index % 2 ? 'ada' : 'bob'));
  table.end(1);
  table.add(login(LOGINS_MAX + 1, 'ada'));
  for (const each of [table, new LoginTable(table.all())]) {
    each.add(login(LOGINS_MAX + 2, 'eve'));
    expect(each.listAfter(0, 1)).toEqual([login(3, 'ada')]);
  }
});

test('a login that has ended takes no memory', () => {
  const table = new LoginTable([login(3, 'ada'), login(7, 'bob')]);
  table.end(5);
  expect(table.all()).toHaveLength(2);
  table.end(7);
  table.checkInvariants();
  expect([table.findByDigest('d7'), table.findByIndex(7)]).toEqual([undefined, undefined]);
  expect(table.withoutUser('ada').memory).toBe(0);
});
