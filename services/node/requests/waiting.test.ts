/** Wherever a request waits in a node, it gets one final answer, and leaves nothing behind. */
import { RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import { Driver, put } from '#core/kv/testing/driver.js';
import { nodeId } from '#core/raft/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { LoneLeader } from '../testing/leader.js';

const ALL = { key: 'a', rangeEnd: 'z' };
const GET = encodeRequest('Range', { key: 'a' });
const PUT = encodeRequest('Put', { key: 'a' });
const WATCH = { ...encodeRequest('Watch', { createRequest: ALL }), kind: RequestKind.watch };

let node: LoneLeader;
beforeEach(() => {
  node = new LoneLeader();
  for (const key of 'abcdefgh') new Driver(node.store).do(put(key, 'v'));
});

const send = (...parts: Partial<Request>[]) =>
  node.send(
    0,
    parts.reduce((all, part) => ({ ...all, ...part })),
  );
const shown = (replies: Reply[]) =>
  replies.map(({ id, more, code }) => `${id} ${more ? 'part' : code || 'ok'}`);

/** Each function makes a request wait in one place. */
const WAITS = {
  'a read for the leader': (request) => send(GET, request),
  'a read for a new leader'(request) {
    send(GET, request);
    const { reads } = node.handler;
    reads.failBatch(reads.closeBatch() ?? 0, 'leader-changed', nodeId(2));
  },
  'a read for a revision': (request) =>
    send(GET, { kind: RequestKind.staleRead, minRevision: 99 }, request),
  'a long range for credit'(request) {
    send(encodeRequest('Range', ALL, /* acceptsStale */ true), { credit: 1 }, request);
    expect(shown(node.pass(20))).toEqual([`${request.id} part`]);
  },
  'a watch for credit'(request) {
    send(WATCH, { credit: 1, minRevision: 1 }, request);
    expect(shown(node.pass(20))).toEqual([`${request.id} part`]);
    new Driver(node.store).do(put('a', 'new'));
  },
  'a write for the disk'(request) {
    node.assume({ isDiskBehind: true });
    send(PUT, request);
  },
  'a write for the rights of earlier terms'(request) {
    node.assume({ hasAppliedOwnTerm: false, completeness: { reason: null, knowsRights: false } });
    send(PUT, request);
  },
  'a forwarded write for its answer'(request) {
    node.assume({ role: 'follower', leader: nodeId(2) });
    send(PUT, request);
  },
  'a change of members for its turn': (request) =>
    send(encodeRequest('ChangeMember', { action: 'remove', id: 2 }), request),
} satisfies Record<string, (request: Partial<Request>) => void>;
type Wait = keyof typeof WAITS;
const PLACES = Object.keys(WAITS) as Wait[];

function expectNothingLeft(): void {
  const { handler } = node;
  expect([handler.waiting, handler.reads.watches.size]).toEqual([0, 0]);
  expect([node.pass(60_000), node.settle(), node.log]).toEqual([[], [], []]);
  expect(handler.deadline).toBe(Infinity);
}

test.each(PLACES)('a node that fails ends the wait of %s', (place) => {
  WAITS[place]({ id: 1 });
  node.fail('the disk has failed.');
  expect(node.pass(0)).toMatchObject([
    { id: 1, message: expect.stringContaining('disk') as string },
  ]);
  expectNothingLeft();
});

test.each(PLACES)('a closed connection ends the wait of %s', (place) => {
  WAITS[place]({ id: 1 });
  node.handler.onConnectionClosed(1, node.leader);
  expectNothingLeft();
});

// A watch has no timeout, a forwarded write has a longer one, and `MemberChanges` checks its own.
test.each(PLACES.filter((place) => !/watch|forwarded|members/.test(place)))(
  'its own timeout ends the wait of %s',
  (place) => {
    for (const id of [3, 1, 2]) WAITS[place]({ id, timeoutMs: id * 1_000 });
    expect(node.pass(800)).toEqual([]);
    for (const id of [1, 2, 3]) expect(node.pass(1_000)).toMatchObject([{ id, more: false }]);
    expectNothingLeft();
  },
);

test.each<Wait>(['a long range for credit', 'a watch for credit'])(
  'a grant or a cancellation ends the wait of %s, and of no other',
  (place) => {
    for (const id of [1, 2]) WAITS[place]({ id });
    send({ kind: RequestKind.grant, id: 2, credit: 1 });
    expect(shown(node.pass(100))).toEqual(['2 part']);
    for (const id of [1, 2]) {
      send({ kind: RequestKind.cancel, id });
      send({ kind: RequestKind.cancel, id });
      expect(shown(node.pass(100))).toEqual([`${id} cancelled`]);
    }
    expectNothingLeft();
  },
);

test.each([
  ['a long range', encodeRequest('Range', ALL)],
  ['a watch', WATCH],
])('%s does not begin if it was cancelled while it waited for the leader', (_, request) => {
  send(request, { id: 1 });
  send({ kind: RequestKind.cancel, id: 1 });
  expect(shown(node.settle())).toEqual(['1 cancelled']);
  expectNothingLeft();
});

test('a batch that has lost its reads does not delay the next one', () => {
  const { reads } = node.handler;
  for (const id of [1, 2]) {
    send(GET, { id, timeoutMs: id * 1_000 });
    reads.confirmBatch(reads.closeBatch() ?? 0, node.store.appliedIndex + 1, 0);
  }
  expect(shown(node.pass(1_500))).toEqual(['1 timeout']);
  new Driver(node.store).do(put('a', 'new'));
  expect(shown(node.pass(0))).toEqual(['2 ok']);
  expectNothingLeft();
});

test.each(['no-leader', 'leader-changed'] as const)(
  'a read fails without a leader: %s',
  (reason) => {
    const { reads } = node.handler;
    send(GET, { id: 1 });
    reads.failBatch(reads.closeBatch() ?? 0, reason, null);
    expect(shown(node.pass(0))).toEqual(['1 no-leader']);
    expectNothingLeft();
  },
);

test('waiting writes continue in order, before newer ones', () => {
  for (const id of [1, 2]) WAITS['a write for the disk']({ id });
  expect([node.pass(500), node.settle()]).toEqual([[], []]);
  node.assume({ isDiskBehind: false });
  send(PUT, { id: 3 });
  expect(shown([...node.pass(0), ...node.settle()])).toEqual(['1 ok', '2 ok', '3 ok']);
  expect(node.parts.proposals.bytes).toBe(0);
});

test.each([RequestKind.read, RequestKind.leaderRead, RequestKind.watch])(
  'a put in a request of kind %i is refused at once',
  (kind) => {
    send(PUT, { kind, id: 1 });
    expect(shown(node.pass(0))).toEqual(['1 invalid']);
    expectNothingLeft();
  },
);

test.each([
  ['a write', { ...PUT, sequence: 1 }],
  ['a keep-alive', { kind: RequestKind.keepAlive }],
])('%s gives its session a new lifetime', (_, request) => {
  const { sessions } = node.parts.duties;
  const session = node.open();
  sessions.poll(node.store, 0);
  node.pass(30_000);
  send(request, { session });
  node.settle();
  expect(sessions.poll(node.store, 89_000)).toEqual([]);
  expect(sessions.poll(node.store, 91_000)).toMatchObject([{ kind: 'expire-session', session }]);
});
