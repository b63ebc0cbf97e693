import { bytesNeeded, KeysFileSchedule } from './keys-file-schedule.js';

const KIB = 1024;
const MIB = 1024 * KIB;
const HOUR_S = 3_600;
const DAY_S = 24 * HOUR_S;

const at = (revision: number, pairBytes = 0) => ({
  revision,
  appliedIndex: revision,
  pairBytes,
  keyCount: 0,
});

/** The file of revision 5 was written at time 0. */
function afterWrite(bytes: number, slices = 1): KeysFileSchedule {
  const schedule = new KeysFileSchedule(0, 0);
  expect(schedule.poll(at(5), 0)).toBe('write');
  schedule.onWritten(bytes, slices, 0);
  return schedule;
}

/** Changes a key in each of these seconds after the start. Returns how often the file is written. */
function countWrites(from: number, to: number, pairBytes: number, fileBytes = pairBytes): number {
  const schedule = new KeysFileSchedule(0, 0);
  let count = 0;
  for (let second = from; second < to; second++) {
    if (schedule.poll(at(second + 1, pairBytes), second * 1_000) !== 'write') continue;
    schedule.onWritten(fileBytes, 1, second * 1_000);
    count++;
  }
  return count;
}

test('after a start it is written at once, but not before the recovered log is applied', () => {
  const schedule = new KeysFileSchedule(7, 0);
  expect(schedule.poll(at(6, 5 * MIB), 0)).toBeNull();
  expect(schedule.poll(at(7, 5 * MIB), 0)).toBe('write');
});

test('a start does not pay for a large file', () => {
  expect(new KeysFileSchedule(7, 0).poll(at(7, 100 * MIB), 0)).toBe('mark');
});

test('an entry that changes no key causes no write', () => {
  expect(afterWrite(KIB).poll({ ...at(5), appliedIndex: 99 }, 60_000)).toBeNull();
});

test('some KiB are written each second, all day, and not more often', () => {
  expect(countWrites(0, DAY_S, 16 * KIB)).toBe(DAY_S);
  expect(afterWrite(KIB).poll(at(6, KIB), 999)).toBeNull();
});

test.each([
  [100 * KIB, 1],
  [5 * MIB, 1],
  [5 * MIB, 4],
  [500 * MIB, 1],
])('%d bytes with an escape factor of %d cost at most 1.5 GB a day', (bytes, factor) => {
  const written = countWrites(0, DAY_S, bytes, bytes * factor) * bytes * factor;
  expect(written).toBeGreaterThan(1e9);
  expect(written).toBeLessThan(1.5e9);
});

test.each([HOUR_S, DAY_S])('after a rest of %d s, nine changes to 4 MiB appear at once', (rest) => {
  expect(countWrites(rest, rest + 9, 4 * MIB)).toBe(9);
  expect(countWrites(rest, rest + 60, 4 * MIB)).toBe(9);
});

test('a store that has shrunk does not wait for the debt of its large file', () => {
  expect(afterWrite(500 * MIB).poll(at(6, 4 * KIB), 1_000)).toBe('write');
});

test('a small file that took a second to skip deleted keys is written only every 20 s', () => {
  const schedule = afterWrite(KIB, 1_000);
  const steps = [1_000, 19_999, 20_000].map((now) => schedule.poll(at(6, KIB), now));
  expect(steps).toEqual(['mark', null, 'write']);
  schedule.onWritten(KIB, 1, 20_000);
  expect(schedule.poll(at(7, KIB), 21_000)).toBe('write');
});

test('a file that must wait is marked, and checked every ten seconds', () => {
  const schedule = afterWrite(8 * MIB);
  const steps = [1, 10_000, 10_001, 512_000].map((now) => schedule.poll(at(6, 8 * MIB), now));
  expect(steps).toEqual(['mark', null, 'mark', 'write']);
});

test('a write that failed is tried again after ten seconds, also without a change', () => {
  const schedule = afterWrite(KIB);
  schedule.onWriteFailed(50);
  expect([10_049, 10_050].map((now) => schedule.poll(at(5), now))).toEqual([null, 'write']);
});

test('when the log finds the disk full, even a large file is checked at once', () => {
  const schedule = afterWrite(100 * MIB);
  schedule.invalidate();
  expect(schedule.poll(at(5, 100 * MIB), 1)).toBe('mark');
});

test('it leaves room for a snapshot and a log, however far it is written', () => {
  const store = { memory: 300, pairBytes: 100 };
  expect([0, 40, 400].map((written) => bytesNeeded(store, written))).toEqual([700, 660, 600]);
});

test('the writing rests for a moment after the leader is lost, however long there is none', () => {
  const schedule = afterWrite(1);
  schedule.trackLeader(1, 0);
  schedule.trackLeader(1, 500);
  expect(schedule.pausedUntil).toBe(-Infinity);
  schedule.trackLeader(null, 1_000);
  schedule.trackLeader(null, 9_000);
  expect(schedule.pausedUntil).toBe(1_500);
});
