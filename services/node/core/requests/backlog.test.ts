import { NO_BYTES, RequestKind, type Request } from '../../../../core/session/frames.js';
import { Backlog } from './backlog.js';
import { METHODS } from '../../../../core/api/methods.js';
import { encode } from '../../../../core/protobuf/index.js';
import { TxnRequest } from '../../../../proto/generated/messages.js';
import { SIMPLE_UNITS_MAX, unitsToParse } from './complex-requests.js';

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
function event(backlog: Backlog, most = Infinity, now = 0): string[] {
  const handled: string[] = [];
  backlog.drain(
    now,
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

const nest = (requestTxn: object) => ({
  failure: Array.from({ length: 40 }, () => ({ requestTxn })),
});
const NESTED = encode(TxnRequest, nest(nest({}))).slice();

const transaction = (id: number, address: string, payload: Uint8Array = NESTED): Request => ({
  ...(requests(id, 1)[0] as Request),
  method: METHODS.Txn.number,
  payload,
  caller: { address },
});

test('the cost of a transaction follows its operations, and not its values', () => {
  const count = (payload: Uint8Array): number => unitsToParse(transaction(1, 'a', payload));
  expect(count(NESTED)).toBe(Infinity);
  expect(count(encode(TxnRequest, { success: [{ requestPut: { value: NESTED } }] }))).toBe(1);
  expect(count(NESTED.subarray(0, 400))).toBe(SIMPLE_UNITS_MAX);
});

test('a request of any method is complex if it has thousands of parts', () => {
  const { request, number: method } = METHODS.RenewLeases;
  const unitsOf = (length: number): number => {
    const leases = Array.from({ length }, (_, ID) => ({ ID }));
    return unitsToParse({ ...transaction(1, 'a', encode(request, { leases })), method });
  };
  expect(unitsOf(500)).toBeLessThan(SIMPLE_UNITS_MAX);
  expect(unitsOf(5_000)).toBe(Infinity);
});

test('complex transactions have rests between them, take turns, and let other requests pass', () => {
  const backlog = new Backlog();
  const complex = ['a', 'a', 'a', 'b'].map((address, at) => transaction(at + 1, address));
  backlog.add({ connection: PROXY, isProxy: true, requests: [...complex, ...requests(5, 1)] });
  expect(event(backlog)).toEqual(['2: 1', '2: 5']);
  // The first takes 50 ms, and the second 10 ms.
  const handled = [50, 399, 400, 410, 479, 480, 490].map((now) =>
    event(backlog, Infinity, now).join(),
  );
  expect(handled).toEqual(['', '', '2: 2', '', '', '2: 4', '']);
  expect(backlog.isEmpty).toBe(false);
  backlog.forget(PROXY);
  expect(backlog.isEmpty).toBe(true);
});
