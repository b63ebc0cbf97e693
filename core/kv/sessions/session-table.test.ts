/** Exactly once: dissertation, 6.3; rule 39 of core/raft/README.md. */
import { encodeCommand } from '../commands/command-text.js';
import { productionRules } from '../rules.js';
import { Driver, put, range, remove, storeFrom, txn } from '../testing/driver.js';

describe('sessions', () => {
  test('rule 39 a write that comes again is answered as before, and not done again', () => {
    const driver = new Driver();
    const session = driver.open();
    const first = driver.write(session, 1, put('a', '1'));
    driver.do(put('a', 'other'));
    expect(driver.write(session, 1, put('a', '1'))).toEqual(first);
    expect(driver.pairs()).toEqual(['a=other']);
    expect(driver.store.revision).toBe(3);
  });

  test('a rule switched off: duplicates are done twice', () => {
    const driver = new Driver({ ...productionRules, recognisesDuplicates: () => false });
    const session = driver.open();
    driver.write(session, 1, put('a', '1'));
    driver.write(session, 1, put('a', '1'));
    expect(driver.read(range('a'))).toMatchObject({ pairs: [{ version: 2 }] });
  });

  test('a repeat leaves out the pairs that were read, and says so; outline.test.ts reads them', () => {
    const driver = new Driver();
    const session = driver.open();
    driver.do(put('a', '0'));
    driver.write(session, 1, put('a', '1', { prevKv: true }));
    driver.write(session, 2, put('a', '2'));
    driver.write(session, 3, remove('a', '\0'));
    driver.write(session, 4, remove('a', '\0', true));
    driver.write(session, 5, txn([], [range('a')]));
    driver.compact(5);
    const again = driver.write(session, 1, put('a', '1', { prevKv: true }));
    expect(again).toEqual({ kind: 'put', revision: 3, previous: null, pairsOmitted: true });
    expect(driver.write(session, 2, put('a', '2'))).toMatchObject({ kind: 'put', revision: 4 });
    expect(driver.write(session, 3, remove('a', '\0'))).toMatchObject({ deleted: 1, revision: 5 });
    expect(driver.write(session, 4, remove('a', '\0', true))).toMatchObject({ deleted: 0 });
    expect(driver.write(session, 5, txn([], [range('a')]))).toMatchObject({ kind: 'txn' });
    driver.do(put('b', '1'));
    driver.compact(6);
    expect(driver.write(session, 5, txn([], [range('a')]))).toMatchObject({
      kind: 'txn',
      succeeded: true,
      results: [{ pairs: [] }],
      pairsOmitted: true,
    });
  });

  test('refusals are remembered too', () => {
    const driver = new Driver();
    const session = driver.open();
    const early = txn([], [range('a', null, { revision: 3 })]);
    expect(driver.write(session, 1, early)).toMatchObject({ code: 'revision-in-future' });
    driver.do(put('a', '1'));
    driver.do(put('a', '2'));
    expect(driver.write(session, 1, early)).toMatchObject({ code: 'revision-in-future' });
    expect(driver.write(session, 2, early)).toMatchObject({ kind: 'txn' });
    expect(driver.write(session, 3, put('', ''))).toMatchObject({ code: 'invalid' });
    expect(driver.write(session, 3, put('a', ''))).toMatchObject({ code: 'invalid' });
    expect(driver.pairs()).toEqual(['a=2']);
  });

  test('another operation under a number that was used is refused, and not done', () => {
    const driver = new Driver();
    const session = driver.open();
    driver.write(session, 1, put('a', '1'));
    expect(driver.write(session, 1, remove('a'))).toMatchObject({ code: 'invalid' });
    expect(driver.write(session, 1, txn([], [remove('a')]))).toMatchObject({ code: 'invalid' });
    expect(driver.pairs()).toEqual(['a=1']);
  });

  test('a confirmed write is refused for good, and its answer forgotten', () => {
    const driver = new Driver();
    const session = driver.open();
    for (const sequence of [1, 2, 3]) driver.write(session, sequence, put('a', `${sequence}`));
    driver.write(session, 4, put('a', '4'), 3);
    expect(driver.write(session, 2, put('a', '2'))).toMatchObject({ code: 'answer-forgotten' });
    expect(driver.write(session, 3, put('a', '3'))).toMatchObject({ kind: 'put', revision: 4 });
    const line = driver.lines().find((each) => each.startsWith('{"session"'));
    expect(line).toBe('{"session":1,"active":7,"low":3,"answers":[[3,0,4],[4,0,5]]}');
  });

  test('the lowest awaited may jump anywhere, at no cost', () => {
    const driver = new Driver();
    const session = driver.open();
    for (const sequence of [1, 2, 3]) driver.write(session, sequence, put('a', `${sequence}`));
    const far = Number.MAX_SAFE_INTEGER;
    expect(driver.write(session, far, put('a', 'far'), far)).toMatchObject({ kind: 'put' });
    expect(driver.write(session, 5, put('a', '5'))).toMatchObject({ code: 'answer-forgotten' });
  });

  test('the 4,097th outstanding write is refused and not remembered', () => {
    const driver = new Driver();
    const session = driver.open();
    for (let sequence = 1; sequence <= 4096; sequence++) {
      driver.write(session, sequence, put('a', '1'), 1);
    }
    const full = driver.write(session, 4097, put('b', '1'), 1);
    expect(full).toMatchObject({ kind: 'refused', code: 'session-full' });
    expect(driver.pairs()).toEqual(['a=1']);
    expect(driver.write(session, 4096, put('a', '1'), 1)).toMatchObject({ kind: 'put' });
    expect(driver.write(session, 4097, put('b', '1'), 2)).toMatchObject({ kind: 'put' });
  });

  test('many sessions that confirm nothing are held to their share, and leave the others room', () => {
    const driver = new Driver();
    const capacity = 16 * 1024 * 1024;
    driver.apply({ kind: 'member', node: 1, storeId: 's', name: 'ada', address: '', capacity });
    const fill = (session: number): number => {
      let sequence = 1;
      while (driver.write(session, sequence, range('a'), 1).kind === 'range') sequence++;
      return sequence;
    };
    const greedy = Array.from({ length: 8 }, () => driver.open());
    const modest = driver.open();
    greedy.forEach(fill);
    const late = driver.open();
    expect(driver.write(modest, 1, put('a', '1'))).toMatchObject({ kind: 'put' });
    const refused = fill(late);
    expect(refused).toBeGreaterThan(500);
    expect(refused).toBeLessThan(2_000);
    expect(driver.write(late, refused, range('a'), 1)).toMatchObject({ code: 'session-full' });
    for (const session of greedy) driver.apply({ kind: 'close-session', session });
    expect(driver.write(late, refused, range('a'), 1)).toMatchObject({ kind: 'range' });
  });

  test("a session's id is the index of its opening; unknown ones are refused", () => {
    const driver = new Driver();
    driver.do(put('a', '1'));
    expect(driver.apply({ kind: 'open-session' })).toEqual({ kind: 'session-opened', session: 2 });
    expect(driver.store.sessionOf(2) !== undefined).toBe(true);
    expect(driver.store.sessionOf(1) !== undefined).toBe(false);
    expect(driver.write(1, 1, put('a', '2'))).toMatchObject({ code: 'session-expired' });
    driver.apply({ kind: 'close-session', session: 2 });
    expect(driver.write(2, 1, put('a', '2'))).toMatchObject({ code: 'session-expired' });
    expect(driver.apply({ kind: 'close-session', session: 2 })).toEqual({ kind: 'done' });
    expect(driver.pairs()).toEqual(['a=1']);
  });

  test('an id that the leader has chosen hides the index, also in a snapshot', () => {
    const driver = new Driver();
    const secret = 2 ** 48 + 5;
    for (const id of [secret, 2 ** 48 + 1, secret]) {
      driver.apply({ kind: 'open-session', session: id });
    }
    const ids = [secret, 2 ** 48 + 1, 3];
    expect(driver.store.sessions().map(({ session }) => session)).toEqual(ids);
    expect(driver.write(1, 1, put('a', '1'))).toMatchObject({ code: 'session-expired' });
    expect(driver.write(secret, 1, put('a', '1'))).toMatchObject({ kind: 'put' });
    expect(driver.lines().filter((line) => line.startsWith('{"session"'))).toEqual([
      `{"session":${secret},"opened":1,"active":5,"low":1,"answers":[[1,0,2]]}`,
      `{"session":${2 ** 48 + 1},"opened":2,"active":2,"low":1,"answers":[]}`,
      '{"session":3,"active":3,"low":1,"answers":[]}',
    ]);
    driver.apply({ kind: 'close-session', session: 1 });
    driver.apply({ kind: 'close-session', session: secret });
    expect(driver.store.sessions().map(({ session }) => session)).toEqual([2 ** 48 + 1, 3]);
  });

  test('rule 39 only a session that stayed idle is expired', () => {
    for (const rules of [
      productionRules,
      { ...productionRules, expiresOnlyIdleSessions: () => true },
    ]) {
      const driver = new Driver(rules);
      const session = driver.open();
      driver.write(session, 1, put('a', '1'));
      expect(driver.store.sessions()).toEqual([{ session, opened: 1, lastActivity: 2 }]);
      expect(driver.store.sessionOf(session)).toEqual({ session, opened: 1, lastActivity: 2 });
      // The leader judged by entry 2, and a write came in between.
      driver.write(session, 2, put('a', '2'));
      driver.apply({ kind: 'expire-session', session, lastActivity: 2 });
      expect(driver.store.sessionOf(session) !== undefined).toBe(rules === productionRules);
      driver.apply({ kind: 'expire-session', session, lastActivity: 3 });
      expect(driver.store.sessionOf(session) !== undefined).toBe(false);
    }
  });

  test('a write that comes again counts as activity', () => {
    const driver = new Driver();
    const session = driver.open();
    driver.write(session, 1, put('a', '1'));
    driver.write(session, 1, put('a', '1'));
    expect(driver.store.sessionOf(session)?.lastActivity).toBe(3);
  });
});

describe('members', () => {
  test("a node's first store stands; another one is refused", () => {
    const driver = new Driver();
    const ada = {
      kind: 'member',
      node: 1,
      storeId: 's1',
      name: 'ada',
      address: '',
      capacity: 0,
    } as const;
    expect(driver.apply(ada)).toEqual({ kind: 'done' });
    expect(driver.apply(ada)).toEqual({ kind: 'done' });
    const wiped = driver.apply({ ...ada, storeId: 's2' });
    expect(wiped).toMatchObject({ kind: 'refused', code: 'invalid' });
    expect(wiped).toMatchObject({ message: expect.stringContaining('node 1') as string });
    expect(driver.store.memberOf(1)).toEqual({
      storeId: 's1',
      name: 'ada',
      address: '',
      capacity: 0,
    });
    expect(driver.store.memberOf(2)).toBeUndefined();
  });

  test('a new address replaces the old one; a removed node is forgotten, so it may come with another store', () => {
    const driver = new Driver();
    const ada = {
      kind: 'member',
      node: 1,
      storeId: 's1',
      name: 'ada',
      address: 'a:1',
      capacity: 0,
    } as const;
    driver.apply(ada);
    driver.apply({ ...ada, storeId: '', name: '', address: 'b:1', capacity: 0 });
    expect(driver.store.memberOf(1)).toEqual({
      storeId: 's1',
      name: 'ada',
      address: 'b:1',
      capacity: 0,
    });
    driver.store.applyMembership(driver.store.appliedIndex + 1, {
      membership: { voters: [2], learners: [] },
    });
    expect(driver.store.memberOf(1)).toBeUndefined();
  });
});

test('a snapshot keeps the owner of a session, and the request of each answer', () => {
  const driver = new Driver();
  driver.apply({ kind: 'open-session', owner: 'user:"ada"' });
  const write = { kind: 'write', session: 1, sequence: 1, lowestAwaited: 1 } as const;
  driver.apply({ ...write, sum: 7, operation: put('a', '1') });
  const restored = storeFrom(driver.lines(), 2);
  expect([restored.sessionOf(1)?.owner, restored.countSessions('user:"ada"')]).toEqual([
    'user:"ada"',
    1,
  ]);
  const again = (index: number, sum: number): unknown =>
    restored.apply(index, encodeCommand({ ...write, sum, operation: put('a', '1') }));
  expect(again(3, 8)).toMatchObject({ kind: 'refused', code: 'invalid' });
  expect(again(4, 7)).toMatchObject({ kind: 'put', revision: 2 });
});

test('a closed session counts neither for its owner nor for the memory', () => {
  const driver = new Driver();
  const { store } = driver;
  const { memory } = store;
  driver.apply({ kind: 'open-session', owner: 'ada' });
  driver.write(1, 1, range('a'));
  expect(store.countSessions('ada')).toBe(1);
  driver.apply({ kind: 'close-session', session: 1 });
  expect([store.countSessions('ada'), store.memory]).toEqual([0, memory]);
});
