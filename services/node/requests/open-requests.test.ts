/** Attacks on the memory of a node. All callers are behind one proxy. */
import { SHARE_BYTES } from '#core/admission/fair-queue.js';
import { Driver, put } from '#core/kv/testing/driver.js';
import { divideMemory } from '#core/memory/budget.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { decode } from '#core/protobuf/index.js';
import {
  emptyRequest,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { TxnResponse } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { encodePosition, positionOfWatch } from '#services/follower/reads/positions.js';
import { clientUnitsPerEvent, type ReplicaConfig } from '#services/replica/replica-config.js';
import { LoneLeader } from '../testing/leader.js';
import { detachRequest, OpenRequests } from '#services/replica/open-requests.js';

const POOL_BYTES = 1024 * 1024;
const PROXY = 1;
const FAR = 2 ** 40;
const STRANGER = { address: '10.0.0.2' };
const GET = encodeRequest('Range', { key: 'a' });
const PUT = encodeRequest('Put', { key: 'a' });
const WATCH = encodeRequest('Watch', { createRequest: { key: 'a' } });
const LOGIN = encodeRequest('Authenticate', { name: 'nobody', password: 'guess' });
const FAR_POSITION = encodePosition(positionOfWatch({ revision: 0, sub: 0, key: '' }), {
  seenRevision: FAR,
  seenEpoch: 1,
});
const FAR_READS = [
  ['a read', { ...GET, minRevision: FAR }],
  ['a stale read', { ...GET, kind: RequestKind.staleRead, minRevision: FAR }],
  ['a watch without the leader', { ...WATCH, minRevision: 1, position: FAR_POSITION }],
] as const;
const LONG_WAITS = [
  ...FAR_READS,
  ['a watch', WATCH],
  [
    'a watch with a long key',
    encodeRequest('Watch', { createRequest: { key: 'k'.repeat(9_000) } }),
  ],
] as const;

function start() {
  const memory = new ClientMemory(POOL_BYTES);
  // Without a thread, all logins wait.
  const passwords = { parallel: 0, submit: () => undefined, newToken: () => '' };
  const leader = new LoneLeader(100, { clientMemory: memory, passwords });
  leader.ask(PUT.kind, PUT);
  const send = (request: Partial<Request> & Pick<Request, 'kind'>, count = 1): Reply[] => {
    for (let sent = 0; sent < count; sent++) leader.send(request.kind, request);
    return leader.settle();
  };
  const held = (): number =>
    memory.bytes + leader.handler.waiting + leader.handler.reads.watches.size;
  return { memory, leader, send, held };
}

const errorsOf = (replies: Reply[]): string[] => replies.flatMap(({ code }) => code || []);

describe.each(LONG_WAITS)('%s that stays', (_, request) => {
  test('takes only the share of its address, until the connection ends', () => {
    const { memory, leader, send, held } = start();
    const rejected = send({ ...request, caller: STRANGER }, 800).find(({ code }) => code !== '');
    expect(rejected).toMatchObject({ outcome: Outcome.notDone, code: 'overloaded' });
    expect(rejected?.message).toContain('MAX_MEMORY');
    expect(memory.bytes).toBeLessThan(POOL_BYTES * 0.51);
    expect(errorsOf(send({ ...request, caller: { address: '10.0.0.3' } }, 2))).toEqual([]);
    leader.handler.onConnectionClosed(PROXY, leader.leader);
    expect(held()).toBe(0);
  });

  test.each(['before', 'after'])('can be cancelled %s the leader has answered', (when) => {
    const { leader, send, held } = start();
    leader.send(request.kind, { ...request, id: 99 });
    if (when === 'after') leader.settle();
    expect(send({ kind: RequestKind.cancel, id: 99 })).toMatchObject([
      { id: 99, code: 'cancelled' },
    ]);
    expect(held()).toBe(0);
  });
});

describe.each(FAR_READS)('%s of a future revision', (_, request) => {
  test('does not wait without a permission', () => {
    const { leader, send, held } = start();
    leader.addUsers();
    leader.changeAuth({ change: 'add-user', user: 'guest' });
    expect(errorsOf(send(request))).toEqual(['not-authenticated']);
    expect(errorsOf(send({ ...request, caller: { token: 'invented' } }))).toEqual([
      'login-expired',
    ]);
    expect(errorsOf(send({ ...request, caller: { certificate: 'guest' } }))).toEqual([
      'permission-denied',
    ]);
    expect(held()).toBe(0);
  });

  test('is not refused by a node that has yet to apply its user and its grant', () => {
    const { leader } = start();
    leader.addUsers();
    leader.send(request.kind, { ...request, caller: { certificate: 'new' } });
    leader.changeAuth({ change: 'add-user', user: 'new' });
    leader.changeAuth({ change: 'grant-role', user: 'new', role: 'root' });
    expect([leader.settle(), leader.handler.waiting]).toEqual([[], 1]);
  });
});

test('rule 30: a least revision is waited for as well', () => {
  const { leader, send, held } = start();
  expect(send({ ...GET, id: 99, minRevision: leader.store.revision + 1 })).toEqual([]);
  expect(send(PUT)).toMatchObject([{ code: '' }, { id: 99, outcome: Outcome.ok }]);
  expect(held()).toBe(0);
});

test('writes count until their answer', () => {
  const { leader, held } = start();
  for (let count = 0; count < 800; count++) leader.send(PUT.kind, PUT);
  expect(errorsOf(leader.settle())).toContain('overloaded');
  expect(held()).toBe(0);
});

test('a node with 384 MiB has room for all that the fair queue lets one address begin', () => {
  const open = new OpenRequests(new ClientMemory(divideMemory(384 * 2 ** 20, 'node').clients));
  let id = 0;
  for (const { kind, method } of [PUT, GET]) {
    const sizes = [...Array<number>(SHARE_BYTES / 4_096 - 1).fill(4_096), 1.5 * 2 ** 20];
    const requests = sizes.map((bytes) => ({ method, payload: new Uint8Array(bytes) }));
    const hasRoom = (each: object) => open.add(PROXY, { ...emptyRequest(++id, kind), ...each });
    expect(requests.every(hasRoom)).toBe(true);
  }
});

test('the most complex request uses up the budget of an event', () => {
  const open = new OpenRequests(new ClientMemory(Infinity));
  const success = Array.from({ length: 10_000 }, () => ({ requestPut: { key: 'a' } }));
  open.add(PROXY, { ...emptyRequest(1, PUT.kind), ...encodeRequest('Txn', { success }) });
  expect(open.unitsOf(PROXY, 1)).toBeGreaterThan(clientUnitsPerEvent({} as ReplicaConfig));
});

test.each([WATCH, { kind: RequestKind.ping }])(
  'a repeated message with the id of an open watch is dropped (kind $kind)',
  (second) => {
    const { memory, leader, send, held } = start();
    send({ ...WATCH, id: 99 });
    const { bytes } = memory;
    expect(send({ ...second, id: 99 })).toEqual([]);
    expect(memory.bytes).toBe(bytes);
    leader.handler.onConnectionClosed(PROXY, leader.leader);
    expect(held()).toBe(0);
  },
);

test('compacted watches with one id leave no work behind', () => {
  const { leader, send, held } = start();
  send(encodeRequest('Compact', { revision: leader.store.revision }));
  send({ ...encodeRequest('Watch', { createRequest: { key: 'a', startRevision: 1 } }), id: 99 }, 3);
  expect([leader.settle(), leader.handler.deadline, held()]).toEqual([[], Infinity, 0]);
});

test.each([RequestKind.read, RequestKind.write])(
  'a transaction counts in its decoded size (kind %i)',
  (kind) => {
    const { memory, leader } = start();
    const nest = (requestTxn: object) => ({ success: [1, 2, 3].map(() => ({ requestTxn })) });
    const txn = encodeRequest('Txn', nest(nest(nest({}))));
    leader.send(kind, { ...txn, kind });
    expect(memory.bytes).toBeGreaterThan(50 * txn.payload.length);
  },
);

test('a login that waits can be cancelled', () => {
  const { leader, send, held } = start();
  leader.addUsers();
  for (const id of [98, 99]) send({ ...LOGIN, id });
  for (const id of [98, 99]) send({ kind: RequestKind.cancel, id });
  const { passwords } = leader.parts;
  passwords.tick(leader.store.auth, passwords.deadline);
  expect([errorsOf(leader.settle()), held()]).toEqual([['cancelled', 'cancelled'], 0]);
});

test('a request that waits does not keep its network buffer', () => {
  const view = new Uint8Array(POOL_BYTES).subarray(0, 3);
  const { payload, position } = detachRequest({
    ...emptyRequest(1, GET.kind),
    payload: view,
    position: view,
  });
  expect([payload.buffer.byteLength, position?.buffer.byteLength]).toEqual([3, 3]);
});

test('a read-only transaction with large compares runs in parts at one revision, and never enters the log', () => {
  const { leader, send, held } = start();
  const { store } = leader;
  const driver = new Driver(store);
  for (let key = 0; key < 1_200; key++) driver.do(put(`k${key}`, 'v'));
  const hasVersionOne = { key: 'k', rangeEnd: 'l', version: 1 };
  const txn = encodeRequest('Txn', { compare: Array.from({ length: 9 }, () => hasVersionOne) });
  expect(errorsOf(send({ ...txn, kind: RequestKind.write }))).toEqual(['invalid']);

  const { revision, workDone } = store;
  const parts = send(txn);
  expect(store.workDone - workDone).toBeLessThan(1_000);
  expect(send({ ...GET, id: 99 })[0]).toMatchObject({ id: 99, outcome: Outcome.ok });
  for (let key = 0; leader.handler.waiting > 0; key += 7) {
    driver.do(put(`k${key}`, 'second version'));
    driver.do(put(`k${key}-new`, 'v'));
    driver.compact(store.revision);
    while (store.freeCompacted(1_000));
    parts.push(...leader.settle());
  }
  const response = decode(TxnResponse, (parts.at(-1) as Reply).payload);
  expect(response).toMatchObject({ succeeded: true, header: { revision } });
  expect([leader.log.length, held()]).toEqual([1, 0]);
});

test('one node with 800 MiB has room to resume 30,000 watches of one client', () => {
  const open = new OpenRequests(new ClientMemory(divideMemory(800 * 2 ** 20, 'node').clients));
  const request = {
    ...emptyRequest(0, RequestKind.watch),
    payload: new Uint8Array(60),
    position: FAR_POSITION,
  };
  while (open.add(PROXY, request)) request.id += 1;
  expect(request.id).toBeGreaterThan(30_000);
});
