import { jest } from '@jest/globals';
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { RouterView } from '#services/proxy/types.js';
import { CLUSTER, VIEW } from '../testing/empty-cluster.js';
import { ClusterWatch } from './cluster-watch.js';
import { EventStreams } from './event-streams.js';

const MINUTE_MS = 60_000;

/** Takes all that it is sent. */
class OpenViewer extends EventEmitter {
  events = 0;

  isOver = false;

  lastText = '';

  end(text = ''): void {
    this.lastText = text;
    this.isOver = true;
  }

  write(text: string): boolean {
    if (!this.isOver) this.lastText = text;
    if (text.includes('\ndata: ')) this.events += 1;
    return true;
  }

  get response(): ServerResponse {
    return this as unknown as ServerResponse;
  }
}

let watch: ClusterWatch;
let streams: EventStreams;
let requiresLogin: boolean;
let view: RouterView;

beforeEach(() => {
  requiresLogin = false;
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
  streams = new EventStreams(watch, () => requiresLogin);
});

afterEach(() => {
  watch.stop();
  jest.useRealTimers();
});

test('one page is told for as long as it is open, and nobody is asked once it is closed', () => {
  const viewer = new OpenViewer();
  streams.add(viewer.response, '');
  jest.advanceTimersByTime(MINUTE_MS);
  expect(viewer.events).toBeGreaterThan(500);
  expect(watch.isWatching).toBe(true);

  viewer.emit('close');
  const told = viewer.events;
  jest.advanceTimersByTime(MINUTE_MS);
  expect(viewer.events).toBe(told);
  expect(watch.isWatching).toBe(false);
});

test('a short election is shown, and a long one adds few updates', () => {
  const viewer = new OpenViewer();
  streams.add(viewer.response, '');
  view = { ...VIEW, leader: 0, queued: 3 };
  jest.advanceTimersByTime(40);
  expect(viewer.lastText).toContain('"queued":3');
  view = VIEW;
  jest.advanceTimersByTime(20);
  expect(viewer.lastText).toContain('"queued":0');

  view = { ...VIEW, leader: 0, queued: 3 };
  jest.advanceTimersByTime(MINUTE_MS);
  expect(viewer.events).toBeLessThan(620);
  view = VIEW;
  jest.advanceTimersByTime(20);
  expect(viewer.lastText).toContain('"queued":0');
});

test('who asks for the state alone, once, has the cluster watched for a few seconds', () => {
  streams.snapshot();
  expect(watch.isWatching).toBe(true);
  jest.advanceTimersByTime(MINUTE_MS);
  expect(watch.isWatching).toBe(false);
});

test('what one page saw, the next one is told: ten minutes of it at most', () => {
  streams.add(new OpenViewer().response, '');
  const seen = (): readonly { readonly atMs: number }[] =>
    JSON.parse(streams.historyJson.toString()) as readonly { readonly atMs: number }[];
  expect(seen()).toEqual([]);
  jest.advanceTimersByTime(MINUTE_MS);
  const minute = seen();
  expect(minute.length).toBeGreaterThanOrEqual(28);
  expect(minute.length).toBeLessThanOrEqual(30);
  jest.advanceTimersByTime(20 * MINUTE_MS);
  const [oldest, newest] = [seen()[0]?.atMs ?? 0, seen().at(-1)?.atMs ?? 0];
  expect(newest - oldest).toBeGreaterThan(9 * MINUTE_MS);
  expect(newest - oldest).toBeLessThan(11 * MINUTE_MS);
});

test('a page that comes back soon finds the watch going on', () => {
  const viewer = new OpenViewer();
  streams.add(viewer.response, '');
  viewer.emit('close');
  jest.advanceTimersByTime(1_000);
  const again = new OpenViewer();
  streams.add(again.response, '');
  jest.advanceTimersByTime(MINUTE_MS);
  expect(again.events).toBeGreaterThan(500);
});

test('when authentication is enabled, pages without a user end', () => {
  const before = new OpenViewer();
  streams.add(before.response, '');
  requiresLogin = true;
  const after = new OpenViewer();
  streams.add(after.response, '', () => Promise.resolve(true));
  jest.advanceTimersByTime(1_000);
  expect([before.isOver, after.isOver]).toEqual([true, false]);
  expect(before.lastText).toMatch(/^event: renew\n/);
});

test.each([
  ['is refused', () => Promise.resolve(false)],
  ['cannot be checked', () => Promise.reject(new Error('no answer'))],
])('a stream ends within two seconds if its login %s, and not before', async (_, laterCheck) => {
  requiresLogin = true;
  let check = (): Promise<boolean> => Promise.resolve(true);
  const viewer = new OpenViewer();
  streams.add(viewer.response, '', () => check());
  await jest.advanceTimersByTimeAsync(5_000);
  expect(viewer.isOver).toBe(false);
  check = laterCheck;
  await jest.advanceTimersByTimeAsync(2_000);
  expect(viewer.lastText).toMatch(/^event: renew\n/);
});
