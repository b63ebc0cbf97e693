import { BackupCheck, backupHead, restoredLine, tableLines } from './backup.js';
import { encodeCommand } from '../commands/command-text.js';
import { keyLine } from './state-lines.js';
import { Store } from '../store.js';
import type { Command } from '../commands/command.js';
import type { AuthChange, Pair } from '../types.js';
import { Driver, put, storeFrom } from '../testing/driver.js';

const PAIRS = [
  { key: 'a', value: '1', createRevision: 2, modRevision: 4, version: 2, lease: 0 },
  { key: 'b\xff', value: '', createRevision: 3, modRevision: 3, version: 1, lease: 0 },
];

const backupLines = (revision: number, pairs: readonly Pair[]): string[] => [
  backupHead(revision, pairs.length),
  ...pairs.map(keyLine),
];

function restoredState(lines: readonly string[]) {
  const check = new BackupCheck();
  for (const line of lines) check.add(line);
  const head = check.toPlan();
  const kept = lines.map((line) => restoredLine(line, head)).filter((line) => line !== null);
  return { ...head, lines: [head.line, ...kept, ...tableLines(head)] };
}

test('the keys come back as they were, without their history', () => {
  const state = restoredState(backupLines(6, PAIRS));
  expect(state).toMatchObject({ keys: 2, revision: 6 });
  const store = storeFrom(state.lines, 1);
  expect([store.revision, store.compactedRevision, store.keyCount]).toEqual([6, 6, 2]);
  const all = { kind: 'range', key: '\0', end: '\0', limit: 0, revision: 0 } as const;
  const read = store.read({ ...all, keysOnly: false, countOnly: false });
  expect(read).toMatchObject({ kind: 'range', pairs: PAIRS });
  expect(store.read({ ...all, revision: 5, keysOnly: false, countOnly: false })).toMatchObject({
    code: 'revision-compacted',
  });
});

test('users and roles come back, without their logins', () => {
  const store = new Store();
  const nothing = { user: '', role: '', verifier: '', permission: null };
  const changes: readonly Partial<AuthChange>[] = [
    { change: 'add-user', user: 'root', verifier: 'v' },
    { change: 'grant-role', user: 'root', role: 'root' },
    { change: 'enable' },
  ];
  for (const [at, each] of changes.entries()) {
    const operation = { kind: 'auth', ...nothing, ...each } as AuthChange;
    const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
    store.apply(at + 1, encodeCommand({ ...write, operation }));
  }
  store.apply(4, encodeCommand({ kind: 'login', user: 'root', digest: 'digest', checkedAt: 4 }));
  const { lines } = restoredState([...store.lines()]);
  const { auth } = storeFrom(lines, 1);
  expect(store.auth.userOf('digest')).toBe('root');
  expect(auth.contents()).toEqual({ tables: store.auth.tables, logins: [] });
  expect([auth.enabled, auth.isRoot('root')]).toEqual([true, true]);
});

test('of a whole state, history, sessions and members stay behind', () => {
  const store = new Store();
  const putOf = (value: string) =>
    ({ kind: 'put', key: 'a', value, lease: 0, prevKv: false }) as const;
  store.apply(1, encodeCommand({ kind: 'open-session' }));
  const write = { kind: 'write', session: 1, lowestAwaited: 1 } as const;
  store.apply(2, encodeCommand({ ...write, sequence: 1, operation: putOf('1') }));
  store.apply(3, encodeCommand({ ...write, sequence: 2, operation: putOf('2') }));
  store.apply(
    4,
    encodeCommand({ kind: 'member', node: 1, storeId: 's', name: 'ada', address: '', capacity: 0 }),
  );
  const cursor = store.beginSnapshot();
  const lines: string[] = [];
  for (let next = cursor.next(9); next !== null; next = cursor.next(9)) lines.push(...next);
  expect(lines.length).toBeGreaterThan(4);
  const state = restoredState(lines);
  expect(state.lines).toEqual([
    '{"state":{"revision":3,"compacted":3,"keys":1,"sessions":0,"members":0,"source":"restored"}}',
    '{"key":"a","value":"2","create":2,"mod":3,"version":2}',
  ]);
});

test.each([
  [[], /the head comes first/],
  [['{"key":"a","value":"1","create":2,"mod":2,"version":1}'], /line 1 .*before the head/],
  [backupLines(6, PAIRS).slice(0, 2), /announces 2 keys, not 1/],
  [backupLines(6, [...PAIRS].reverse()), /line 3 .*out of order/],
  [
    backupLines(
      6,
      PAIRS.map((pair) => ({ ...pair, version: 2 ** 53 - 1 })),
    ),
    /too high/,
  ],
  [backupLines(3, PAIRS), /newer than the state/],
])('what is no state is refused: %j', (lines, why) => {
  expect(() => restoredState(lines)).toThrow(why);
});

test('a revision at the end of numbers is refused', () => {
  const lines = backupLines(Number.MAX_SAFE_INTEGER, []);
  expect(() => restoredState(lines)).toThrow(/can't continue from one above/);
});

describe('the epoch of a restored cluster', () => {
  const NOW_US = 1_800_000_000_000_000;
  const SECOND_US = 1_000_000;
  let lastEpoch = 0;
  const apply = (store: Store, command: Command) =>
    store.apply(store.appliedIndex + 1, encodeCommand(command));

  function life(backup: readonly string[], clockUs: number): Store {
    const store = storeFrom(restoredState(backup).lines, 1);
    expect(store.epochs.source).toBe('restored');
    apply(store, { kind: 'begin-epoch', id: ++lastEpoch, clockUs });
    return store;
  }

  /** Makes a session, a lease and a revision, and returns their numbers. */
  function numbersOf(store: Store): number[] {
    const opened = apply(store, { kind: 'open-session' });
    const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
    const granted = apply(store, { ...write, operation: { kind: 'grant', lease: 0, ttl: 9 } });
    new Driver(store).do(put('a', 'v'));
    if (opened.kind !== 'session-opened' || granted.kind !== 'grant') throw new Error('refused');
    return [opened.session, Number(granted.lease), store.revision];
  }

  test('has other ids and higher revisions than earlier lives, also of the same backup', () => {
    const first = new Store();
    const earlier = numbersOf(first);
    const backup = [...first.lines()];
    const expectNew = (store: Store): void => {
      const numbers = numbersOf(store);
      expect(numbers.filter((each) => earlier.includes(each))).toEqual([]);
      expect(store.revision).toBeGreaterThan(Math.max(...earlier));
      earlier.push(...numbers);
    };
    const second = life(backup, NOW_US);
    expectNew(second);
    expectNew(life(backup, NOW_US + SECOND_US));
    const later = [...second.lines()];
    expectNew(life(later, NOW_US + 2 * SECOND_US));
    expectNew(life(later, NOW_US + 3 * SECOND_US));
  });

  test('ends a watch of an earlier life, wherever it is', () => {
    const store = life(backupLines(6, PAIRS), NOW_US);
    for (const revision of [7, NOW_US - SECOND_US]) {
      expect(store.history.changesFrom({ revision, sub: 0, key: '' }, 9)).toMatchObject({
        code: 'revision-compacted',
      });
    }
  });

  test('raises the revision once, and is part of a snapshot', () => {
    const waiting = storeFrom(restoredState(backupLines(6, PAIRS)).lines, 1);
    expect(storeFrom([...waiting.lines()], 1).epochs.source).toBe('restored');
    const store = life(backupLines(6, PAIRS), NOW_US);
    const copy = storeFrom([...store.lines()], store.appliedIndex);
    for (const each of [store, copy])
      apply(each, { kind: 'begin-epoch', id: 77, clockUs: NOW_US + 5 });
    expect(numbersOf(store)).toEqual([77_000_004, 77_000_005, NOW_US + 1]);
    expect(numbersOf(copy)).toEqual([77_000_004, 77_000_005, NOW_US + 1]);
  });

  test('is no write, so that a backup does not look newer than the cluster that it came from', () => {
    const store = life(backupLines(6, PAIRS), NOW_US);
    expect([store.compactedTimeMs, store.lastWriteMs]).toEqual([NOW_US / 1_000, null]);
  });

  test.each([0, 5, Number.MAX_SAFE_INTEGER])('does not trust a clock that shows %i', (clockUs) => {
    expect(life(backupLines(6, PAIRS), clockUs).revision).toBe(1_000_000_006);
  });
});
