import { jest } from '@jest/globals';
import { phrase } from '#core/events/phrase.js';
import type { ClusterStatus, FeedLine } from '#proto/generated/relevo/v1/status.js';
import type { RouterView } from '#services/proxy/types.js';
import { CLUSTER, VIEW } from '../testing/empty-cluster.js';
import { ClusterWatch } from './cluster-watch.js';
import { EVERYTHING, PICTURE } from '#core/diagnostics/picture.js';
import { StatusUpdates } from './status-updates.js';

const MINUTE_MS = 60_000;

interface Update {
  readonly status: ClusterStatus;
  readonly election: readonly ClusterStatus[];
  readonly feed: readonly FeedLine[];
  readonly cursor: string;
}

let watch: ClusterWatch;
let updates: StatusUpdates;
let view: RouterView;

beforeEach(() => {
  view = VIEW;
  jest.useFakeTimers();
  watch = new ClusterWatch({
    isOverEtcd: false,
    // Nobody listens there: what counts is whether somebody is asked.
    nodes: () => [{ id: 1, address: '127.0.0.1:1' }],
    identity: null,
    proxyName: 'proxy',
    supervisor: null,
    token: () => undefined,
    view: () => view,
    cluster: () => CLUSTER,
    nameOf: String,
  });
  updates = new StatusUpdates(watch);
});

afterEach(() => {
  watch.stop();
  jest.useRealTimers();
});

const poll = (cursor = '') =>
  JSON.parse(updates.after(cursor, EVERYTHING).plain.toString()) as Update;

/** Polls every five seconds, and returns the answers. */
function pollFor(ms: number): Update[] {
  const answers = [poll()];
  for (let passedMs = 0; passedMs < ms; passedMs += 5_000) {
    jest.advanceTimersByTime(5_000);
    expect(watch.isWatching).toBe(true);
    answers.push(poll(answers.at(-1)?.cursor));
  }
  return answers;
}

test('the cluster is watched only while a page polls', () => {
  pollFor(MINUTE_MS);
  jest.advanceTimersByTime(MINUTE_MS);
  expect(watch.isWatching).toBe(false);
});

test('a slow viewer gets only the newest status, and each line once', () => {
  const { cursor } = poll();
  for (const node of [1, 2, 3]) {
    watch.addEvent(node, 'process', phrase('process-paused'));
    poll(cursor);
    jest.advanceTimersByTime(3_000);
  }
  const late = poll(cursor);
  expect(late).toMatchObject({ status: { atMs: 9_000 }, election: [] });
  expect(late.feed.map(({ node }) => node)).toEqual([1, 2, 3]);
  expect(poll(late.cursor).feed).toEqual([]);
  expect(poll('anotherRun.3.0').feed).toEqual(late.feed);
});

test('viewers with the same cursor share an answer', () => {
  const { cursor } = poll();
  expect(updates.after(cursor, EVERYTHING)).toBe(updates.after(cursor, EVERYTHING));
});

test('an election between two polls keeps its detail', () => {
  const { cursor } = poll();
  for (const queued of [1, 2, 3]) {
    view = { ...VIEW, leader: 0, queued };
    jest.advanceTimersByTime(20);
  }
  view = VIEW;
  jest.advanceTimersByTime(1_000);
  const next = poll(cursor);
  expect(next.election.map(({ proxies }) => proxies[0]?.queued)).toEqual([1, 2, 3, 0]);
  expect(poll(next.cursor).election).toEqual([]);
});

test('neither a long outage nor many elections pile up statuses', () => {
  const { cursor } = poll();
  view = { ...VIEW, leader: 0 };
  expect(pollFor(MINUTE_MS).flatMap(({ election }) => election)).toHaveLength(28);
  for (let tick = 0; tick < 100; tick += 1) {
    view = { ...VIEW, leader: tick % 2 };
    jest.advanceTimersByTime(20);
  }
  expect(poll(cursor).election).toHaveLength(32);
});

test('the next page gets what one page saw: ten minutes of it at most', () => {
  const seen = () =>
    JSON.parse(updates.past(EVERYTHING).plain.toString()) as readonly ClusterStatus[];
  expect(seen()).toEqual([]);
  pollFor(MINUTE_MS);
  expect(seen()).toHaveLength(30);
  pollFor(20 * MINUTE_MS);
  const [oldest, newest] = [seen()[0]?.atMs ?? 0, seen().at(-1)?.atMs ?? 0];
  expect(newest - oldest).toBeGreaterThan(9 * MINUTE_MS);
  expect(newest - oldest).toBeLessThan(11 * MINUTE_MS);
});

test('a viewer of the picture shares no answer, election or past with one who has the token', () => {
  const { cursor } = poll();
  updates.after('', PICTURE);
  const broken = phrase('verbatim', { text: 'hunter2' });
  const status = watch.status();
  jest.spyOn(watch, 'status').mockReturnValue({ ...status, broken });
  watch.addEvent(1, 'failed', broken);
  view = { ...VIEW, leader: 0 };
  jest.advanceTimersByTime(100);

  const [full, picture] = [EVERYTHING, PICTURE].map((disclosure) => {
    const answer = JSON.parse(updates.after(cursor, disclosure).plain.toString()) as Update;
    const parts = [
      answer.status,
      answer.election,
      answer.feed,
      updates.past(disclosure).plain.toString(),
    ];
    return parts.map((part) => JSON.stringify(part).includes('hunter2'));
  });
  expect([full, picture]).toEqual([Array(4).fill(true), Array(4).fill(false)]);
});
