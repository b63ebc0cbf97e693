import fc from 'fast-check';
import { ConnectionLimit, FEW_CONNECTIONS, type Slot } from './connection-limit.js';

function port(connectionsMax: number) {
  const limit = new ConnectionLimit({ connectionsMax });
  const closed: string[] = [];
  /** The first letter of the name is the address. */
  const enter = (name: string, isIdle = true): Slot | string => {
    const place = limit.enter(name.charAt(0), () => closed.push(name));
    if (typeof place !== 'string') place.setIdle(isIdle);
    return place;
  };
  const crowd = (address: string, count: number, isIdle: boolean): Slot[] =>
    Array.from({ length: count }, (_, at) => enter(`${address}${at}`, isIdle) as Slot);
  return { limit, closed, enter, crowd };
}

test('one address may have all connections, and then replaces its own idlest one', () => {
  const { limit, closed, enter, crowd } = port(20);
  enter('honest');
  const [first, second] = crowd('x', 19, true);
  first?.setIdle(false);
  second?.setIdle(false);
  second?.setIdle(true);
  enter('x again');
  expect([closed, limit.size]).toEqual([['x2'], 20]);
});

test('a crowd with open calls makes room for other addresses, but not for itself', () => {
  const { closed, enter, crowd } = port(20);
  crowd('x', 20, false);
  enter('honest');
  expect(enter('x again')).toMatch(/this port has 20 connections.*MAX_MEMORY/);
  expect(closed).toEqual(['x0']);
});

test('an address with few connections keeps the busy ones, however many addresses come', () => {
  const { closed, enter, crowd } = port(FEW_CONNECTIONS + 1);
  crowd('p', FEW_CONNECTIONS, false);
  enter('a');
  enter('b', false);
  expect(enter('c')).toMatch(/is its limit/);
  expect(closed).toEqual(['a']);
});

test('the size is the number of connections that were let in, and have neither left nor been closed', () => {
  const step = fc.tuple(fc.constantFrom('a', 'a', 'a', 'b', 'leave'), fc.boolean(), fc.nat());
  fc.assert(
    fc.property(fc.array(step, { maxLength: 100, size: 'max' }), (steps) => {
      const limit = new ConnectionLimit({ connectionsMax: 12 });
      const open = new Set<Slot>();
      for (const [address, isIdle, index] of steps) {
        const place: Slot | string | undefined =
          address === 'leave'
            ? [...open][index % open.size]
            : limit.enter(address, () => open.delete(place as Slot));
        if (typeof place !== 'object') continue;
        if (open.delete(place)) place.leave();
        else open.add(place);
        place.setIdle(isIdle);
      }
      expect(limit.size).toBe(open.size);
      expect(limit.size).toBeLessThanOrEqual(12);
    }),
  );
});
