import { AlarmType } from '#proto/generated/messages.js';
import { METHODS } from '../../api/methods.js';
import { ownLeaseId } from '../../api/reserved.js';
import { encode } from '../../protobuf/index.js';
import { BackupCheck, backupHead } from '../snapshot/backup.js';
import { Driver, put, range, remove, storeFrom, txn } from '../testing/driver.js';
import type { Compare } from '../types.js';
import { parseRequest, type WriteOperation } from './index.js';
import { modify as definition, type Modify } from './modify.js';

const SESSION = 7;
const modify = (fields: Partial<Modify>): Modify => ({
  kind: 'modify',
  key: 'a',
  value: null,
  ttl: 0,
  lease: 0,
  compares: [],
  ...fields,
});
const hasValue = (value: string): Compare => ({
  key: 'a',
  end: null,
  target: 'value',
  result: 'equal',
  value,
});

let driver: Driver;
beforeEach(() => {
  driver = new Driver();
  driver.apply({ kind: 'open-session', session: SESSION });
});

function write(operation: WriteOperation, sequence = 0) {
  return driver.apply({
    kind: 'write',
    session: sequence && SESSION,
    sequence,
    lowestAwaited: 0,
    operation,
  });
}

function get(key = 'a') {
  const result = driver.store.read(range(key, null));
  return result.kind === 'range' ? result.pairs[0] : undefined;
}

function restartFromSnapshot(): void {
  driver = new Driver(storeFrom(driver.lines(), driver.store.appliedIndex));
}

describe('a counter', () => {
  test('begins at 0, and is one readable line', () => {
    expect(write(modify({ add: 2 }))).toMatchObject({ sum: 2, revision: 2 });
    expect(write(modify({ add: -5 }))).toMatchObject({ sum: -3, revision: 3 });
    expect(get()?.value).toBe('-3');
    expect(definition.text.write(modify({ add: 0 }))).toBe('"modify":{"key":"a","add":0}');
  });

  test.each(['', 'ten', '1.5', '1e3', ' 1', '1\n', '9007199254740991', '-9007199254740992'])(
    'with the value %j is refused, and nothing changes',
    (value) => {
      write(put('a', value));
      const before = driver.lines();
      expect(write(modify({ add: 1, ttl: 9 }))).toMatchObject({ code: 'wrong-value' });
      expect(driver.lines()).toEqual(before);
    },
  );

  test('gives a retry the first outcome, also that of a failed comparison', () => {
    const writes = [
      modify({ add: -1 }),
      modify({ add: 1, compares: [hasValue('-1'), hasValue('5')] }),
    ];
    const first = writes.map((each, at) => write(each, at + 1));
    write(put('a', '5'));
    restartFromSnapshot();
    expect(first).toMatchObject([{ sum: -1, failedCompare: null }, { failedCompare: 1 }]);
    expect(writes.map((each, at) => write(each, at + 1))).toEqual(first);
    expect(get()?.value).toBe('5');
  });

  test('does not pass the alarm NOSPACE', () => {
    write({ kind: 'alarm', activates: true, member: '1', type: AlarmType.NOSPACE });
    expect(write(modify({ add: 1 }))).toMatchObject({ code: 'no-space' });
  });
});

describe('a time to live', () => {
  beforeEach(() => void write(modify({ value: '1', ttl: 600 })));
  const LEASE = ownLeaseId(600, 2);

  test('keeps its lease when it is renewed, and the old expiry then does nothing', () => {
    write(modify({ ttl: 600 }));
    driver.apply({ kind: 'expire-lease', lease: LEASE, granted: 2 });
    expect(driver.store.leases()).toEqual([{ lease: LEASE, ttl: 600, granted: 3 }]);
    expect(get()?.value).toBe('1');
    driver.apply({ kind: 'expire-lease', lease: LEASE, granted: 3 });
    expect([get(), driver.store.leaseCount, driver.store.ownLeaseCount]).toEqual([undefined, 0, 0]);
  });

  test.each([
    ['a put', put('a', '2')],
    ['a delete', remove('a', null)],
    ['the delete of a range', remove('a', 'z')],
    ['a transaction', txn([], [put('a', '2')])],
  ])('leaves no lease after %s', (_, operation) => {
    write(operation);
    expect([driver.store.leaseCount, driver.store.ownLeaseCount]).toEqual([0, 0]);
  });

  test.each([modify({ value: '2' }), modify({ add: 1, ttl: 5 }), put('a', '2', { lease: LEASE })])(
    'continues after %j',
    (operation) => {
      write(operation);
      expect([get()?.value, get()?.lease]).toEqual(['2', LEASE]);
      expect(driver.store.leases()).toEqual([{ lease: LEASE, ttl: 600, granted: 2 }]);
    },
  );

  test("does not change a client's lease that the key leaves", () => {
    write({ kind: 'grant', lease: 5, ttl: 9 });
    write(modify({ lease: 5 }));
    expect(driver.store.leases()).toMatchObject([{ lease: 5 }]);
    write(modify({ ttl: 30 }));
    expect(driver.store.leases()).toMatchObject([
      { lease: 5, ttl: 9 },
      { lease: get()?.lease, ttl: 30 },
    ]);
  });

  test.each([
    [1, 1],
    [86_400, 86_400],
    [9_991, 10_000],
    [9e9, 9e9],
  ])(
    'of %d s replaces the old lease, and a backup without the lease restores %d s',
    (ttl, restored) => {
      write(modify({ ttl }));
      expect(driver.store.leases()).toMatchObject([{ ttl }]);
      const check = new BackupCheck();
      check.add(backupHead(driver.store.revision, null));
      for (const line of driver.lines()) if (line.startsWith('{"key"')) check.add(line);
      expect(check.toPlan()).toMatchObject({
        keys: 1,
        leases: new Map([[get()?.lease, restored]]),
      });
    },
  );

  test('cannot be shared, and its renewal creates no key', () => {
    expect(write(put('b', '', { lease: LEASE }))).toMatchObject({ code: 'invalid' });
    expect(write(modify({ key: 'b', add: 1, lease: LEASE }))).toMatchObject({ code: 'invalid' });
    expect(write(modify({ key: 'b', ttl: 9 }))).toMatchObject({ code: 'key-not-found' });
    expect([get('b'), driver.store.leaseCount]).toEqual([undefined, 1]);
  });

  test('cannot be granted or kept alive by its id', () => {
    const { LeaseGrant, LeaseKeepAlive, RenewLeases } = METHODS;
    const limits = { requestBytesMax: 999, txnOperationsMax: 9 };
    expect([
      parseRequest(LeaseGrant, encode(LeaseGrant.request, { ID: LEASE + 1, TTL: 9 }), limits),
      parseRequest(LeaseKeepAlive, encode(LeaseKeepAlive.request, { ID: LEASE }), limits),
      parseRequest(
        RenewLeases,
        encode(RenewLeases.request, { leases: [{ ID: 1 }, { ID: LEASE }] }),
        limits,
      ),
    ]).toMatchObject(Array(3).fill({ code: 'invalid' }));
  });

  test('counts only the intervals that began after its grant, also after a snapshot', () => {
    write({ kind: 'grant', lease: 5, ttl: 9 });
    driver.apply({ kind: 'lease-clock', ms: 1_000 });
    write(modify({ key: 'b', value: '', ttl: 600 }));
    restartFromSnapshot();
    for (const ms of [3_000, 7_000, 6_000]) driver.apply({ kind: 'lease-clock', ms });
    expect(driver.store.leases().map(({ passedMs }) => passedMs)).toEqual([
      6_000,
      undefined,
      4_000,
    ]);
  });

  test('is in an open snapshot as it was at its beginning', () => {
    const expected = driver.lines();
    const cursor = driver.store.beginSnapshot();
    driver.apply({ kind: 'lease-clock', ms: 1_000 });
    write(modify({ ttl: 30 }));
    const lines: string[] = [];
    for (let next = cursor.next(99); next !== null; next = cursor.next(99)) lines.push(...next);
    expect(lines).toEqual(expected);
  });
});
