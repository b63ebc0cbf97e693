import { encode, type Encodable } from '../../../../core/protobuf/index.js';
import {
  WatchRequest,
  WatchResponse,
  type WatchCreateRequest,
} from '../../../../proto/generated/messages.js';
import { RecordedCall } from '../../testing/recorded-call.js';
import { WATCH_DEFAULTS, WatchStream } from './watch-stream.js';
import { WatchUpdates } from './watch-updates.js';

/** A stream at a proxy that knows revision 50. Its watches have the call ids 1, 2, and so on. */
function openStream(unreadMax = Infinity) {
  const proxy = { term: 6, unread: 0 };
  const dependencies = {
    config: WATCH_DEFAULTS,
    headers: {
      revision: 50,
      header: (revision: number) => ({ clusterId: 1, memberId: 1, revision, raftTerm: proxy.term }),
    },
    updates: new WatchUpdates((one, other) => Buffer.compare(one, other) === 0),
    unread: {
      problem: (bytes: number) => (proxy.unread + bytes > unreadMax ? 'too much' : null),
      hold: (bytes: number) => void (proxy.unread += bytes),
      release: (bytes: number) => void (proxy.unread -= bytes),
    },
  };
  const call = new RecordedCall((ports) => new WatchStream(ports, dependencies, '10.0.0.1'));
  /** `valueBytes`: there is one event, with a value of this size. */
  const update = (id: number, revision: number, valueBytes?: number): void => {
    const kv = { modRevision: revision, value: 'x'.repeat(valueBytes ?? 0) };
    const events = valueBytes === undefined ? [] : [{ kv }];
    const payload = encode(WatchResponse, { header: { revision }, events });
    call.machine.handle({ type: 'message', id, payload }, call.now);
  };
  const create = (createRequest: Encodable<WatchCreateRequest<Uint8Array>> = {}): void =>
    call.request(WatchRequest, { createRequest });
  return { proxy, call, create, update, responses: () => call.responses(WatchResponse) };
}

test('no id is given twice, and a duplicate id or an empty range is refused', () => {
  const { call, create, update, responses } = openStream();
  create({ watchId: 1 });
  create();
  call.request(WatchRequest, { cancelRequest: { watchId: 0 } });
  create();
  update(3, 50);
  create({ watchId: 1 });
  create({ key: 'b', rangeEnd: 'a' });
  const refusal = { watchId: -1, created: true, canceled: true };
  expect(responses()).toMatchObject([
    { watchId: 0, created: true, canceled: false },
    { watchId: 0, canceled: true, cancelReason: '' },
    { watchId: 2, created: true },
    { ...refusal, cancelReason: 'mvcc: duplicate watch ID provided on the WatchStream' },
    { ...refusal, cancelReason: 'mvcc: watcher range is empty' },
  ]);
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
  expect(call.written[3]?.[1]).toBe(call.written[2]?.[1]);
});

test('what a client has not read counts once for all its watches, and no longer when its stream has ended', () => {
  const { proxy, call, create, update } = openStream();
  call.hasRoom = false;
  for (let id = 1; id <= 3; id++) create();
  update(1, 2);
  // More different messages than the proxy remembers.
  for (const id of [2, 3])
    for (let revision = 3; revision < 9; revision++) update(id, revision, 100_000);
  expect(Math.round(proxy.unread / 100_000)).toBe(6);
  call.tell('cancelled');
  expect(proxy.unread).toBe(0);
});

test('a watch whose client reads too little is cancelled', () => {
  const { call, create, update, responses } = openStream(1_000);
  call.hasRoom = false;
  create();
  update(1, 2);
  update(1, 3, 2_000);
  expect(responses().at(-1)).toMatchObject({
    watchId: 0,
    canceled: true,
    cancelReason: 'too much',
  });
  expect(call.watches.at(-1)).toBe('cancel 1');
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
  for (; call.machine.takesRequests && requests < 100; requests++)
    create({ key: 'b', rangeEnd: 'a' });
  expect(requests).toBe(33);
  call.tell('drained');
  expect(call.machine.takesRequests).toBe(true);
});

test('the progress of all is that of the slowest watch, also if the last one is refused', () => {
  const { call, create, update, responses } = openStream();
  for (let id = 1; id <= 3; id++) create();
  call.request(WatchRequest, { progressRequest: {} });
  update(1, 40);
  update(2, 30);
  expect(responses()).toHaveLength(2);
  call.fail(3, 'permission-denied');
  expect(responses().at(-1)).toMatchObject({
    watchId: -1,
    created: false,
    header: { revision: 30 },
  });
});

test('an idle watch that asks for it gets its progress every ten minutes, and never one from the future', () => {
  const { call, create, update, responses } = openStream();
  create({ progressNotify: true, startRevision: 100 });
  for (call.now = 0; call.now <= 700_000; call.now += 100_000) update(1, 99);
  expect(responses()).toMatchObject([
    { created: true },
    { created: false, header: { revision: 50 } },
  ]);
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
