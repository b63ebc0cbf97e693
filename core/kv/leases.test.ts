/** Leases as in etcd: https://etcd.io/docs/latest/learning/api/#lease-api */
import { ListLeasesResponse } from '#proto/generated/messages.js';
import { decode } from '../protobuf/index.js';
import { Auth } from './auth/auth.js';
import { BackupCheck, backupHead, restoredLine, tableLines } from './snapshot/backup.js';
import { keyLine } from './snapshot/state-lines.js';
import { productionRules } from './rules.js';
import {
  Driver,
  EVERYTHING,
  put,
  range,
  remove,
  storeFrom,
  txn,
  leaseKeys,
} from './testing/driver.js';
import type { WriteOperation } from './operations/index.js';
import type { LeaseId } from './types.js';

function write(driver: Driver, operation: WriteOperation, session = 0, sequence = 0) {
  return driver.apply({ kind: 'write', session, sequence, lowestAwaited: 0, operation });
}

function grant(driver: Driver, lease: LeaseId = 0, ttl = 30): LeaseId {
  const granted = write(driver, { kind: 'grant', lease, ttl });
  if (granted.kind !== 'grant') throw new Error(`it is ${JSON.stringify(granted)}`);
  return granted.lease;
}

describe('leases', () => {
  test('a revoke deletes all attached keys in one revision, and only them', () => {
    const driver = new Driver();
    const [one, other] = [grant(driver), grant(driver)];
    for (const key of ['b', 'a', 'c']) driver.do(put(key, '1', { lease: one }));
    driver.do(put('d', '1', { lease: other }));
    driver.do(put('e', '1'));
    const { revision } = driver.store;
    expect(write(driver, { kind: 'revoke', lease: one })).toEqual({
      kind: 'revoke',
      revision: revision + 1,
    });
    expect(driver.pairs()).toEqual(['d=1', 'e=1']);
    const deleted = ['a', 'b', 'c'].map((key) => ({
      pair: { key, version: 0, modRevision: revision + 1 },
    }));
    const place = { revision: revision + 1, sub: 0, key: '' };
    expect(driver.store.history.changesFrom(place, 9)).toMatchObject({ changes: deleted });
    expect(write(driver, { kind: 'revoke', lease: one })).toMatchObject({
      code: 'lease-not-found',
    });
  });

  test('the end of a lease without keys makes no revision', () => {
    const driver = new Driver();
    const lease = grant(driver);
    expect(write(driver, { kind: 'revoke', lease })).toEqual({ kind: 'revoke', revision: 1 });
    expect(driver.store.leaseCount).toBe(0);
  });

  test('a put names the lease of the key each time; without one, it detaches the key', () => {
    const driver = new Driver();
    const [one, other] = [grant(driver), grant(driver)];
    const keysOf = (lease: LeaseId) => leaseKeys(driver.store, lease).keys;
    driver.do(put('a', '1', { lease: one }));
    driver.do(put('a', '2', { ignoreLease: true }));
    expect([keysOf(one), keysOf(other)]).toEqual([['a'], []]);
    driver.do(put('a', '3', { lease: other }));
    expect([keysOf(one), keysOf(other)]).toEqual([[], ['a']]);
    driver.do(put('a', '4'));
    expect([keysOf(one), keysOf(other)]).toEqual([[], []]);
    expect(driver.do(put('b', '1', { ignoreLease: true }))).toMatchObject({
      code: 'key-not-found',
    });
    expect(driver.do(put('b', '1', { lease: 99 }))).toMatchObject({ code: 'lease-not-found' });
    expect(driver.pairs()).toEqual(['a=4']);
  });

  test('a deleted key has no lease any more, however it was deleted', () => {
    const driver = new Driver();
    const lease = grant(driver);
    for (const key of ['a', 'b', 'c']) driver.do(put(key, '1', { lease }));
    driver.do(remove('a'));
    expect(leaseKeys(driver.store, lease).keys).toEqual(['b', 'c']);
    driver.do(txn([], [remove('b', 'c')]));
    expect(leaseKeys(driver.store, lease)).toEqual({ keys: ['c'], more: false });
    for (const key of ['a', 'b']) driver.do(put(key, '2'));
    write(driver, { kind: 'revoke', lease });
    expect(driver.pairs()).toEqual(['a=2', 'b=2']);
  });

  test('an id can be chosen, and used again after the end of its lease', () => {
    const driver = new Driver();
    expect(grant(driver, 7)).toBe(7);
    expect(write(driver, { kind: 'grant', lease: 7, ttl: 5 })).toMatchObject({
      code: 'lease-exists',
    });
    write(driver, { kind: 'revoke', lease: 7 });
    expect(grant(driver, 7)).toBe(7);
    // The next entry would give its own index as the id.
    const next = driver.store.appliedIndex + 2;
    grant(driver, next);
    expect(grant(driver)).not.toBe(next);
  });

  test('a lease that was granted again since the leader judged it does not expire', () => {
    for (const obeys of [true, false]) {
      const expiresOnlySameGrant = (granted: number, judged: number) =>
        !obeys || granted === judged;
      const driver = new Driver({ ...productionRules, expiresOnlySameGrant });
      grant(driver, 7);
      const { granted = 0 } = driver.store.leaseOf(7) ?? {};
      write(driver, { kind: 'revoke', lease: 7 });
      grant(driver, 7);
      driver.do(put('a', '1', { lease: 7 }));
      driver.apply({ kind: 'expire-lease', lease: 7, granted });
      expect(driver.pairs()).toEqual(obeys ? ['a=1'] : []);
    }
  });

  test('a grant that is sent again makes no second lease, and a revoke is answered as before', () => {
    const driver = new Driver();
    const session = driver.open();
    const operation = { kind: 'grant', lease: 0, ttl: 9 } as const;
    const first = write(driver, operation, session, 1);
    expect(write(driver, operation, session, 1)).toEqual(first);
    expect(driver.store.leaseCount).toBe(1);
    const lease = first.kind === 'grant' ? first.lease : 0;
    driver.do(put('a', '1', { lease }));
    const revoked = write(driver, { kind: 'revoke', lease }, session, 2);
    expect(write(driver, { kind: 'revoke', lease }, session, 2)).toEqual(revoked);
    expect(write(driver, operation, session, 1)).toEqual(first);
    expect(driver.store.leaseCount).toBe(0);
  });

  test('a retry at a leader with a higher minimum gets the first time to live, also after a restart', () => {
    const driver = new Driver();
    const session = driver.open();
    const first = write(driver, { kind: 'grant', lease: 0, ttl: 2 }, session, 1);
    const retry = () => write(driver, { kind: 'grant', lease: 0, ttl: 3 }, session, 1);
    expect(retry()).toEqual(first);
    driver.store = storeFrom(driver.store.lines(), driver.store.appliedIndex);
    expect(retry()).toEqual(first);
  });

  test('only the quota limits their number', () => {
    const driver = new Driver();
    const capacity = 2 * 400 * 200_100;
    driver.apply({ kind: 'member', node: 1, storeId: 's', name: 'ada', address: '', capacity });
    const operation = { kind: 'grant', lease: 0, ttl: 9 } as const;
    const command = {
      kind: 'write',
      session: 0,
      sequence: 0,
      lowestAwaited: 0,
      operation,
      user: 'eve',
    } as const;
    const grant = () => driver.store.apply(driver.store.appliedIndex + 1, '', command);
    let applied = grant();
    while (applied.kind === 'grant') applied = grant();
    expect(applied).toMatchObject({ code: 'no-space' });
    expect(driver.store.leaseCount).toBeGreaterThan(75_000);
  });

  test('if they fill the store, the refusal says so', () => {
    const driver = new Driver();
    driver.apply({
      kind: 'member',
      node: 1,
      name: '',
      address: '',
      storeId: 'a',
      capacity: 10_000,
    });
    while (driver.store.memory < driver.store.quota) grant(driver);
    const message = expect.stringContaining('10 leases take much of it') as string;
    expect(write(driver, put('a', '1'))).toMatchObject({ code: 'no-space', message });
  });

  test('the end of a lease with many keys takes several slices, and shows nothing before the last', () => {
    const driver = new Driver();
    const lease = grant(driver);
    for (let n = 0; n < 1_000; n++) driver.do(put(`k${n}`, 'x', { lease }));
    const [hash, { store }] = [driver.store.hash(), driver];
    const command = { kind: 'expire-lease', lease, granted: 1 } as const;
    let slices = 1;
    for (
      let applied = store.beginApply(store.appliedIndex + 1, '', command, 50);
      applied === null;
    ) {
      expect(store.hash()).toBe(hash);
      slices++;
      applied = store.continueApply();
    }
    expect(slices).toBeGreaterThan(10);
    expect([store.keyCount, store.leaseCount]).toEqual([0, 0]);
  });
});

describe('leases in files', () => {
  function someLeases(): Driver {
    const driver = new Driver();
    driver.open();
    write(driver, { kind: 'grant', lease: 0, ttl: 30 }, 1, 1);
    grant(driver, 7, 60);
    driver.do(put('a', '1', { lease: 2 }));
    driver.do(put('b', '1', { lease: 7 }));
    return driver;
  }

  test('a snapshot has a line for each, and a restored state the same leases', () => {
    const driver = someLeases();
    const lines = driver.lines();
    expect(lines[0]).toContain('"leases":2');
    expect(lines).toContain('{"lease":2,"ttl":30,"granted":2}');
    expect(lines).toContain('{"lease":7,"ttl":60,"granted":3}');
    const store = storeFrom(lines, driver.store.appliedIndex);
    expect([...store.lines()]).toEqual(lines);
    expect(store.memory).toBe(driver.store.memory);
    expect(leaseKeys(store, 2)).toEqual({ keys: ['a'], more: false });
  });

  test('ids of 64 bits stay exact in a snapshot and in a backup, which orders them', () => {
    const ids = [2n ** 63n - 1n, -1, 2n ** 63n - 2n, 2 ** 53 - 1, -(2n ** 63n)];
    const driver = new Driver();
    for (const lease of ids) driver.do(put(`k${lease}`, '', { lease: grant(driver, lease) }));
    const lines = driver.lines();
    expect(lines).toContain('{"lease":"9223372036854775807","ttl":30,"granted":1}');
    expect(lines).toContain('{"lease":-1,"ttl":30,"granted":3}');
    const check = new BackupCheck();
    for (const line of lines) check.add(line);
    const head = check.toPlan();
    const kept = lines.map((line) => restoredLine(line, head)).filter((line) => line !== null);
    const fromBackup = storeFrom([head.line, ...kept, ...tableLines(head)], 1);
    for (const store of [storeFrom(lines, driver.store.appliedIndex), fromBackup]) {
      for (const lease of ids) expect(leaseKeys(store, lease).keys).toEqual([`k${lease}`]);
    }
    const ordered = [ids[4], ids[1], ids[3], ids[2], ids[0]];
    expect(fromBackup.leases().map(({ lease }) => lease)).toEqual(ordered);
    expect(fromBackup.leases({ granted: 1, lease: 2n ** 63n - 2n })).toHaveLength(1);
  });

  test('a snapshot that was begun before the end of a lease contains it', () => {
    const driver = someLeases();
    const lines = driver.lines();
    const cursor = driver.store.beginSnapshot();
    write(driver, { kind: 'revoke', lease: 7 });
    grant(driver, 8);
    const found: string[] = [];
    for (let next = cursor.next(2); next !== null; next = cursor.next(2)) found.push(...next);
    expect(found).toEqual(lines);
  });

  test.each([
    ['{"lease":7,"ttl":60,"granted":3}', /out of order/],
    ['{"lease":7,"ttl":60,"granted":4}', /second line of a lease/],
    ['{"lease":9007199254740993,"ttl":1,"granted":4}', /not an integer of 64 bits/],
    ['{"lease":"9223372036854775808","ttl":1,"granted":4}', /not an integer of 64 bits/],
    ['{"lease":"8","ttl":1,"granted":4}', /not an integer of 64 bits/],
    ['{"lease":8,"ttl":0,"granted":4}', /"ttl" 0/],
    ['{"lease":8,"ttl":1,"granted":4}', /announces 2 leases, not 3/],
  ])('a line that does not fit is refused: %s', (line, why) => {
    const lines = someLeases().lines();
    expect(() => storeFrom([...lines, line], 9)).toThrow(why);
  });

  test('a key whose lease is missing is refused in a snapshot', () => {
    const lines = someLeases().lines();
    const others = lines.filter((line) => !line.startsWith('{"lease":7'));
    const [head = ''] = others.splice(0, 1);
    expect(() => storeFrom([head.replace('"leases":2', '"leases":1'), ...others], 9)).toThrow(
      /the line of lease 7/,
    );
  });

  test('a backup keeps them, without the keys of those that ended while it was taken', () => {
    const driver = someLeases();
    const all = driver.read(range(EVERYTHING.key, EVERYTHING.end));
    const pairs = all.kind === 'range' ? all.pairs : [];
    const backup = [
      backupHead(3, 2),
      ...pairs.map(keyLine),
      ...tableLines({ leases: new Map([[7, 60]]), auth: new Auth() }),
    ];
    for (const lines of [backup, driver.lines()]) {
      const check = new BackupCheck();
      for (const line of lines) check.add(line);
      const head = check.toPlan();
      const kept = lines.map((line) => restoredLine(line, head)).filter((line) => line !== null);
      const restored = new Driver(storeFrom([head.line, ...kept, ...tableLines(head)], 1));
      expect(restored.pairs()).toEqual(lines === backup ? ['b=1'] : ['a=1', 'b=1']);
      expect(restored.store.leaseOf(7)).toEqual({ lease: 7, ttl: 60, granted: 1 });
      grant(restored);
      write(restored, { kind: 'revoke', lease: 7 });
      expect(restored.pairs()).toEqual(lines === backup ? [] : ['a=1']);
    }
  });
});

test('the pages of the list have each lease once, also after most leases have ended', () => {
  const driver = new Driver();
  const { store } = driver;
  for (let lease = 1; lease <= 4_000; lease++) write(driver, { kind: 'grant', lease, ttl: 9 });
  for (let lease = 1; lease < 3_000; lease++) write(driver, { kind: 'revoke', lease });
  const context = { user: undefined, deadlines: null, audit: () => undefined };
  const pages = [undefined, store.leaseOf(3_999)].map((after) =>
    decode(ListLeasesResponse, store.answer({ kind: 'list-leases', after }, context) as Uint8Array),
  );
  expect(pages.map(({ more }) => more)).toEqual([true, false]);
  expect(pages.flatMap(({ leases }) => leases)).toEqual(store.leases());
});
