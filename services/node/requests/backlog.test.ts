import { emptyRequest, RequestKind } from '#core/envelope/frames.js';
import { Backlog } from './backlog.js';

const burst = (connection: number, from: number, count: number) => ({
  connection,
  requests: Array.from({ length: count }, (_, at) => emptyRequest(from + at, RequestKind.read)),
});

/** What one event handles, if its budget is enough for `most` requests: each as `connection: id`. */
function event(backlog: Backlog, most = Infinity): string[] {
  const handled: string[] = [];
  backlog.drain(
    () => handled.length >= most,
    ({ connection }, { id }) => handled.push(`${connection}: ${id}`),
  );
  return handled;
}

test('what is too much for one event waits for the next tick, in the order of arrival', () => {
  const backlog = new Backlog();
  backlog.add(burst(1, 1, 3));
  backlog.add(burst(2, 1, 1));
  expect(event(backlog, 2)).toEqual(['1: 1', '1: 2']);
  backlog.add(burst(1, 4, 1));
  expect(event(backlog)).toEqual([]);
  backlog.onTick();
  expect(event(backlog)).toEqual(['1: 3', '2: 1', '1: 4']);
  expect(backlog.isEmpty).toBe(true);
  backlog.add(burst(1, 1, 2_000));
  expect(event(backlog)).toHaveLength(1_024);
});

test('expensive requests have a tick between them, even if each arrives in an event of its own', () => {
  const backlog = new Backlog();
  backlog.add(burst(1, 1, 1));
  expect(event(backlog, 1)).toEqual(['1: 1']);
  backlog.add(burst(2, 1, 1));
  expect(event(backlog, 1)).toEqual([]);
  backlog.onTick();
  expect(event(backlog, 1)).toEqual(['2: 1']);
});

test('a closed connection loses its requests, and the others lose none', () => {
  const backlog = new Backlog();
  backlog.add(burst(1, 1, 3));
  backlog.add(burst(2, 1, 2));
  event(backlog, 1);
  backlog.forget(1);
  backlog.onTick();
  expect(event(backlog)).toEqual(['2: 1', '2: 2']);
});
