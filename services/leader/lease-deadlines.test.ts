import { METHODS, type NewRequest, type ResponseOf } from '#core/api/methods.js';
import { encodeCommand, isQuery, parseRequest, Store } from '#core/kv/index.js';
import { decode, encode, type MessageType } from '#core/protobuf/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { LoneLeader } from '#services/node/testing/leader.js';
import { LeaderDuties } from './duties.js';
import type { LeaderConfig } from '#services/replica/leader-config.js';

const WRITE = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
const LIMITS = { requestBytesMax: 9_999, txnOperationsMax: 9 };
const CONFIG: LeaderConfig = {
  snapshot: { entriesMax: 1_000_000, bytesMax: 1_000_000_000, quietMs: 1_000_000 },
  history: { revisions: 1_000, bytesMax: 1_000_000, exemptFromCountMs: 0, exemptFromSizeMs: 0 },
  sessionTimeoutMs: 1_000,
};

/** Lease 7 has 10 seconds, and two keys. */
function leaderWithLease() {
  const store = new Store();
  const put = { kind: 'put', value: 'x', lease: 7, prevKv: false } as const;
  const operations = [
    { kind: 'grant', lease: 7, ttl: 10 } as const,
    { ...put, key: 'b' },
    { ...put, key: 'a' },
  ];
  for (const operation of operations)
    store.apply(store.appliedIndex + 1, encodeCommand({ ...WRITE, operation }));
  const duties = new LeaderDuties(CONFIG, 0);
  /** Null: the request waits. */
  function ask<Name extends 'LeaseKeepAlive' | 'RenewLeases' | 'LeaseTimeToLive' | 'ListLeases'>(
    name: Name,
    request: NewRequest<Name>,
    now: number,
  ): ResponseOf<Name> | null {
    const method = METHODS[name];
    const query = parseRequest(method, encode(method.request as MessageType, request), LIMITS);
    if (query.kind === 'refused' || !isQuery(query)) throw new Error('it is no query');
    const deadlines = duties.leaseDeadlines(now);
    const answer = store.answer(query, {
      user: undefined,
      deadlines,
      audit: () => undefined,
    });
    return (
      answer && (decode(method.response as MessageType, answer as Uint8Array) as ResponseOf<Name>)
    );
  }
  return { store, leases: duties.leases, ask };
}

test('a keep-alive restores the full TTL, and TimeToLive returns the remaining time', () => {
  const { store, leases, ask } = leaderWithLease();
  const found = { ID: 7, grantedTTL: 10, keys: ['a', 'b'] };
  expect(ask('LeaseTimeToLive', { ID: 7, keys: true }, 0)).toMatchObject({ ...found, TTL: 10 });
  leases.poll(store, 0);
  expect(ask('LeaseTimeToLive', { ID: 7, keys: true }, 4_500)).toMatchObject({ ...found, TTL: 5 });
  expect(ask('LeaseKeepAlive', { ID: 7 }, 4_500)).toMatchObject({ ID: 7, TTL: 10 });
  expect(ask('LeaseTimeToLive', { ID: 7 }, 4_500)).toMatchObject({ TTL: 10, keys: [] });
});

test('a lease that does not exist is answered as in etcd', () => {
  const { ask } = leaderWithLease();
  expect(ask('LeaseKeepAlive', { ID: 8 }, 0)).toMatchObject({ ID: 8, TTL: 0 });
  expect(ask('LeaseTimeToLive', { ID: 8 }, 0)).toMatchObject({ ID: 8, TTL: -1 });
});

test('a lease whose end is in the log is not kept alive: the response waits for what happens', () => {
  const { store, leases, ask } = leaderWithLease();
  leases.poll(store, 0);
  const [end] = leases.poll(store, 10_000);
  expect(ask('LeaseKeepAlive', { ID: 7 }, 10_001)).toBeNull();
  store.apply(store.appliedIndex + 1, encodeCommand(end ?? { kind: 'open-session' }));
  expect(ask('LeaseKeepAlive', { ID: 7 }, 10_002)).toMatchObject({ TTL: 0 });
});

test('a batch renews each of its leases, and waits if the end of one is in the log', () => {
  const { store, leases, ask } = leaderWithLease();
  const batch = { leases: [{ ID: 8 }, { ID: 7 }] };
  leases.poll(store, 0);
  expect(ask('RenewLeases', batch, 4_000)?.leases).toMatchObject([
    { ID: 8, TTL: 0 },
    { ID: 7, TTL: 10 },
  ]);
  expect(leases.poll(store, 10_000)).toEqual([]);
  expect(leases.poll(store, 14_000)).toHaveLength(1);
  expect(ask('RenewLeases', batch, 14_001)).toBeNull();
});

test('a batch of more than 500 leases is refused', () => {
  const leases = Array.from({ length: 501 }, () => ({ ID: 7 }));
  const request = encode(METHODS.RenewLeases.request, { leases });
  expect(parseRequest(METHODS.RenewLeases, request, LIMITS)).toMatchObject({ code: 'invalid' });
});

test('a long list comes in parts', () => {
  const { store, ask } = leaderWithLease();
  for (let count = 1; count < 2_500; count++) {
    store.apply(store.appliedIndex + 1, '', {
      ...WRITE,
      operation: { kind: 'grant', lease: 0, ttl: 10 },
    });
  }
  const parts = [ask('ListLeases', {}, 0)];
  while (parts.at(-1)?.more === true)
    parts.push(ask('ListLeases', { after: parts.at(-1)?.leases.at(-1) }, 0));
  expect(parts.map((part) => part?.leases.length)).toEqual([1_000, 1_000, 500]);
  expect(new Set(parts.flatMap((part) => part?.leases.map(({ lease }) => lease))).size).toBe(2_500);
});

test('a lease does not report the time of an earlier one with its id', () => {
  const { store, leases, ask } = leaderWithLease();
  leases.poll(store, 0);
  for (const operation of [
    { kind: 'revoke', lease: 7 },
    { kind: 'grant', lease: 7, ttl: 2 },
  ] as const)
    store.apply(store.appliedIndex + 1, encodeCommand({ ...WRITE, operation }));
  expect(ask('LeaseTimeToLive', { ID: 7 }, 0)).toMatchObject({ TTL: 2 });
});

test('a revoke frees the timer, but its retry leaves that of a new lease with the same id', () => {
  const leader = new LoneLeader();
  const { leases } = leader.parts.duties;
  const grant = encodeRequest('LeaseGrant', { ID: 7, TTL: 60 });
  const revoke = {
    ...encodeRequest('LeaseRevoke', { ID: 7 }),
    session: leader.open(),
    sequence: 1,
  };
  const timers = [grant, revoke, grant, revoke].map((request) => {
    leader.ask(request.kind, request);
    leases.poll(leader.store, 0);
    return leases.leftMs(7, 0);
  });
  expect(timers).toEqual([60_000, null, 60_000, 60_000]);
});

test('a lease that has expired leaves no timer behind', () => {
  const { store, leases } = leaderWithLease();
  leases.poll(store, 0);
  for (const command of leases.poll(store, 10_000))
    store.apply(store.appliedIndex + 1, encodeCommand(command));
  leases.onProposalsAccepted();
  leases.poll(store, 10_050);
  expect([store.leaseCount, leases.size]).toEqual([0, 0]);
});
