/** A key with a time to live, from its write to its deletion. */
import fc from 'fast-check';
import { AlarmType, StoredLease } from '#proto/generated/messages.js';
import { upTo } from '#testing/jest/size.js';
import { METHODS, type Method } from '../../api/methods.js';
import { deadlineOf, encodeDeadline } from '../../api/reserved.js';
import { contentsOf, fileOf } from '../../bbolt/testing/files.js';
import { decode, encode } from '../../protobuf/index.js';
import { EtcdImport } from '../etcd-snapshot/import.js';
import { exported, movedStore } from '../etcd-snapshot/testing/databases.js';
import { parseRequest, type WriteOperation } from '../operations/index.js';
import type { Modify } from '../operations/modify.js';
import { BackupCheck, backupHead, restoredLine } from '../snapshot/backup.js';
import { encodeLease, parseJsonLine, parseStateLine } from '../snapshot/state-lines.js';
import { Driver, EVERYTHING, leaseKeys, put, range, remove, storeFrom } from '../testing/driver.js';
import { fromBytes, toBytes } from '../text/conversions.js';
import { KeyListing } from '../text/key-listing.js';
import type { Compare, RangeResult } from '../types.js';
import type { ExpireKeys } from './command.js';

/** 2027-01-15T08:00:00.000Z. The other times in this file count from here, in ms. */
const START_MS = 1.8e12;

let driver: Driver;
beforeEach(() => {
  driver = new Driver();
});

const write = (operation: WriteOperation, at = 0) =>
  driver.apply({
    kind: 'write',
    session: 0,
    sequence: 0,
    lowestAwaited: 0,
    operation,
    timeMs: START_MS + at,
  });

const modify = (key: string, fields: Partial<Modify>, at = 0) =>
  write({ kind: 'modify', key, value: null, ttlMs: 0, lease: 0, compares: [], ...fields }, at);

const isMissing = (key: string): Compare => ({
  key,
  end: null,
  target: 'mod',
  result: 'equal',
  number: 0,
});
const exists = (key: string): Compare => ({ ...isMissing(key), result: 'greater' });

const expiry = (at: number, keysMax = 1_000, bytesMax = 1e6): ExpireKeys => ({
  kind: 'expire-keys',
  timeMs: START_MS + at,
  keysMax,
  bytesMax,
});

function deadlines(store = driver.store): Record<string, number> {
  const { pairs } = store.read(range(EVERYTHING.key, EVERYTHING.end)) as RangeResult;
  return Object.fromEntries(pairs.map(({ key, lease }) => [key, deadlineOf(lease) - START_MS]));
}

const parse = (method: Method, request: object) =>
  parseRequest(method, encode(method.request, request), {
    requestBytesMax: 999,
    txnOperationsMax: 9,
  });

test('`expire-key` deletes only its own key, only if that is due, and in a revision of its own', () => {
  for (const key of ['a', 'b']) modify(key, { value: 'v', ttlMs: 100 });
  write(put('forever', 'v'));
  const { revision } = driver.store;
  const expire = (key: string, at: number) =>
    driver.apply({ kind: 'expire-key', key, timeMs: START_MS + at });

  for (const key of ['a', 'forever', 'missing']) expire(key, key === 'a' ? 99 : 100);
  expect(driver.store.revision).toBe(revision);

  expire('a', 100);
  expect(Object.keys(deadlines())).toEqual(['b', 'forever']);
  modify('a', { add: 1 }, 100);
  expect((driver.store.read(range('a')) as RangeResult).pairs).toMatchObject([
    { value: '1', version: 1, createRevision: revision + 2 },
  ]);
});

test('the store agrees with a map of deadlines, whatever the clock does', () => {
  // Each step changes many keys, so that the index has several leaves. Long keys get truncated separators.
  const step = fc.record({
    kind: fc.constantFrom(
      'set',
      'set',
      'add',
      'renew',
      'claim',
      'change',
      'put',
      'keep',
      'delete',
      'expire',
      'expire',
      'restart',
    ),
    first: fc.nat(300),
    count: fc.integer({ min: 1, max: 150 }),
    at: fc.constantFrom(0, 1, 2, 5, 70_000, 2 ** 33),
  });
  const steps = fc.array(step, { maxLength: 25, size: 'max' });
  const property = fc.property(fc.constantFrom('k', 'k'.repeat(130)), steps, (prefix, all) => {
    driver = new Driver();
    const model = new Map<string, number>();
    const keyOf = (number: number): string => prefix + String(1_000 + number);
    for (const { kind, first, count, at } of all) {
      if (kind === 'restart')
        driver = new Driver(storeFrom(driver.lines(), driver.store.appliedIndex));
      if (kind === 'delete') write(remove(keyOf(first), keyOf(first + count)));
      if (kind === 'expire') {
        const due = [...model].filter(([, deadline]) => deadline <= at);
        due.sort(([a, aEnd], [b, bEnd]) => aEnd - bEnd || (a < b ? -1 : 1));
        expect(driver.store.countDueBatches(expiry(at, count), 3)).toBe(
          Math.min(3, Math.ceil(due.length / count)),
        );
        driver.apply(expiry(at, count));
        for (const [key] of due.slice(0, count)) model.delete(key);
      }
      for (let number = first; number < first + count; number++)
        changeKey(kind, keyOf(number), 1 + (number % 3), at, model);
      expect(deadlines()).toEqual(Object.fromEntries(model));
    }
  });
  fc.assert(property, { numRuns: upTo(100) });
});

function changeKey(
  kind: string,
  key: string,
  ttlMs: number,
  at: number,
  model: Map<string, number>,
): void {
  const old = model.get(key);
  switch (kind) {
    case 'set':
      modify(key, { value: '1', ttlMs }, at);
      model.set(key, at + ttlMs);
      return;
    case 'add':
      modify(key, { add: 1, ttlMs }, at);
      if (old === undefined || old <= at || old === Infinity) model.set(key, at + ttlMs);
      return;
    case 'renew':
      modify(key, { ttlMs }, at);
      if (old !== undefined && old > at) model.set(key, at + ttlMs);
      return;
    case 'claim':
      modify(key, { value: '4', ttlMs, compares: [isMissing(key)] }, at);
      if (old === undefined || old <= at) model.set(key, at + ttlMs);
      return;
    case 'change':
      modify(key, { value: '5', compares: [exists(key)] }, at);
      if (old !== undefined && old <= at) model.delete(key);
      return;
    case 'put':
      write(put(key, '2'));
      model.set(key, Infinity);
      return;
    case 'keep':
      write(put(key, '3', { ignoreLease: true }));
      return;
    case 'delete':
      model.delete(key);
  }
}

test('one entry deletes many keys in one revision, and in slices that no read sees', () => {
  for (let number = 0; number < 200; number++) modify(`k${number}`, { value: '', ttlMs: 5 });
  const { store } = driver;
  let workDone = store.workDone;
  let applied = store.beginApply(store.appliedIndex + 1, '', expiry(5), 50);
  expect(applied).toBeNull();
  for (; applied === null; applied = store.continueApply()) {
    store.checkInvariants();
    expect(store.workDone - workDone).toBeLessThan(100);
    expect(driver.pairs()).toHaveLength(200);
    workDone = store.workDone;
  }
  expect([store.keyCount, store.revision]).toEqual([0, 202]);
});

test('a batch is limited by its values, but has at least one key', () => {
  for (const [key, bytes] of Object.entries({ a: 400, b: 400, c: 400, d: 5_000 }))
    modify(key, { value: 'x'.repeat(bytes), ttlMs: 1 });
  const command = expiry(1, 9, 1_000);
  expect(driver.store.countDueBatches(command, 9)).toBe(3);
  for (const keyCount of [2, 1, 0]) {
    driver.apply(command);
    expect(driver.store.keyCount).toBe(keyCount);
  }
});

test.each([
  [{ ttl: 2, ttlMs: 500 }, { ttlMs: 2_500 }],
  [{ ttl: 1, ttlMs: -1_000 }, { code: 'invalid' }],
  [{ ttl: -1 }, { code: 'invalid' }],
  [{ ttlMs: 1, lease: 5 }, { code: 'invalid' }],
  [{ ttl: 9e9, ttlMs: 1 }, { code: 'lease-ttl-too-large' }],
])('the request %j gives %j', (request, parsed) => {
  expect(parse(METHODS.Modify, { key: 'a', ...request })).toMatchObject(parsed);
});

describe('a due key that waits for its deletion', () => {
  const CHANGE = { value: '6', ttlMs: 600, compares: [exists('a')] };
  beforeEach(() => void modify('a', { value: '5', ttlMs: 10 }));

  test.each([
    [{ add: 1, ttlMs: 600 }, 610],
    [{ add: 1 }, Infinity],
    [{ value: '1', compares: [isMissing('a')], ttlMs: 600 }, 610],
    [{ value: '1', compares: [isMissing('a')] }, Infinity],
  ])('is missing for %j', (fields, deadline) => {
    expect(modify('a', fields, 10)).toMatchObject({ failedCompare: null, revision: 3 });
    expect(driver.pairs()).toEqual(['a=1']);
    expect(deadlines()).toEqual({ a: deadline });
  });

  test('is deleted by a failed comparison, and the retry of that write changes nothing', () => {
    driver.apply({ kind: 'open-session', session: 7 });
    const operation: Modify = { kind: 'modify', key: 'a', lease: 0, ...CHANGE };
    const send = (at: number) =>
      driver.apply({
        kind: 'write',
        session: 7,
        sequence: 1,
        lowestAwaited: 0,
        operation,
        timeMs: START_MS + at,
      });
    const first = send(10);
    expect(first).toMatchObject({ failedCompare: 0, revision: 3 });
    expect(deadlines()).toEqual({});

    modify('a', { value: '', ttlMs: 10 }, 10);
    expect(send(20)).toEqual(first);
    expect(deadlines()).toEqual({ a: 20 });
  });

  test('can be deleted in a full store, but not replaced', () => {
    driver.apply({ kind: 'member', node: 1, storeId: 's', name: 'ada', address: '', capacity: 1 });
    expect(modify('a', { add: 1 }, 10)).toMatchObject({ code: 'no-space' });
    expect(deadlines()).toEqual({ a: 10 });
    expect(modify('a', CHANGE, 10)).toMatchObject({ failedCompare: 0 });
    expect(deadlines()).toEqual({});
  });

  test('stays after a write of another key, which needs only the right to read it', () => {
    expect(modify('b', { value: '', compares: [isMissing('a')] }, 10)).toMatchObject({
      failedCompare: 0,
    });
    expect(deadlines()).toEqual({ a: 10 });
  });
});

describe('a deadline', () => {
  const ID = encodeDeadline(START_MS + 2_500);
  beforeEach(() => void modify('a', { value: '1', ttlMs: 2_500 }));

  test('can be as far away as the longest time to live', () => {
    modify('a', { ttlMs: 9e12 });
    expect(deadlines()).toEqual({ a: 9e12 });
  });

  test('ends in a full store', () => {
    driver.apply({ kind: 'member', node: 1, storeId: 's', name: 'ada', address: '', capacity: 1 });
    expect(modify('b', { value: '', ttlMs: 1 })).toMatchObject({ code: 'no-space' });
    write({ kind: 'alarm', activates: true, member: '1', type: AlarmType.NOSPACE });
    driver.apply(expiry(2_500));
    expect(deadlines()).toEqual({});
  });

  test('and a lease replace each other', () => {
    write({ kind: 'grant', lease: 5, ttl: 9 });
    modify('a', { lease: 5 });
    driver.apply(expiry(9e9));
    expect(leaseKeys(driver.store, 5).keys).toEqual(['a']);
    modify('a', { ttlMs: 7 });
    write({ kind: 'revoke', lease: 5 });
    expect(deadlines()).toEqual({ a: 7 });
  });

  test('can be named in a put of its key, and of no other key', () => {
    expect(write(put('a', '2', { lease: ID }))).toMatchObject({ kind: 'put' });
    expect(write(put('b', '', { lease: ID }))).toMatchObject({ code: 'lease-not-found' });
    expect(deadlines()).toEqual({ a: 2_500 });
  });

  test('lists no keys, and cannot be granted, kept alive or revoked', () => {
    expect([leaseKeys(driver.store, ID).keys, driver.store.leases()]).toEqual([[], []]);
    expect([
      parse(METHODS.LeaseGrant, { ID, TTL: 9 }),
      parse(METHODS.LeaseKeepAlive, { ID }),
      parse(METHODS.RenewLeases, { leases: [{ ID: 1 }, { ID }] }),
      parse(METHODS.LeaseRevoke, { ID }),
    ]).toMatchObject(Array(4).fill({ code: 'invalid' }));
  });

  test('has at least one second left until it is due, and then none', () => {
    const ask = (at: number) => {
      const context = {
        user: undefined,
        deadlines: null,
        audit: () => undefined,
        wallClockMs: START_MS + at,
      };
      const response = driver.store.answer(
        { kind: 'time-to-live', lease: ID, withKeys: true },
        context,
      );
      return decode(METHODS.LeaseTimeToLive.response, response as Uint8Array);
    };
    expect([0, 2_499, 2_500].map(ask)).toMatchObject([
      { TTL: 3, keys: [] },
      { TTL: 1 },
      { TTL: -1 },
    ]);
  });

  test('is a date in the files', () => {
    const [, line = ''] = driver.lines();
    expect(line).toContain('"version":1,"expires":"2027-01-15T08:00:02.500Z"}');
    expect(parseJsonLine(line)).toEqual(parseStateLine(line));
    expect(() => parseStateLine(line.replace('01-15', '13-15'))).toThrow('"expires"');
    const listing = KeyListing.at(driver.store, 2)?.next() as Uint8Array;
    expect(fromBytes(listing)).toContain('\n# until 2027-01-15T08:00:02.500Z: a = 1\n');
  });

  test('stays in a restore, which counts the due keys', () => {
    modify('b', { value: '', ttlMs: 2_501 });
    const keyLines = driver.lines().filter((line) => line.startsWith('{"key"'));
    const leaseAtEtcd = encodeLease({ lease: ID, ttl: 3, granted: 1 });
    const check = new BackupCheck(START_MS + 2_500);
    for (const line of [backupHead(3, null), ...keyLines, leaseAtEtcd]) check.add(line);
    const plan = check.toPlan();
    expect([plan.keys, plan.dueKeys, plan.leases.size]).toEqual([2, 1, 0]);
    expect(keyLines.map((line) => restoredLine(line, plan))).toEqual(keyLines);
  });

  test('is a lease with the remaining time at etcd, and the same deadline on the way back', () => {
    write({ kind: 'grant', lease: -5, ttl: 9 });
    for (let number = 0; number < 1_100; number++)
      modify(`k${number}`, { value: '', ttlMs: 60_000 });
    const expected = deadlines();
    const database = exported(
      driver.store,
      1,
      () => modify('k999', { ttlMs: 77_000 }),
      START_MS + 10_000,
    );
    const leases = contentsOf(database)['lease']?.map(([, value]) =>
      decode(StoredLease, toBytes(value)),
    );
    expect(leases).toMatchObject([
      { ID, TTL: 1 },
      { ID: encodeDeadline(START_MS + 60_000), TTL: 50 },
      { ID: -5, TTL: 9 },
    ]);
    const moved = movedStore(database);
    expect([deadlines(moved), moved.leaseCount]).toEqual([expected, 1]);
    const imported = new EtcdImport(fileOf(database));
    expect([imported.countDueKeys(START_MS + 10_000), imported.counts.keysWithoutLease]).toEqual([
      1, 0,
    ]);
  });
});
