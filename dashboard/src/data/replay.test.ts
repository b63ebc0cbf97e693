import { jest } from '@jest/globals';
import type { WatchUpdate } from './etcd.js';
import { followChanges, type Replay } from './replay.js';

const NEWEST = 10_000;
const PAIR = { key: 'a', value: '', createRevision: 1, version: 2, lease: '0' };

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

/** Follows a prefix that has changed at `revisions`. Returns the start of each watch, and the last window's changes. */
async function follow(
  revisions: readonly number[],
  { compacted = 0, reportsProgress = true, delayMs = 0, forMs = 0 } = {},
) {
  const starts: number[] = [];
  const windows: Replay[] = [];
  async function* watch(from: number, signal: AbortSignal): AsyncGenerator<WatchUpdate> {
    const aborted = new Promise((resolve) => signal.addEventListener('abort', resolve));
    starts.push(from);
    yield { events: [], compacted: from < compacted ? compacted : 0, reached: 0 };
    if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
    for (const modRevision of revisions.filter((each) => each >= from))
      yield { events: [{ ...PAIR, modRevision }], compacted: 0, reached: modRevision };
    if (reportsProgress) yield { events: [], compacted: 0, reached: NEWEST };
    await aborted;
    signal.throwIfAborted();
  }
  const { signal } = new AbortController();
  void followChanges({
    watch,
    newest: NEWEST,
    reportsProgress,
    onWindow: (each) => windows.push(each),
    signal,
  });
  await jest.advanceTimersByTimeAsync(forMs);
  return { starts, found: windows.at(-1)?.summaries.map(({ revision }) => revision) };
}

test('the window widens at once until it has the whole history', async () => {
  expect(await follow([5, 9_900])).toEqual({ starts: [9_800, 9_200, 6_800, 1], found: [5, 9_900] });
});

test('the window stops widening when it has enough changes, and keeps the newest', async () => {
  const revisions = Array.from({ length: 150 }, (_, at) => 9_500 + at);
  expect(await follow(revisions)).toEqual({ starts: [9_800, 9_200], found: revisions.slice(50) });
});

test('the window stops widening at a compaction', async () => {
  expect((await follow([], { compacted: 9_500 })).starts).toEqual([9_800, 9_200]);
});

test('without progress reports, a silence widens the window', async () => {
  expect((await follow([5], { reportsProgress: false, forMs: 700 })).starts).toEqual([9_800]);
  expect((await follow([5], { reportsProgress: false, forMs: 3_000 })).found).toEqual([5]);
});

test('a slow server that reports progress gives no empty result meanwhile', async () => {
  expect((await follow([9_900], { delayMs: 2_000, forMs: 1_900 })).found).toBeUndefined();
});
