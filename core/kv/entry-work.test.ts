/** The most expensive entries of each kind. The compiler asks for a row when a command or an operation is added. */
import fc from 'fast-check';
import { Auth } from './auth/auth.js';
import type { Command, Write } from './commands/command.js';
import type { WriteOperation } from './operations/index.js';
import { Driver, put, range, remove, storeFrom, txn } from './testing/driver.js';
import type { AuthChange, Compare, Operation, Txn } from './types.js';
import { inRange } from './data/key-range.js';
import { upTo } from '#testing/jest/size.js';

const KEYS = 2_000;
const STEPS = 2_000;
const PERMISSIONS = 200;
const [SESSION, LEASE] = [1_000_000, 7];
const SLICE_UNITS = 500;
/** The limit for the ranges of one answer, and some passes. Each step times each key would be 4,000,000. */
const UNITS_MAX = 100_000 + 10 * (KEYS + STEPS);

const many = <Item>(length: number, make: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => make(at));
const steps = (make: (at: number) => Operation): Txn => txn([], many(STEPS, make));
const change = (details: Partial<AuthChange>): AuthChange => ({
  kind: 'auth',
  change: 'enable',
  user: '',
  role: '',
  verifier: '',
  permission: null,
  ...details,
});
const write = (operation: WriteOperation, user = 'ada'): Write => ({
  kind: 'write',
  session: SESSION,
  sequence: 1,
  lowestAwaited: 1,
  operation,
  user,
});
const EXISTS: Compare = { key: 'k', end: 'l', target: 'version', result: 'greater', number: 0 };
const MEMBER = { kind: 'member', node: 1, storeId: 's', name: 'ada', address: '' } as const;

/** Keys with one lease, and a user with many permissions. Returns a maker of such states. */
function world(): () => Driver {
  const driver = new Driver();
  const permit = (key: string, end: string | null): AuthChange =>
    change({
      change: 'grant-permission',
      role: 'ada',
      permission: { key, end, access: 'read-write' },
    });
  const operations: WriteOperation[] = [
    { kind: 'grant', lease: LEASE, ttl: 9 },
    txn(
      [],
      many(KEYS, (at) => put(`k${at}`, 'value', { lease: LEASE })),
    ),
    txn(
      [],
      many(PERMISSIONS, (at) => put(`a${at}`, '', { lease: LEASE })),
    ),
    ...['root', 'ada'].flatMap((name) => [
      change({ change: 'add-user', user: name }),
      change({ change: 'add-role', role: name }),
      change({ change: 'grant-role', user: name, role: name }),
    ]),
    ...many(PERMISSIONS, (at) => permit(`a${at}`, null)),
    permit('j', 'l'),
    change({ change: 'enable' }),
  ];
  for (const operation of operations) driver.apply({ ...write(operation), session: 0 });
  driver.apply({ kind: 'open-session', session: SESSION });
  const lines = driver.lines();
  return () => new Driver(storeFrom(lines, driver.store.appliedIndex));
}
const usual = world();

const WORST: Record<
  Exclude<Command['kind'], 'write'> | WriteOperation['kind'],
  readonly Command[]
> = {
  put: [write(put('k1', '', { lease: LEASE, prevKv: true }))],
  delete: [write(remove('k', 'l', true))],
  range: [write(range('k', 'l', { sortTarget: 'value' }))],
  txn: [
    txn(
      many(8, () => EXISTS),
      [],
    ),
    steps(() => range('k', 'l')),
    steps(() => range('k', 'l', { revision: 2, countOnly: true })),
    steps(() => range('k', 'l', { sortTarget: 'value', sortOrder: 'descend', limit: 1 })),
    steps(() => remove('k', 'l', true)),
    steps((at) => put(`j${at}`, '', { lease: LEASE })),
    steps((at) => (at < STEPS - 100 ? remove('j0', 'j1') : range('k', 'l', { countOnly: true }))),
  ].map((each) => write(each)),
  modify: [
    write({
      kind: 'modify',
      key: 'k1',
      value: null,
      ttlMs: 9,
      lease: 0,
      compares: many(STEPS, () => ({ ...EXISTS, key: 'k1', end: null })),
    }),
  ],
  grant: [write({ kind: 'grant', lease: 0, ttl: 9 })],
  revoke: [write({ kind: 'revoke', lease: LEASE })],
  compact: [write({ kind: 'compact', revision: 3 }, 'root')],
  auth: [write(change({ change: 'remove-user', user: 'ada' }), 'root')],
  alarm: [write({ kind: 'alarm', activates: true, member: '1', type: 1 }, 'root')],
  'change-member': [
    write(
      { kind: 'change-member', action: 'update', node: 1, name: '', address: 'a:1', refusal: null },
      'root',
    ),
  ],
  'open-session': [{ kind: 'open-session' }],
  'close-session': [{ kind: 'close-session', session: SESSION }],
  'expire-session': [{ kind: 'expire-session', session: SESSION, lastActivity: 999 }],
  'expire-lease': [{ kind: 'expire-lease', lease: LEASE, granted: 1 }],
  'expire-keys': [{ kind: 'expire-keys', timeMs: 1, keysMax: 1_000, bytesMax: 1e6 }],
  'expire-key': [{ kind: 'expire-key', key: 'k', timeMs: 1 }],
  login: [{ kind: 'login', user: 'ada', digest: 'd', checkedAt: 999 }],
  'expire-login': [{ kind: 'expire-login', login: 1 }],
  member: [{ ...MEMBER, capacity: 1 }],
  'begin-epoch': [{ kind: 'begin-epoch', id: 1, clockUs: 1 }],
};

function measured({ store }: Driver, command: Command) {
  const start = store.workDone;
  let applied = store.beginApply(store.appliedIndex + 1, '', command, SLICE_UNITS);
  let longestSlice = store.workDone - start;
  while (applied === null) {
    const before = store.workDone;
    applied = store.continueApply();
    longestSlice = Math.max(longestSlice, store.workDone - before);
  }
  return { applied, longestSlice, units: store.workDone - start };
}

test.each(
  Object.entries(WORST).flatMap(([kind, all]) => all.map((command, at) => ({ kind, at, command }))),
)(
  '$kind $at: the work is bounded and sliced, and a repeat only checks the rights',
  ({ command }) => {
    const driver = usual();
    const [first, again] = [measured(driver, command), measured(driver, command)];
    expect(first.applied.kind).not.toBe('refused');
    expect(first.units).toBeLessThan(UNITS_MAX);
    expect(first.longestSlice).toBeLessThan(2 * SLICE_UNITS);
    expect(again.applied.kind).toBe(first.applied.kind);
    expect(again.units).toBeLessThanOrEqual(PERMISSIONS + 1);
  },
);

test('compares that would read the data thousands of times are refused before they begin', () => {
  expect(measured(usual(), write(steps(() => txn([EXISTS], []))))).toMatchObject({
    applied: { code: 'too-many-operations' },
    units: 0,
  });
});

test('ranges above the limit of work are left to the caller', () => {
  const { applied } = measured(
    usual(),
    write(steps(() => range('k', 'l', { minModRevision: 99 }))),
  );
  expect(applied).toMatchObject({ pairsOmitted: true });
  expect(applied).toHaveProperty(['results', 0, 'more'], false);
  expect(applied).toHaveProperty(['results', STEPS - 1, 'more'], true);
});

test('a change of users counts the tables that it copies', () => {
  const { units } = measured(usual(), write(change({ change: 'add-role', role: 'new' }), 'root'));
  expect(units).toBeGreaterThan(PERMISSIONS);
});

test('the values that a transaction keeps count for the quota', () => {
  const driver = usual();
  driver.apply({ ...MEMBER, capacity: driver.store.memory + KEYS });
  const copies = steps((at) => put(`k${at}`, '', { ignoreValue: true }));
  expect(driver.apply(write(copies))).toMatchObject({ code: 'no-space' });
});

test('the search in the permissions agrees with a look at each key', () => {
  const bounds = ['\0', 'a', 'a\0', 'b', 'c', 'd'];
  const all = bounds.flatMap((key) => [key, `${key}\0`]);
  const keys = fc.record({
    key: fc.constantFrom(...bounds),
    end: fc.constantFrom(null, ...bounds),
  });
  const permitted = fc.array(
    keys.filter((each) => inRange(each.key, each)),
    { maxLength: 4 },
  );
  const users = new Map([['ada', { verifier: '', passwordRevision: 0, roles: ['some'] }]]);
  const property = fc.property(permitted, keys, (ranges, asked) => {
    const roles = new Map([['some', ranges.map((each) => ({ ...each, access: 'read' as const }))]]);
    const needed = all.filter((key) => key === asked.key || inRange(key, asked));
    expect(new Auth({ enabled: true, revision: 1, users, roles }).mayRead('ada', asked)).toBe(
      needed.every((key) => ranges.some((each) => inRange(key, each))),
    );
  });
  fc.assert(property, { numRuns: upTo(1_000) });
});
