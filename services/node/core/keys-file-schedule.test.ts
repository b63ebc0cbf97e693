import { bytesNeeded, KeysFileSchedule } from './keys-file-schedule.js';

const MIB = 1024 * 1024;

const at = (revision: number, mebibytes = 0) => ({
  revision,
  appliedIndex: revision,
  pairBytes: mebibytes * MIB,
});

/** The file of revision 5 was begun at time 0. */
function afterWrite(mebibytes: number): KeysFileSchedule {
  const schedule = new KeysFileSchedule(0);
  schedule.onWriteBegun(at(5, mebibytes), 0);
  return schedule;
}

test('after a start it is written at once, but not before the recovered log is applied', () => {
  const schedule = new KeysFileSchedule(7);
  expect(schedule.dueAt(at(6, 100))).toBe(Infinity);
  expect(schedule.dueAt(at(7, 100))).toBe(-Infinity);
});

test('an entry that changes no key causes no write', () => {
  expect(afterWrite(1).dueAt({ ...at(5, 1), appliedIndex: 99 })).toBe(Infinity);
});

test.each([
  [0, 1],
  [4, 1],
  [10, 6],
  [100, 96],
])('%d MiB are written every %d s, however many writes come', (mebibytes, seconds) => {
  const schedule = afterWrite(mebibytes);
  expect(schedule.dueAt(at(6, mebibytes))).toBe(seconds * 1_000);
  expect(schedule.dueAt(at(9_999, mebibytes))).toBe(seconds * 1_000);
});

test('a store that grows does not put its file off, and one that shrinks gets it sooner', () => {
  expect(afterWrite(4).dueAt(at(6, 500))).toBe(1_000);
  expect(afterWrite(500).dueAt(at(6, 4))).toBe(1_000);
});

test('a write that failed is tried again after ten seconds, also without a change', () => {
  const schedule = afterWrite(1);
  schedule.onWriteFailed(50);
  expect(schedule.dueAt(at(5, 1))).toBe(10_050);
});

test('when the log finds the disk full, even a large file is due at once', () => {
  const schedule = afterWrite(100);
  schedule.diskFull();
  expect(schedule.dueAt(at(5, 100))).toBe(-Infinity);
});

test('it leaves room for a snapshot and a log, however far it is written', () => {
  const store = { memory: 300, pairBytes: 100 };
  expect([0, 40, 400].map((written) => bytesNeeded(store, written))).toEqual([700, 660, 600]);
});

test('the writing rests for a moment after the leader is lost, however long there is none', () => {
  const schedule = afterWrite(1);
  schedule.trackLeader(1, 0);
  expect(schedule.pausedUntil).toBe(-Infinity);
  schedule.trackLeader(null, 1_000);
  schedule.trackLeader(null, 9_000);
  expect(schedule.pausedUntil).toBe(1_500);
});
