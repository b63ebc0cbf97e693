/** Reads of much at once: their answers leave in slices, whatever the number of keys. */
import { storeFrom } from '#core/kv/testing/driver.js';
import { encodeCommand, Store } from '#core/kv/index.js';
import { nodeId } from '#core/raft/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import {
  emptyRequest,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { decode, encode } from '#core/protobuf/index.js';
import { Position } from '#proto/generated/messages.js';
import type { Ports } from '#services/replica/ports.js';
import { ReplicaCounters } from '#services/replica/replica-counters.js';
import { RequestHandler, type NodeContext } from '#services/node/requests/request-handler.js';
import { digest } from '#services/node/process/digest.js';
import { createSecrets, replicaConfig } from '#services/replica/testing/config.js';

const CLIENT = 7;
const MEBIBYTE = 2 ** 20;
const WATCH = encodeRequest('Watch', { createRequest: { key: 'k' } });

const keyOf = (n: number): string => `k${String(n).padStart(3, '0')}`;

function filled(keys: number, valueBytes: number): Store {
  const store = new Store();
  const put = { kind: 'put', value: 'v'.repeat(valueBytes), lease: 0, prevKv: false };
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
  for (let n = 1; n <= keys; n++) {
    const operation = { ...put, kind: 'put', key: keyOf(n) } as const;
    store.apply(n, encodeCommand({ ...write, operation }));
  }
  return store;
}

class Bench {
  /** Of each turn. */
  turns: Reply[][] = [];
  unreadBytes = 0;
  readonly handler: RequestHandler;
  readonly #context: NodeContext;

  constructor(store: Store, context: Partial<NodeContext> = {}) {
    const ports: Ports = {
      secret: createSecrets(),
      digest,
      disk: { submit: () => undefined },
      network: {
        send: () => true,
        reply: (_, replies) => this.turns.push([...replies]),
        unread: () => this.unreadBytes,
        publish: () => undefined,
      },
      report: () => undefined,
    };
    const limits = {
      requestBytesMax: 2 * MEBIBYTE,
      txnOperationsMax: 128,
    };
    const config = replicaConfig({ seed: 5, readTimeoutMs: 30_000, limits });
    this.handler = new RequestHandler(config, ports, new ReplicaCounters());
    this.#context = {
      role: 'follower',
      leader: nodeId(2),
      store,
      leadership: null,
      term: 1,
      hasAppliedOwnTerm: true,
      completeness: { reason: null, knowsRights: true },
      unapplied: 0,
      stopping: false,
      failure: null,
      ...context,
    };
  }

  ask(
    id: number,
    key: string,
    rangeEnd = '',
    credit = 0,
    kind: number = RequestKind.staleRead,
  ): void {
    const range = encodeRequest('Range', { key, rangeEnd });
    this.#handle({ ...emptyRequest(id, kind), ...range, kind, credit });
  }

  askInParallel(more: Partial<Request> = {}): Reply | undefined {
    const range = encodeRequest('Range', { key: 'k' });
    this.#handle({ ...emptyRequest(1, range.kind), ...range, takesEvidence: true, ...more });
    this.settle(0);
    return this.turns.pop()?.[0];
  }

  say(id: number, kind: number, credit = 0): void {
    this.#handle({ ...emptyRequest(id, kind), credit });
  }

  /** Whether there may be more to answer at once. */
  settle(now: number): boolean {
    const hasMore = this.handler.reads.answer(
      { store: this.#context.store, leadership: null, hasAppliedOwnTerm: true },
      now,
    );
    this.handler.endEvent(now);
    return hasMore;
  }

  /** Until nothing more comes. */
  run(): void {
    for (let now = 0; this.handler.waiting > 0 && now < 10_000; now += 5) this.settle(now);
  }

  #handle(request: Parameters<RequestHandler['handle']>[1]): void {
    this.handler.handle(CLIENT, request, this.#context, 0);
  }
}

const bytesOf = (replies: readonly Reply[]): number =>
  replies.reduce((sum, { payload }) => sum + payload.length, 0);

test('a range of few keys with large values is answered in parts, in their order', () => {
  const bench = new Bench(filled(40, MEBIBYTE / 8));
  bench.ask(1, 'k', 'l');
  bench.run();
  const replies = bench.turns.flat();
  expect(replies.map(({ number }) => number)).toEqual(replies.map((_, at) => at));
  expect(replies.map(({ more }) => more)).toEqual(replies.map((_, at) => at < replies.length - 1));
  expect(bytesOf(replies)).toBeGreaterThan(40 * (MEBIBYTE / 8));
  for (const turn of bench.turns) expect(bytesOf(turn)).toBeLessThan(MEBIBYTE / 2);
});

test('many large answers asked for at once leave in turns of bounded size, each once', () => {
  const bench = new Bench(filled(60, MEBIBYTE - 100));
  for (let id = 1; id <= 60; id++) bench.ask(id, keyOf(id));
  bench.run();
  const ids = bench.turns.flat().map(({ id }) => id);
  expect(ids.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 60 }, (_, at) => at + 1));
  for (const turn of bench.turns) expect(bytesOf(turn)).toBeLessThan(12 * MEBIBYTE);
});

test('reads that may be answered at the same moment are answered in several turns, in order', () => {
  const bench = new Bench(filled(10, 100));
  for (let id = 1; id <= 8_000; id++) bench.ask(id, keyOf(1), '', 0, RequestKind.read);
  bench.handler.reads.confirmBatch(bench.handler.reads.closeBatch() ?? 0, 10, 0);
  while (bench.settle(0));
  expect(bench.turns.flat().map(({ id }) => id)).toEqual(
    Array.from({ length: 8_000 }, (_, at) => at + 1),
  );
  expect(bench.turns.length).toBeGreaterThan(1);
  for (const turn of bench.turns) expect(turn.length).toBeLessThan(3_000);
  expect(bench.handler.waiting).toBe(0);
});

test('the encoded bytes of short ranges count for the work limit of an event', () => {
  const bench = new Bench(filled(10, 20_000));
  for (let id = 1; id <= 100; id++) bench.ask(id, 'k', 'l', 0, RequestKind.read);
  bench.handler.reads.confirmBatch(bench.handler.reads.closeBatch() ?? 0, 10, 0);
  while (bench.settle(0));
  expect(bench.turns.flat()).toHaveLength(100);
  for (const turn of bench.turns) expect(bytesOf(turn)).toBeLessThan(2.5 * MEBIBYTE);
});

test('the parts that were not granted wait; cancelled, the answer ends in words', () => {
  const bench = new Bench(filled(40, MEBIBYTE / 8));
  bench.ask(1, 'k', 'l', 1);
  for (let now = 0; now < 100; now += 5) bench.settle(now);
  expect(bench.turns.flat()).toMatchObject([{ id: 1, number: 0, more: true }]);
  bench.say(1, RequestKind.grant, 1);
  for (let now = 100; now < 200; now += 5) bench.settle(now);
  expect(bench.turns.flat()).toHaveLength(2);
  bench.say(1, RequestKind.cancel);
  bench.say(1, RequestKind.cancel);
  bench.settle(200);
  expect(bench.turns.flat().slice(2)).toMatchObject([
    { id: 1, outcome: Outcome.notDone, code: 'cancelled', more: false },
  ]);
  expect(bench.handler.waiting).toBe(0);
});

test.each([
  ['one large value', 1, 0, true],
  ['several large values', 2, 0, false],
  ['one large value, behind many unread bytes', 1, 8 * MEBIBYTE, false],
])(
  'a parallel read of %s is answered at once only if it needs no queue',
  (_, keys, unreadBytes, isTaken) => {
    const bench = new Bench(filled(keys, MEBIBYTE));
    bench.unreadBytes = unreadBytes;
    const reply = bench.askInParallel(encodeRequest('Range', { key: 'k', rangeEnd: 'l' }));
    expect(reply?.evidence !== undefined).toBe(isTaken);
  },
);

test('a restored state proves no parallel read before its first epoch has begun', () => {
  const indexOf = (head: object): number | undefined => {
    const state = { revision: 3, compacted: 3, keys: 0, sessions: 0, members: 0, ...head };
    const store = storeFrom([JSON.stringify({ state })], 5);
    return new Bench(store).askInParallel()?.evidence?.index;
  };
  expect([indexOf({}), indexOf({ source: 'restored' })]).toEqual([5, 0]);
});

test.each<[string, Partial<NodeContext>, Partial<Request>]>([
  ['at a leader', { role: 'leader' }, {}],
  ['in an incomplete state', { completeness: { reason: 'it joins', knowsRights: false } }, {}],
  ['of a newer revision', {}, { minRevision: 9 }],
  [
    'that continues a long range',
    {},
    { position: encode(Position, { revision: 1, nextKey: 'k', messages: 1 }) },
  ],
  ['without the flag', {}, { takesEvidence: undefined }],
  [
    'that is a watch from another history',
    {},
    { ...WATCH, position: encode(Position, { seenRevision: 9 }) },
  ],
])('a parallel read %s waits for ReadIndex', (_, context, request) => {
  const bench = new Bench(new Store(), context);
  expect(bench.askInParallel(request)).toBeUndefined();
  expect(bench.handler.reads.closeBatch()).not.toBeNull();
});

test.each([0, 9])(
  'a parallel watch with the minimum revision %i begins after it',
  (minRevision) => {
    const bench = new Bench(filled(2, 1));
    const { position = new Uint8Array(), evidence } =
      bench.askInParallel({ ...WATCH, minRevision }) ?? {};
    expect(decode(Position, position).revision).toBe(Math.max(3, minRevision) + 1);
    // With a minimum revision, a watch needs no leader.
    expect(evidence !== undefined).toBe(minRevision === 0);
  },
);
