import { jest } from '@jest/globals';
import { NOTHING_READ, pollChanges, type Replay } from './replay.js';
import type { WatchUpdate } from './short-watch.js';

const NEWEST = 10_000;
const PAIR = { key: 'a', value: '', createRevision: 1, version: 2, lease: '0' };

let known: Replay;
let openWatches: number;

beforeEach(() => {
  jest.useFakeTimers();
  known = NOTHING_READ;
  openWatches = 0;
});
afterEach(() => void jest.useRealTimers());

/** Polls a prefix that has changed at `revisions`. Returns the start of each watch, and the last window's changes. */
async function poll(
  revisions: readonly number[],
  { compacted = 0, reportsProgress = true, delayMs = 0, forMs = 0, newest = NEWEST } = {},
) {
  const starts: number[] = [];
  const windows: Replay[] = [];
  async function* watch(from: number, signal: AbortSignal): AsyncGenerator<WatchUpdate> {
    const aborted = new Promise((resolve) => signal.addEventListener('abort', resolve));
    starts.push(from);
    openWatches += 1;
    try {
      yield { events: [], compacted: from < compacted ? compacted : 0, reached: 0 };
      if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
      signal.throwIfAborted();
      for (const modRevision of revisions.filter((each) => each >= from))
        yield { events: [{ ...PAIR, modRevision }], compacted: 0, reached: modRevision };
      if (reportsProgress) yield { events: [], compacted: 0, reached: newest };
      await aborted;
      signal.throwIfAborted();
    } finally {
      openWatches -= 1;
    }
  }
  const { signal } = new AbortController();
  void pollChanges(known, {
    watch,
    newest,
    reportsProgress,
    onWindow: (each) => windows.push(each),
    signal,
  }).then((replay) => {
    known = replay;
    windows.push(replay);
  });
  await jest.advanceTimersByTimeAsync(forMs);
  return { starts, found: windows.at(-1)?.summaries.map(({ revision }) => revision) };
}

test('the window widens at once until it has the whole history', async () => {
  expect(await poll([5, 9_900])).toEqual({ starts: [9_800, 9_200, 6_800, 1], found: [5, 9_900] });
});

test('the window stops widening when it has enough changes, and keeps the newest', async () => {
  const revisions = Array.from({ length: 150 }, (_, at) => 9_500 + at);
  expect(await poll(revisions)).toEqual({ starts: [9_800, 9_200], found: revisions.slice(50) });
});

test('the window stops widening at a compaction', async () => {
  expect((await poll([], { compacted: 9_500 })).starts).toEqual([9_800, 9_200]);
});

test('without progress reports, a silence widens the window', async () => {
  expect((await poll([5], { reportsProgress: false, forMs: 700 })).starts).toEqual([9_800]);
  expect((await poll([5], { reportsProgress: false, forMs: 4_000 })).found).toEqual([5]);
});

test('a slow server that reports progress gives no empty result meanwhile', async () => {
  expect((await poll([9_900], { delayMs: 2_000, forMs: 1_900 })).found).toBeUndefined();
});

test('a quiet prefix keeps no watch open, and needs none while the store does not change', async () => {
  await poll([5]);
  expect(await poll([5])).toEqual({ starts: [], found: [5] });
  expect(await poll([5], { newest: 10_050 })).toEqual({ starts: [10_001], found: [5] });
  expect(await poll([5, 10_051], { newest: 10_051 })).toEqual({
    starts: [10_051],
    found: [5, 10_051],
  });
  expect(openWatches).toBe(0);
});

test('a viewer that is far behind skips to the newest changes', async () => {
  await poll([5]);
  const revisions = Array.from({ length: 1_000 }, (_, at) => 10_001 + at);
  expect(await poll(revisions, { newest: 11_000 })).toEqual({
    starts: [10_800],
    found: revisions.slice(-100),
  });
});

test('a compaction between two polls leaves no hidden gap', async () => {
  await poll([5]);
  expect((await poll([10_040], { newest: 10_050, compacted: 10_020 })).found).toEqual([10_040]);
  expect(known.compacted).toBe(10_020);
});

test('without progress reports, a delay loses no change, and the watches still end', async () => {
  await poll([]);
  const old = { reportsProgress: false, newest: 10_050, forMs: 1_000 };
  expect((await poll([10_010], { ...old, delayMs: 900 })).found).toEqual([]);
  expect((await poll([10_010], old)).found).toEqual([10_010]);
  expect((await poll([10_010], old)).starts).toEqual([]);
  expect(openWatches).toBe(0);
});

test('without progress reports, a change that is delayed in several polls shows later', async () => {
  await poll([5]);
  const old = { reportsProgress: false, newest: 10_050, forMs: 1_000 };
  for (let polls = 0; polls < 3; polls++) await poll([5, 10_010], { ...old, delayMs: 900 });
  expect((await poll([5, 10_010], old)).found).toEqual([5]);
  for (let polls = 0; polls < 30; polls++) await poll([5, 10_010], old);
  expect((await poll([5, 10_010], old)).found).toEqual([5, 10_010]);
});
