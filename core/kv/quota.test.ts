/**
 * Everything that a client can make the state hold counts for the quota, and no line of a snapshot grows without bound.
 */
import { PROXY_OWNER } from './sessions/session-table.js';
import { Driver, put, range, remove, storeFrom, txn } from './testing/driver.js';
import type { Applied } from './commands/command.js';
import type { AuthChange, Operation } from './types.js';

const MIB = 1024 * 1024;

/** 4,097 transactions that touch no key, so they need no right. Each one stores its branch. */
const NESTED = [16, 16, 15].reduce<Operation>(
  (inner, count) => txn([], Array<Operation>(count).fill(inner)),
  txn([], []),
);

function withQuota(capacity: number): Driver {
  const driver = new Driver();
  driver.apply({ kind: 'member', node: 1, storeId: 's', name: 'ada', address: '', capacity });
  return driver;
}

/** Writes without confirming any answer. Returns how many writes were executed before the first refusal. */
function fill(driver: Driver, session: number, operation: Operation, max: number): number {
  for (let sequence = 1; sequence <= max; sequence++) {
    const command = { kind: 'write', session, sequence, lowestAwaited: 1, operation } as const;
    const applied: Applied = driver.store.apply(driver.store.appliedIndex + 1, '', command);
    if (applied.kind === 'refused') return sequence - 1;
  }
  return max;
}

function fillQuota(driver: Driver): void {
  driver.do(put('large', 'v'.repeat(driver.store.quota)));
  expect(driver.do(put('a', '1'))).toMatchObject({ code: 'no-space' });
}

describe('stored answers', () => {
  test('count at their size, also after a restore, until they are confirmed', () => {
    const driver = new Driver();
    const session = driver.open();
    const empty = driver.store.memory;
    fill(driver, session, NESTED, 10);
    expect(driver.store.memory - empty).toBeGreaterThan(10 * 4_000 * 8);
    expect(storeFrom(driver.lines(), 0).memory).toBe(driver.store.memory);
    driver.write(session, 11, range('a'), 11);
    expect(driver.store.memory - empty).toBeLessThan(500);
    driver.apply({ kind: 'close-session', session });
    expect(driver.store.memory).toBe(0);
  });

  test('of one session are limited in bytes, so its line stays short', () => {
    const driver = new Driver();
    const session = driver.open();
    const done = fill(driver, session, NESTED, 200);
    expect(driver.write(session, done + 1, NESTED, 1)).toMatchObject({ code: 'session-full' });
    expect(Math.max(...driver.lines().map((line) => line.length))).toBeLessThan(4 * MIB);
    expect(driver.write(session, done, NESTED, 1)).toMatchObject({ kind: 'txn' });
    expect(driver.write(session, done + 1, NESTED, 2)).toMatchObject({ kind: 'txn' });
  });

  test('of many sessions that confirm nothing leave room for the data and for other sessions', () => {
    const driver = withQuota(16 * MIB);
    const honest = driver.open();
    for (let each = 0; each < 20; each++) fill(driver, driver.open(), NESTED, 50);
    expect(driver.store.memory).toBeLessThan(4 * MIB);
    expect(driver.lines().join().length).toBeLessThan(4 * MIB);
    expect(fill(driver, honest, put('a', '1'), 100)).toBe(100);
  });

  test('of a proxy keep their room, however many sessions others open', () => {
    const driver = withQuota(16 * MIB);
    driver.apply({ kind: 'open-session', owner: PROXY_OWNER });
    const ofProxy = driver.store.appliedIndex;
    for (let each = 0; each < 3_000; each++) driver.open();
    expect(fill(driver, ofProxy, put('a', '1'), 1_000)).toBe(1_000);
  });

  test('of some users leave room for the small writes of the other users of a proxy', () => {
    const driver = withQuota(16 * MIB);
    driver.apply({ kind: 'open-session', owner: PROXY_OWNER });
    const proxy = driver.store.appliedIndex;
    const done = fill(driver, proxy, NESTED, 200);
    expect(driver.write(proxy, done + 1, NESTED, 1)).toMatchObject({ code: 'session-full' });
    for (let sequence = done + 2; sequence < done + 1_000; sequence++) {
      expect(driver.write(proxy, sequence, put('a', '1'), 1).kind).toBe('put');
    }
  });

  test('are refused at the quota, but each session can still delete', () => {
    const driver = withQuota(MIB);
    const [greedy, other, honest] = [driver.open(), driver.open(), driver.open()];
    fillQuota(driver);
    expect(fill(driver, greedy, NESTED, 50)).toBeLessThan(50);
    fill(driver, other, range('a'), 4_096);
    expect(fill(driver, honest, NESTED, 1)).toBe(0);
    const deletes = Array.from({ length: 128 }, (_, at) => remove(at === 0 ? 'large' : `k${at}`));
    expect(driver.write(honest, 1, txn([], deletes))).toMatchObject({ kind: 'txn' });
    expect(driver.pairs()).toEqual([]);
  });
});

test('at the quota a client can still open a session, but not any number of them', () => {
  const driver = withQuota(MIB);
  fillQuota(driver);
  const answers = Array.from({ length: 5_000 }, () => driver.apply({ kind: 'open-session' }));
  expect(answers[1_000]).toMatchObject({ kind: 'session-opened' });
  expect(answers.at(-1)).toMatchObject({ code: 'no-space' });
});

describe('users and roles', () => {
  const change = (
    driver: Driver,
    name: AuthChange['change'],
    more: Partial<AuthChange>,
  ): Applied => {
    const nothing = { user: '', role: '', verifier: '', permission: null };
    const operation = { kind: 'auth', change: name, ...nothing, ...more } as const;
    return driver.apply({ kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation });
  };
  const nameOf = (at: number): string => String(at).padStart(250, 'n');

  /** The user ada has `count` roles, and the first of them has as many permissions. */
  function withMany(count: number, driver = new Driver()): Driver {
    change(driver, 'add-user', { user: 'ada', verifier: 'secret' });
    for (let at = 0; at < count; at++) {
      change(driver, 'add-role', { role: nameOf(at) });
      change(driver, 'grant-role', { user: 'ada', role: nameOf(at) });
      const permission = { key: nameOf(at).repeat(16), end: null, access: 'read' } as const;
      change(driver, 'grant-permission', { role: nameOf(0), permission });
    }
    return driver;
  }

  test('count at least as much as their names and keys', () => {
    expect(withMany(20).store.memory).toBeGreaterThan(20 * (250 + 250 + 4_000));
  });

  test('have lines that do not grow with the number of roles and permissions', () => {
    const longest = (driver: Driver, start: string): number =>
      Math.max(...driver.lines().map((line) => (line.startsWith(start) ? line.length : 0)));
    const [few, many] = [withMany(32), withMany(100)];
    for (const start of ['{"user"', '{"role"'])
      expect(longest(many, start)).toBe(longest(few, start));
    const restored = storeFrom(many.lines(), 0);
    expect(restored.auth.tables).toEqual(many.store.auth.tables);
    expect(restored.memory).toBe(many.store.memory);
  });

  test('do not grow at the quota, but can shrink, and a password can be changed', () => {
    const driver = withMany(1, withQuota(MIB));
    fillQuota(driver);
    expect(change(driver, 'grant-role', { user: 'ada', role: 'root' })).toMatchObject({
      code: 'no-space',
    });
    expect(change(driver, 'set-password', { user: 'ada', verifier: 'other' }).kind).toBe('auth');
    expect(change(driver, 'remove-role', { role: nameOf(0) }).kind).toBe('auth');
  });
});

test('leases get only half of a large quota, because they are in the JavaScript heap', () => {
  const driver = withQuota(140 * MIB);
  const grant = {
    kind: 'write',
    session: 0,
    sequence: 0,
    lowestAwaited: 0,
    operation: { kind: 'grant', lease: 0, ttl: 9 },
  } as const;
  while (driver.store.apply(driver.store.appliedIndex + 1, '', grant).kind === 'grant');
  expect(Math.round(driver.store.memory / MIB)).toBe(70);
  expect(driver.apply(grant)).toMatchObject({ code: 'no-space' });
  expect(driver.do(put('a', '1')).kind).toBe('put');
});
