import { jest } from '@jest/globals';
import { ProxyApi } from './proxy-api.js';
import type { Frame, SourceEvents } from './source.js';
import { StatusPoller } from './status-poller.js';
import { answerAfter, useFakeNetwork } from './testing/fake-network.js';

const setServer = useFakeNetwork();
const run = (ms: number) => jest.advanceTimersByTimeAsync(ms);

/** A page, and a proxy whose fields a test may change. The proxy's past needs five seconds. */
function open(delayMs: number) {
  const proxy = {
    delayMs,
    startedAt: performance.now(),
    cursor: 'first.0.0',
    isPicture: false,
    election: [] as object[],
    feed: [] as object[],
  };
  const polls: string[] = [];
  setServer((url, { signal }) => {
    if (url.endsWith('past')) return answerAfter(5_000, [{ atMs: -2_000 }], signal);
    polls.push(url);
    const status = { atMs: performance.now() - proxy.startedAt };
    const [election, feed] = [proxy.election.splice(0), proxy.feed.splice(0)];
    const { cursor, isPicture } = proxy;
    return answerAfter(proxy.delayMs, { status, election, feed, cursor, isPicture }, signal);
  });

  const page = {
    frames: [] as number[],
    lines: [] as number[],
    past: [] as Frame[],
    ageMs: null as number | null,
    hasAccess: true,
  };
  const events: Partial<SourceEvents> = {
    frame: ({ status }) => page.frames.push(status.atMs),
    lines: (lines) => page.lines.push(...lines.map(({ atMs }) => atMs)),
    past: (frames) => page.past.push(...frames),
    silence: (ms) => (page.ageMs = ms),
    error: () => undefined,
    accessEnded: () => (page.hasAccess = false),
  };
  return {
    proxy,
    polls,
    page,
    poller: new StatusPoller(new ProxyApi(null), events as SourceEvents, true),
  };
}

test('the present shows before the past has loaded', async () => {
  const { page } = open(10);
  await run(600);
  expect(page).toMatchObject({ frames: [0, 250, 500], past: [] });
  await run(10_000);
  expect(page.past).toHaveLength(1);
});

test('the page learns that a restarted proxy has made another token', async () => {
  const { page, proxy } = open(10);
  await run(600);
  expect(page.hasAccess).toBe(true);
  proxy.isPicture = true;
  await run(600);
  expect(page.hasAccess).toBe(false);
});

test('a slow viewer skips statuses, and does not fall behind', async () => {
  const { page, polls } = open(1_000);
  await run(60_500);
  expect([polls.length, page.frames.length, page.ageMs]).toEqual([61, 60, null]);
  expect(page.frames.at(-1)).toBeGreaterThanOrEqual(59_000);
});

test('a status that was long on its way is old when it arrives', async () => {
  const { page } = open(4_200);
  await run(4_200);
  expect(page).toMatchObject({ frames: [0], ageMs: 4_200 });
});

test('the age shows when answers stop, and a new request replaces the lost one', async () => {
  const { page, proxy } = open(10);
  await run(100);
  proxy.delayMs = Infinity;
  await run(7_900);
  expect(page.ageMs).toBe(8_000);
  proxy.delayMs = 10;
  await run(3_000);
  expect(page.ageMs).toBeNull();
});

test('the statuses of an election become frames between two polls', async () => {
  const { page, proxy, polls } = open(10);
  await run(100);
  proxy.election.push({ atMs: 20 }, { atMs: 40 });
  await run(200);
  expect(page.frames).toEqual([0, 20, 40, 250]);
  expect(polls[1]).toContain('state?after=first.0.0');
});

test('after a restart of the proxy, the time continues, and no event shows twice', async () => {
  const { page, proxy } = open(10);
  await run(600);
  proxy.startedAt = performance.now();
  proxy.cursor = 'second.2.0';
  proxy.feed.push({ atMs: -300 }, { atMs: 50 });
  await run(500);
  expect(page).toMatchObject({ frames: [0, 250, 500, 750, 1_000], lines: [650] });
});

test('a closed poller reports nothing, and sends no more requests', async () => {
  const { page, polls, poller } = open(10);
  poller.close();
  await run(20_000);
  expect([polls.length, page.frames, page.ageMs]).toEqual([1, [], null]);
});
