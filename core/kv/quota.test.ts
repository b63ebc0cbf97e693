/** Everything that a client can make the state hold counts for the quota, and no line of a snapshot grows without bound. */
import { Driver, put, range, remove, storeFrom, txn } from './testing/driver.js';
import type { Applied, Operation } from './types.js';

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
