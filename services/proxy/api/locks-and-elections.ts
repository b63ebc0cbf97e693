/**
 * Implements etcd's services Lock and Election with transactions, ranges and watches, so they work with both back ends.
 * These elections are among clients, and have nothing to do with Raft's.
 *
 * Each candidate puts a key below the name of the lock, and the oldest key wins. The keys are those of etcd's Go client
 * (concurrency/mutex.go, election.go), so a lock taken here also excludes clients that lock with that library.
 */
import { KEY_IN_USE, type ErrorCode } from '#core/api/errors.js';
import type { NewRequest } from '#core/api/methods.js';
import { decode, encode, type Int64 } from '#core/protobuf/index.js';
import {
  CampaignRequest,
  CampaignResponse,
  CompareTarget,
  DeleteRangeResponse,
  EventType,
  LeaderRequest,
  LeaderResponse,
  LeaseGrantResponse,
  LockRequest,
  LockResponse,
  ProclaimRequest,
  ProclaimResponse,
  SortOrder,
  SortTarget,
  RangeResponse,
  ResignRequest,
  ResignResponse,
  TxnResponse,
  UnlockRequest,
  UnlockResponse,
  WatchRequest,
  WatchResponse,
  type KeyValue,
  type LeaderKey,
  type ResponseHeader,
} from '#proto/generated/messages.js';
import { createFailure } from './machine.js';
import { send, StepFailed, type Procedure } from './procedure.js';

/** The lifetime of the lease that a candidate gets if it names no lease, as in etcd. */
const LEASE_TTL_SECONDS = 60;

type Header = ResponseHeader | undefined;

/** One generator for each method. procedure.ts runs its steps. */
export const LOCKS_AND_ELECTIONS = {
  *Lock(request: Uint8Array): Procedure {
    const { name, lease } = decode(LockRequest, request);
    yield* acquire(name, lease, '', ({ key }, header) => encode(LockResponse, { header, key }));
  },

  *Unlock(request: Uint8Array): Procedure {
    const { key } = decode(UnlockRequest, request);
    const { header } = decode(DeleteRangeResponse, yield send('DeleteRange', { key }));
    yield { type: 'respond', response: encode(UnlockResponse, { header }) };
  },

  *Campaign(request: Uint8Array): Procedure {
    const { name, lease, value } = decode(CampaignRequest, request);
    yield* acquire(name, lease, value, (leader, header) =>
      encode(CampaignResponse, { header, leader }),
    );
  },

  *Proclaim(request: Uint8Array): Procedure {
    const { leader, value } = decode(ProclaimRequest, request);
    const { key, rev, lease } = requireLeader(leader);
    const txn = {
      compare: [compareCreatedAt(key, rev)],
      success: [{ requestPut: { key, value, lease } }],
    };
    const { succeeded, header } = decode(TxnResponse, yield send('Txn', txn));
    if (!succeeded) fail('not-elected', 'election: not leader');
    yield { type: 'respond', response: encode(ProclaimResponse, { header }) };
  },

  *Resign(request: Uint8Array): Procedure {
    const { key, rev } = requireLeader(decode(ResignRequest, request).leader);
    const txn = {
      compare: [compareCreatedAt(key, rev)],
      success: [{ requestDeleteRange: { key } }],
    };
    const { header } = decode(TxnResponse, yield send('Txn', txn));
    yield { type: 'respond', response: encode(ResignResponse, { header }) };
  },

  *Leader(request: Uint8Array): Procedure {
    const { header, kvs } = yield* readOldest(decode(LeaderRequest, request).name);
    const kv = kvs[0] ?? fail('nobody-elected', 'election: no leader');
    yield { type: 'respond', response: encode(LeaderResponse, { header, kv }) };
  },

  /** Sends each leader, and each of its values. As in etcd, a leader that is soon replaced may be left out. */
  *Observe(request: Uint8Array): Procedure {
    const { name } = decode(LeaderRequest, request);
    for (let sent: KeyValue | undefined; ;) {
      const { header, kvs } = yield* readOldest(name);
      const [kv] = kvs;
      if (kv !== undefined && (kv.key !== sent?.key || kv.modRevision !== sent.modRevision)) {
        yield { type: 'respond', response: encode(LeaderResponse, { header, kv }) };
      }
      sent = yield* followLeader(name, kv, header);
    }
  },
};

/**
 * Becomes a candidate, and responds when all older candidates are gone. A `requestedLease` of 0 asks for a new lease.
 */
function* acquire(
  name: string,
  requestedLease: Int64,
  value: string,
  encodeResponse: (winner: LeaderKey, header: Header) => Uint8Array,
): Procedure {
  const lease =
    requestedLease === 0
      ? decode(LeaseGrantResponse, yield send('LeaseGrant', { TTL: LEASE_TTL_SECONDS })).ID
      : requestedLease;
  const key = `${name}/${lease.toString(16)}`;
  const { isNew, rev } = yield* putCandidate(key, lease, value);
  let response: Uint8Array;
  try {
    const header = yield* waitUntilOldest(name, key, rev);
    response = encodeResponse({ name, key, rev, lease }, header);
  } catch (error) {
    // Remove the failed candidate. Otherwise this candidate would win later, and block all other candidates.
    if (isNew) yield* withdraw(key, rev);
    throw error;
  }
  yield { type: 'respond', response };
}

/**
 * Puts the key of a candidate, and returns the revision of its creation. If the key exists with this lease, it keeps
 * its place in the queue. If it exists without this lease, it is other data, and the call fails.
 */
function* putCandidate(
  key: string,
  lease: Int64,
  value: string,
): Procedure<{ isNew: boolean; rev: number }> {
  const success = [{ requestPut: { key, value, lease } }];
  // `rev` is the expected create revision. The first attempt uses 0, which means that the key does not exist.
  for (let rev = 0; ;) {
    const isNew = rev === 0;
    const txn = { compare: [compareCreatedAt(key, rev)], success };
    // The result must arrive even if the call is cancelled, so that the key can be withdrawn.
    const { succeeded, header } = decode(TxnResponse, yield send('Txn', txn, 'detached'));
    if (succeeded) return { isNew, rev: isNew ? (header?.revision ?? 0) : rev };
    const [found] = decode(RangeResponse, yield send('Range', { key })).kvs;
    if (found !== undefined && found.lease !== lease) fail('key-in-use', KEY_IN_USE);
    rev = found?.createRevision ?? 0;
  }
}

/**
 * Waits until the key that was created at `rev` is the oldest. It reads only this key and its predecessor, because
 * thousands of candidates may wait.
 */
function* waitUntilOldest(name: string, key: string, rev: number): Procedure<Header> {
  const order = { sortOrder: SortOrder.DESCEND, maxCreateRevision: rev, limit: 2 };
  for (;;) {
    const { header, kvs } = yield* readCandidates(name, order);
    const [ownCandidate, predecessor] = kvs;
    if (ownCandidate?.key !== key) fail('candidate-expired', 'mutex: session is expired');
    if (predecessor === undefined) return header;
    yield* waitForChange({ key: predecessor.key }, header?.revision);
  }
}

/**
 * Sends each value that the leader proclaims after the header's revision, until its key is deleted or its events are
 * compacted. Without a leader, this procedure follows the next candidate. Returns the newest value that it knows.
 */
function* followLeader(
  name: string,
  knownLeader: KeyValue | undefined,
  header: Header,
): Procedure<KeyValue | undefined> {
  let leader = knownLeader;
  let revision = header?.revision;
  for (;;) {
    const keys = leader === undefined ? candidateRange(name) : { key: leader.key };
    const { events } = decode(WatchResponse, yield* waitForChange(keys, revision));
    if (events.length === 0) return leader;
    for (const { type, kv } of events) {
      if (leader !== undefined && kv?.key !== leader.key) continue;
      if (type === EventType.DELETE || kv === undefined) return leader;
      leader = kv;
      revision = kv.modRevision;
      const response = encode(LeaderResponse, { header: { ...header, revision }, kv });
      yield { type: 'respond', response };
    }
  }
}

/** Deletes a key that was put at this revision, unless another call with the same lease has put it since. */
function* withdraw(key: string, modRevision: number): Procedure {
  const compare = [{ key, target: CompareTarget.MOD, modRevision }];
  try {
    yield send('Txn', { compare, success: [{ requestDeleteRange: { key } }] }, 'detached');
  } catch {
    // The key is deleted anyway when its lease expires. The client gets the original error.
  }
}

function* readCandidates(name: string, order: NewRequest<'Range'>): Procedure<RangeResponse> {
  const range = { ...candidateRange(name), ...order, sortTarget: SortTarget.CREATE };
  return decode(RangeResponse, yield send('Range', range));
}

const readOldest = (name: string) =>
  readCandidates(name, { sortOrder: SortOrder.ASCEND, limit: 1 });

/** Waits for a change of these keys after `revision`. Returns a WatchResponse, without events after a compaction. */
function* waitForChange(
  keys: { key: string; rangeEnd?: string },
  revision = 0,
): Procedure<Uint8Array> {
  const createRequest = { ...keys, startRevision: revision + 1 };
  // The request is copied out of the encoder's buffer, because the watch may last long.
  return yield { type: 'wait', request: encode(WatchRequest, { createRequest }).slice() };
}

/** The keys of all candidates. '0' is the character after '/'. */
const candidateRange = (name: string) => ({ key: `${name}/`, rangeEnd: `${name}0` });

/** Builds a comparison for a transaction. With revision 0, it holds if the key does not exist. */
function compareCreatedAt(key: string, createRevision: number) {
  return { key, target: CompareTarget.CREATE, createRevision };
}

function requireLeader(leader: LeaderKey | undefined): LeaderKey {
  return leader ?? fail('leader-not-given', '"leader" field must be provided');
}

function fail(code: ErrorCode, message: string): never {
  throw new StepFailed(createFailure(code, message));
}
