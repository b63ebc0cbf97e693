import { NO_BYTES, RequestKind, type Request } from '../../../core/call/frames.js';
import { addBurst, drainBacklog, type Backlog } from './backlog.js';

const requests = (from: number, count: number): Request[] =>
  Array.from({ length: count }, (_, at) => ({
    id: from + at,
    kind: RequestKind.read,
    session: 0,
    sequence: 0,
    lowestAwaited: 0,
    timeoutMs: 0,
    minRevision: 0,
    payload: NO_BYTES,
    credit: 0,
  }));

const burst = (connection: number, from: number, count: number) => ({
  connection,
  isProxy: connection === 2,
  requests: requests(from, count),
});

/** What one event handles, if it may handle `most` requests: each as `connection: id`. */
function event(backlog: Backlog, most = Infinity): string[] {
  const handled: string[] = [];
  drainBacklog(
    backlog,
    () => handled.length >= most,
    ({ connection }, { id }) => handled.push(`${connection}: ${id}`),
  );
  return handled;
}

const named = (connection: number, from: number, to: number): string[] =>
  requests(from, to - from + 1).map(({ id }) => `${connection}: ${id}`);

test('connections take turns, each in its own order', () => {
  const backlog: Backlog = new Map();
  addBurst(backlog, burst(1, 1, 500));
  addBurst(backlog, burst(2, 1, 200));
  addBurst(backlog, burst(1, 501, 200));
  expect([...backlog.values()].map(({ isProxy }) => isProxy)).toEqual([false, true]);
  expect(event(backlog)).toEqual([
    ...named(1, 1, 256),
    ...named(2, 1, 200),
    // Nobody else waits, so there are no turns any more.
    ...named(1, 257, 700),
  ]);
  expect(backlog.size).toBe(0);
});

test('what is too much for one event waits for the next, before what comes later', () => {
  const backlog: Backlog = new Map();
  addBurst(backlog, burst(1, 1, 5));
  addBurst(backlog, burst(2, 1, 1));
  expect(event(backlog, 3)).toEqual(['1: 1', '1: 2', '1: 3']);
  addBurst(backlog, burst(1, 6, 1));
  expect(event(backlog, 9)).toEqual(['2: 1', '1: 4', '1: 5', '1: 6']);
  expect(backlog.size).toBe(0);
  addBurst(backlog, burst(1, 1, 2_000));
  expect(event(backlog)).toHaveLength(1_024);
});
