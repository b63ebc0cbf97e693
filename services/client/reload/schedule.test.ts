import { ReloadSchedule } from './schedule.js';

const START = { type: 'start' };
const failed = (retryMs: number) => ({ type: 'failed', retryMs });

let schedule: ReloadSchedule;
beforeEach(() => {
  schedule = new ReloadSchedule(30_000);
  schedule.onChange(0);
});

test('a run that began before the last change settles nothing', () => {
  expect([...schedule.onChange(1), ...schedule.onChange(2)]).toEqual([]);
  expect([schedule.onEnded(true, 3), schedule.isOwed]).toEqual([[START], true]);
  expect([schedule.onEnded(true, 4), schedule.isOwed]).toEqual([[{ type: 'done' }], false]);
  expect(schedule.deadline).toBe(Infinity);
});

test('the pauses after failures double up to five minutes, and a change ends them', () => {
  let now = 0;
  for (const seconds of [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]) {
    expect([schedule.onEnded(false, now), schedule.isOwed]).toEqual([
      [failed(seconds * 1_000)],
      true,
    ]);
    now += seconds * 1_000;
    expect([schedule.tick(now - 1), schedule.tick(now)]).toEqual([[], [START]]);
  }
  schedule.onEnded(false, now);
  expect(schedule.onChange(now)).toEqual([START]);
  expect(schedule.onEnded(false, now)).toEqual([failed(1_000)]);
});

test('a run that reaches its timeout has failed, whatever its exit code', () => {
  expect([schedule.tick(29_999), schedule.tick(30_000)]).toEqual([[], [{ type: 'terminate' }]]);
  expect(schedule.onEnded(true, 30_001)).toEqual([failed(1_000)]);
});

test('a run that ignores SIGTERM is killed before the next one starts', () => {
  schedule.tick(30_000);
  expect(schedule.onChange(30_001)).toEqual([]);
  expect(schedule.tick(35_000)).toEqual([{ type: 'kill' }, failed(0), START]);
});
