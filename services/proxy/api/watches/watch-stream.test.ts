import { encode, type Encodable } from '#core/protobuf/index.js';
import {
  WatchDetails,
  WatchRequest,
  WatchResponse,
  type WatchCreateRequest,
} from '#proto/generated/messages.js';
import { liveHeapBytes } from '#testing/jest/heap.js';
import { RecordedCall } from '../../testing/recorded-call.js';
import { WatchStream } from './watch-stream.js';
import { WatchUpdates } from './watch-updates.js';
import { ClientMemory, type MemoryOwner } from '#core/memory/client-memory.js';
import { OutputMemory } from '../output-memory.js';

/** A stream at a proxy that knows revision 50. Its watches have the call ids 1, 2, and so on. */
function openStream(memoryBytes = Infinity) {
  const proxy = { term: 6, memory: new ClientMemory(memoryBytes) };
  const dependencies = {
    config: { fragmentBytesMax: 1_000, progressEveryMs: 5_000 },
    headers: {
      revision: 50,
      highestRevisionEver: 50,
      header: (revision: number) => ({ clusterId: 1, memberId: 1, revision, raftTerm: proxy.term }),
    },
    updates: new WatchUpdates((one, other) => Buffer.compare(one, other) === 0),
    openMemory: (client: MemoryOwner) => new OutputMemory(proxy.memory, client),
  };
  const call = new RecordedCall(
    (ports) => new WatchStream(ports, dependencies, { address: '10.0.0.1' }),
  );
  const send = (
    id: number,
    response: Encodable<WatchResponse<Uint8Array>>,
    details: Partial<WatchDetails> = {},
  ): void => {
    const payload = Buffer.concat([
      encode(WatchResponse, response),
      encode(WatchDetails, { newestRevision: 50, ...details }),
    ]);
    call.machine.handle({ type: 'message', id, payload }, call.now);
  };
  /** `valueBytes`: there is one event, with a value of this size. */
  const update = (id: number, revision: number, valueBytes?: number, fragment = false): void => {
    const kv = { modRevision: revision, value: 'x'.repeat(valueBytes ?? 0) };
    send(id, { header: { revision }, fragment, events: valueBytes === undefined ? [] : [{ kv }] });
  };
  /** A message up to `revision`, with one event for each of `changed`. */
  const events = (
    id: number,
    revision: number,
    changed: number[],
    details?: Partial<WatchDetails>,
  ): void =>
    send(
      id,
      { header: { revision }, events: changed.map((modRevision) => ({ kv: { modRevision } })) },
      details,
    );
  const create = (createRequest: Encodable<WatchCreateRequest<Uint8Array>> = {}): void =>
    call.request(WatchRequest, { createRequest });
  const askProgress = (): void => call.request(WatchRequest, { progressRequest: {} });
  const wait = (ms: number): void => {
    call.now += ms;
    if (call.now >= (call.machine.deadline ?? Infinity)) call.tell('tick');
  };
  const responses = () => call.responses(WatchResponse);
  /** The responses with events or progress, as `watch id @header: revisions of the events`. */
  const sent = (): string[] =>
    responses()
      .filter(({ created, canceled }) => !created && !canceled)
      .map(
        (each) =>
          `${each.watchId} @${each.header?.revision}:${each.events.map(({ kv }) => ` ${kv?.modRevision}`).join('')}`,
      );
  return { proxy, call, create, update, events, askProgress, wait, responses, sent };
}

/** A stream with so many watches, which were created at revision 50. */
function streamWith(
  watches: number,
  request: Parameters<ReturnType<typeof openStream>['create']>[0] = {},
) {
  const stream = openStream();
  for (let id = 1; id <= watches; id++) {
    stream.create(request);
    stream.update(id, 50);
  }
  return stream;
}

test('requests are answered in their order, whichever node is faster, and a refused watch takes no id', () => {
  const { call, create, update, responses } = openStream();
  create({ watchId: 1 });
  create();
  create();
  call.request(WatchRequest, { cancelRequest: { watchId: 0 } });
  create({ startRevision: -1 });
  create();
  create({ watchId: 1 });
  create({ key: 'b', rangeEnd: 'a' });
  for (const id of [6, 5, 4, 3]) update(id, 50);
  call.fail(2, 'permission-denied', 'denied');
  expect(responses()).toEqual([]);
  update(1, 50);
  const refusal = { watchId: -1, created: true, canceled: true };
  expect(responses()).toMatchObject([
    { watchId: 1, created: true, canceled: false },
    { ...refusal, cancelReason: 'rpc error: code = PermissionDenied desc = denied' },
    { watchId: 0, created: true, canceled: false },
    { watchId: 0, canceled: true, cancelReason: '' },
    { ...refusal, cancelReason: 'etcdserver: mvcc: required revision has been compacted' },
    { watchId: 2, created: true },
    { ...refusal, cancelReason: 'mvcc: duplicate watch ID provided on the WatchStream' },
    { ...refusal, cancelReason: 'mvcc: watcher range is empty' },
  ]);
  expect(call.watches.filter((each) => each.startsWith('cancel'))).toEqual(
    [2, 3, 5, 6].map((id) => `cancel ${id}`),
  );
});

test('past events come in one response, and each new revision in one of its own', () => {
  const { call, create, update, events, sent } = openStream();
  create({ startRevision: 10 });
  update(1, 9);
  events(1, 20, [11, 12]);
  events(1, 30, [25]);
  expect([sent(), call.watches.at(-1)]).toEqual([[], 'progress 1']);
  update(1, 50);
  events(1, 60, [52, 52, 55]);
  events(1, 62, [61, 62], { isResponse: true, newestRevision: 70 });
  expect(sent()).toEqual(['0 @50: 11 12 25', '0 @52: 52 52', '0 @55: 55', '0 @70: 61 62']);
});

test('watches share equal events, and each response has the current term', () => {
  const { proxy, call, create, update, responses } = openStream();
  for (const id of [1, 2]) {
    create();
    update(id, 2);
  }
  update(1, 3, 10);
  proxy.term = 7;
  update(2, 3, 10);
  expect(responses().slice(2)).toMatchObject([
    { watchId: 0, header: { raftTerm: 6 }, events: [{ kv: { modRevision: 3 } }] },
    { watchId: 1, header: { raftTerm: 7 }, events: [{ kv: { modRevision: 3 } }] },
  ]);
  expect(call.written[3]?.at(-1)).toBe(call.written[2]?.at(-1));
});

test('unread events count once for all watches of a stream, until the stream ends', () => {
  const { proxy, call, create, update } = openStream();
  call.hasRoom = false;
  for (let id = 1; id <= 3; id++) create();
  for (let id = 1; id <= 3; id++) update(id, 2);
  // More different messages than the proxy remembers.
  for (const id of [2, 3])
    for (let revision = 3; revision < 9; revision++) update(id, revision, 100_000);
  expect(Math.round(proxy.memory.bytes / 100_000)).toBe(6);
  call.tell('cancelled');
  expect(proxy.memory.bytes).toBe(0);
});

test.each([1, 1_000])(
  'a watch with too many unread events gives up its call, and continues when they are read after %i ms',
  (ms) => {
    const { call, create, update, wait, sent } = openStream(100_000);
    call.hasRoom = false;
    create();
    update(1, 50);
    update(1, 51, 2_000);
    update(1, 52, 2_000);
    wait(ms);
    expect(call.watches.at(-1)).toBe('cancel 1');
    call.hasRoom = true;
    call.tell('drained');
    update(2, 52, 2_000);
    expect([call.startRevisions, sent()]).toEqual([
      [0, 52],
      ['0 @51: 51', '0 @52: 52'],
    ]);
  },
);

test('the parts of a revision count until they are read, and are dropped while there is no memory for the rest', () => {
  const { proxy, call, create, update, wait, sent } = openStream(1_000_000);
  const other = proxy.memory.open({ address: 'other' }, 'requests');
  other.resize(500_000);
  create();
  update(1, 50);
  update(1, 51, 300_000, true);
  expect(proxy.memory.bytes).toBeGreaterThan(800_000);
  update(1, 51, 300_001);
  expect([proxy.memory.bytes, call.watches.at(-1)]).toEqual([500_000, 'cancel 1']);
  other.release();
  wait(1_000);
  call.hasRoom = false;
  update(2, 51, 300_000, true);
  update(2, 51, 300_001);
  expect(proxy.memory.bytes).toBeGreaterThan(600_000);
  call.tell('drained');
  expect([sent(), proxy.memory.bytes]).toEqual([['0 @51: 51 51'], 0]);
});

test('a paused watch that is refused for lack of memory tries again', () => {
  const { proxy, call, create, update, wait, sent } = openStream(1_000_000);
  const other = proxy.memory.open({ address: 'other' }, 'requests');
  other.resize(900_000);
  create();
  update(1, 50);
  update(1, 51, 300_000);
  wait(1_000);
  call.fail(2, 'overloaded', 'no memory');
  other.release();
  wait(1_000);
  update(3, 51, 300_000);
  expect(sent()).toEqual(['0 @51: 51']);
  // Only a resumed watch gets the changes, and their previous values, that were compacted meanwhile.
  expect(call.resumeRevisions).toEqual([0, 51, 51]);
});

test('a large revision continues while another watch has filled the output', () => {
  const { call, create, update, sent } = openStream(1_000_000);
  for (const id of [1, 2]) {
    create();
    update(id, 50);
  }
  update(1, 51, 100_000, true);
  call.hasRoom = false;
  update(2, 52, 10);
  update(1, 51, 100_001);
  call.hasRoom = true;
  call.tell('drained');
  expect(sent()).toEqual(['1 @52: 52', '0 @51: 51 51']);
});

test('a revision that can never fit ends its watch with the reason', () => {
  const { proxy, create, update, responses } = openStream(100_000);
  create();
  update(1, 50);
  for (const bytes of [50_000, 50_001]) update(1, 51, bytes, true);
  expect(responses().at(-1)?.cancelReason).toContain('MAX_MEMORY');
  expect(proxy.memory.bytes).toBe(0);
});

test('the end of a watch does not overtake its events', () => {
  const { call, create, update, responses } = openStream();
  call.hasRoom = false;
  create();
  update(1, 2);
  update(1, 3, 10);
  call.respond(WatchResponse, { canceled: true, compactRevision: 9 }, 1);
  call.hasRoom = true;
  call.tell('drained');
  expect(responses()).toMatchObject([
    { created: true },
    { events: [{}] },
    { canceled: true, compactRevision: 9 },
  ]);
});

test('a client that does not read may send only a few requests', () => {
  const { call, create } = openStream();
  call.hasRoom = false;
  let requests = 0;
  for (; call.machine.acceptsRequests && requests < 100; requests++) create({ startRevision: -1 });
  expect(requests).toBe(33);
  call.tell('drained');
  expect(call.machine.acceptsRequests).toBe(true);
});

describe('the progress of all watches', () => {
  test('is neither behind the events of one watch nor ahead of those of another', () => {
    const { call, update, events, askProgress, sent } = streamWith(2);
    askProgress();
    events(1, 60, [60]);
    update(2, 55);
    events(1, 62, [62]);
    expect([sent(), call.watches.at(-1)]).toEqual([['0 @60: 60'], 'progress 2']);
    events(2, 61, [58, 61]);
    expect(sent().slice(1)).toEqual(['1 @58: 58', '-1 @60:', '0 @62: 62', '1 @61: 61']);
    expect(call.watches.slice(-2)).toEqual(['taken 1', 'taken 2']);
  });

  test('waits for a node that lacks a write of the client', () => {
    const { call, create, update, askProgress, wait, sent } = openStream();
    create();
    update(1, 48);
    askProgress();
    update(1, 49);
    wait(20);
    expect([sent(), call.watches.at(-1)]).toEqual([[], 'progress 1']);
    update(1, 50);
    expect(sent()).toEqual(['-1 @50:']);
  });

  test('is left out if a watch stays behind, and then holds no events back', () => {
    const { update, events, askProgress, wait, sent } = streamWith(2);
    askProgress();
    events(1, 60, [60]);
    update(2, 55);
    events(1, 62, [62]);
    wait(3_000);
    expect(sent()).toEqual(['0 @60: 60', '0 @62: 62']);
  });
});

test('a watch that asks for it gets its progress after each interval without events, but not before its start', () => {
  const { create, update, wait, sent } = streamWith(1, { progressNotify: true });
  create({ progressNotify: true, startRevision: 100 });
  update(2, 99);
  for (const revision of [50, 50, 51, 52]) {
    if (revision === 51) update(1, revision, 1);
    wait(5_000);
    update(1, revision);
    update(2, 99);
  }
  expect(sent()).toEqual(['0 @50:', '0 @50:', '0 @51: 51', '0 @52:']);
});

test('a proxy that stops reports the progress of each watch, within a timeout', () => {
  const { call, update, wait, sent } = streamWith(3);
  update(2, 70);
  call.tell('stopping');
  update(1, 90);
  expect(call.ended).toBeUndefined();
  wait(500);
  expect([sent(), call.ended?.code]).toEqual([['0 @90:', '1 @70:'], 'watch-interrupted']);
});

test.each([
  ['closed', false, true],
  ['login-expired', true, true],
  ['login-expired', false, false],
  ['permission-denied', true, false],
])('%s, created: %s, ends the whole stream: %s', (code, isCreated, endsStream) => {
  const { call, create, update, responses } = openStream();
  create();
  if (isCreated) update(1, 2);
  call.fail(1, code);
  expect(call.ended?.code).toBe(endsStream ? 'watch-interrupted' : undefined);
  expect(responses().some(({ canceled }) => canceled)).toBe(!endsStream);
});

test('the back end must have the revision before a watch only if this proxy has seen that revision', () => {
  const { call, create } = openStream();
  for (const startRevision of [0, 1, 51, 52]) create({ startRevision });
  expect(call.seenRevisions).toEqual([0, 0, 50, 0]);
});

test.each([true, false])(
  'a watch of a replaced cluster is compacted, and keeps its id until it is cancelled; created: %s',
  (isCreated) => {
    const { call, create, update, responses } = openStream();
    create({ watchId: 7, key: 'a', rangeEnd: 'b' });
    if (isCreated) update(1, 50);
    call.fail(1, 'cluster-replaced');
    for (const id of [2, 3]) {
      create({ watchId: 7 });
      update(id, 50);
      if (id === 2) call.request(WatchRequest, { cancelRequest: { watchId: 7 } });
    }
    expect(responses()).toMatchObject([
      { watchId: 7, created: true },
      { watchId: 7, canceled: true, compactRevision: 50 },
      { watchId: -1, canceled: true },
      { watchId: 7, canceled: true, compactRevision: 0 },
      { watchId: 7, created: true },
    ]);
  },
);

test('a token that etcd no longer accepts ends the stream, which then ignores its client', () => {
  const { call, create } = streamWith(1, { progressNotify: true });
  call.respond(WatchResponse, { canceled: true, cancelReason: 'invalid auth token' }, 1);
  create();
  expect(call.ended?.code).toBe('watch-interrupted');
  expect([call.startRevisions.length, call.machine.deadline]).toEqual([1, Infinity]);
});

test("etcd's progress reaches only watches that want it", () => {
  const { proxy, call, create, update, events, wait, sent } = streamWith(1);
  create({ progressNotify: true });
  update(2, 50);
  for (const id of [1, 2]) events(id, 60, [], { isResponse: true });
  events(2, 61, [61], { isResponse: true, newestRevision: 61 });
  expect([sent(), proxy.memory.bytes]).toEqual([['1 @60:', '1 @61: 61'], 0]);
  for (const ms of [5_000, 5_000]) wait(ms);
  expect(call.watches.filter((each) => each.startsWith('progress'))).toEqual(['progress 2']);
});

test('a stream that stays open keeps nothing of the watches that have ended', () => {
  const { call, create, update } = openStream();
  const watchCount = 200;
  const key = 'k'.repeat(100_000);
  const before = liveHeapBytes();
  for (let id = 1; id <= watchCount; id++) {
    create({ key, watchId: id });
    update(id, 50);
    call.request(WatchRequest, { cancelRequest: { watchId: id } });
  }
  expect(liveHeapBytes() - before).toBeLessThan((watchCount * key.length) / 4);
  expect(call.responses(WatchResponse).filter(({ canceled }) => canceled)).toHaveLength(watchCount);
});
