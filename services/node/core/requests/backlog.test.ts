import { NO_BYTES, RequestKind, type Request } from '../../../../core/session/frames.js';
import { Backlog } from './backlog.js';

const PROXY = 2;

const requests = (from: number, count: number): Request[] =>
  Array.from({ length: count }, (_, at) => ({
    id: from + at,
    kind: RequestKind.read,
    method: 0,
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
  isProxy: connection === PROXY,
  requests: requests(from, count),
});

/** What one event handles, if it may handle `most` requests: each as `connection: id`. */
function event(backlog: Backlog, most = Infinity): string[] {
  const handled: string[] = [];
  backlog.drain(
    () => handled.length >= most,
    ({ connection, isProxy }, { id }) => {
      expect(isProxy).toBe(connection === PROXY);
      handled.push(`${connection}: ${id}`);
    },
  );
  return handled;
}

const named = (connection: number, from: number, to: number): string[] =>
  requests(from, to - from + 1).map(({ id }) => `${connection}: ${id}`);

test('connections take turns, each in its own order', () => {
  const backlog = new Backlog();
  backlog.add(burst(1, 1, 500));
  backlog.add(burst(2, 1, 200));
  backlog.add(burst(1, 501, 200));
  expect(event(backlog)).toEqual([
    ...named(1, 1, 256),
    ...named(2, 1, 200),
    // Nobody else waits, so there are no turns any more.
    ...named(1, 257, 700),
  ]);
  expect(backlog.isEmpty).toBe(true);
});

test('what is too much for one event waits for the next, before what comes later', () => {
  const backlog = new Backlog();
  backlog.add(burst(1, 1, 5));
  backlog.add(burst(2, 1, 1));
  expect(event(backlog, 3)).toEqual(['1: 1', '1: 2', '1: 3']);
  backlog.add(burst(1, 6, 1));
  expect(event(backlog, 9)).toEqual(['2: 1', '1: 4', '1: 5', '1: 6']);
  expect(backlog.isEmpty).toBe(true);
  backlog.add(burst(1, 1, 2_000));
  expect(event(backlog)).toHaveLength(1_024);
});
