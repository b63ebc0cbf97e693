/**
 * v3lockpb.Lock and v3electionpb.Election, built on the other methods of etcd's API. Each candidate has a key below the name, and
 * the oldest key wins. The keys are those of etcd's Go client (concurrency/mutex.go, election.go), so that both exclude each other.
 */
import type { ErrorCode } from '../../../../core/api/errors.js';
import { decode, encode, type Int64 } from '../../../../core/protobuf/index.js';
import {
  CampaignRequest,
  CampaignResponse,
  CompareTarget,
  DeleteRangeResponse,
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
  type KeyValue,
  type LeaderKey,
  type ResponseHeader,
} from '../../../../proto/generated/messages.js';
import { failureWith } from './machine.js';
import { send, StepFailed, type Procedure } from './procedure.js';

/** In seconds, as in etcd: of a lease that the client did not choose. */
const LEASE_TTL = 60;

type Header = ResponseHeader | undefined;

export const OWNERSHIP = {
  *Lock(request: Uint8Array): Procedure {
    const { name, lease } = decode(LockRequest, request);
    yield* win(name, lease, '', ({ key }, header) => encode(LockResponse, { header, key }));
  },

  *Unlock(request: Uint8Array): Procedure {
    const { key } = decode(UnlockRequest, request);
    const { header } = decode(DeleteRangeResponse, yield send('DeleteRange', { key }));
    yield { type: 'respond', response: encode(UnlockResponse, { header }) };
  },

  *Campaign(request: Uint8Array): Procedure {
    const { name, lease, value } = decode(CampaignRequest, request);
    yield* win(name, lease, value, (leader, header) =>
      encode(CampaignResponse, { header, leader }),
    );
  },

  *Proclaim(request: Uint8Array): Procedure {
    const { leader, value } = decode(ProclaimRequest, request);
    const { key, rev, lease } = given(leader);
    const txn = {
      compare: [isCreatedAt(key, rev)],
      success: [{ requestPut: { key, value, lease } }],
    };
    const { succeeded, header } = decode(TxnResponse, yield send('Txn', txn));
    if (!succeeded) fail('not-elected', 'election: not leader');
    yield { type: 'respond', response: encode(ProclaimResponse, { header }) };
  },

  *Resign(request: Uint8Array): Procedure {
    const { key, rev } = given(decode(ResignRequest, request).leader);
    const txn = { compare: [isCreatedAt(key, rev)], success: [{ requestDeleteRange: { key } }] };
    const { header } = decode(TxnResponse, yield send('Txn', txn));
    yield { type: 'respond', response: encode(ResignResponse, { header }) };
  },

  *Leader(request: Uint8Array): Procedure {
    const { header, kvs } = yield* candidates(decode(LeaderRequest, request).name, 1);
    const [kv = fail('nobody-elected', 'election: no leader')] = kvs;
    yield { type: 'respond', response: encode(LeaderResponse, { header, kv }) };
  },

  /** Sends each leader, and its newest value whenever that has changed. As in etcd, a value that is soon replaced may be left out. */
  *Observe(request: Uint8Array): Procedure {
    const { name } = decode(LeaderRequest, request);
    for (let sent: KeyValue | undefined; ;) {
      const { header, kvs } = yield* candidates(name, 1);
      const [kv] = kvs;
      if (kv !== undefined && (kv.key !== sent?.key || kv.modRevision !== sent.modRevision)) {
        yield { type: 'respond', response: encode(LeaderResponse, { header, kv }) };
      }
      sent = kv;
      yield* change(kv === undefined ? keysOf(name) : { key: kv.key }, header);
    }
  },
};

/** Becomes a candidate, and responds when all older candidates are gone. `chosen`: the lease, or 0 for a new one. */
function* win(
  name: string,
  chosen: Int64,
  value: string,
  responseOf: (winner: LeaderKey, header: Header) => Uint8Array,
): Procedure {
  const lease =
    chosen === 0
      ? decode(LeaseGrantResponse, yield send('LeaseGrant', { TTL: LEASE_TTL })).ID
      : chosen;
  const key = `${name}/${lease.toString(16)}`;
  // With the same lease, a client may win again what it already has. So both branches put the key.
  const put = [{ requestPut: { key, value, lease } }];
  const entry = { compare: [isCreatedAt(key, 0)], success: put, failure: put };
  // Steady: else nobody would know whether the key exists.
  const { succeeded: isNew, header: entered } = decode(TxnResponse, yield send('Txn', entry, true));
  let response: Uint8Array;
  try {
    const { rev, header } = yield* becomeOldest(name, key);
    response = responseOf({ name, key, rev, lease }, header);
  } catch (error) {
    // Else the candidate would win later, and block all others.
    if (isNew) yield* withdraw(key, entered?.revision ?? 0);
    throw error;
  }
  yield { type: 'respond', response };
}

/** `rev`: the revision at which the key was created. */
function* becomeOldest(name: string, key: string): Procedure<{ rev: number; header: Header }> {
  for (;;) {
    const { header, kvs } = yield* candidates(name, 0);
    const place = kvs.findIndex((each) => each.key === key);
    const own = kvs[place] ?? fail('candidate-expired', 'mutex: session is expired');
    const before = kvs[place - 1];
    if (before === undefined) return { rev: own.createRevision, header };
    yield* change({ key: before.key }, header);
  }
}

/** Deletes a key that was put at this revision, unless another call with the same lease has put it since. */
function* withdraw(key: string, modRevision: number): Procedure {
  const compare = [{ key, target: CompareTarget.MOD, modRevision }];
  try {
    yield send('Txn', { compare, success: [{ requestDeleteRange: { key } }] }, true);
  } catch {
    // The key ends with its lease. The client gets the error that came first.
  }
}

/** The oldest first. `limit`: how many; 0: all. */
function* candidates(name: string, limit: number): Procedure<RangeResponse> {
  const range = {
    ...keysOf(name),
    sortOrder: SortOrder.ASCEND,
    sortTarget: SortTarget.CREATE,
    limit,
  };
  return decode(RangeResponse, yield send('Range', range));
}

/** Waits until one of these keys has changed after the revision of this header. It may also return earlier. */
function* change(keys: { key: string; rangeEnd?: string }, header: Header): Procedure {
  const createRequest = { ...keys, startRevision: (header?.revision ?? 0) + 1 };
  // A copy, because the watch may last long.
  yield { type: 'wait', request: encode(WatchRequest, { createRequest }).slice() };
}

/** The keys of all candidates. '0' is the character after '/'. */
const keysOf = (name: string) => ({ key: `${name}/`, rangeEnd: `${name}0` });

/** Revision 0: the key does not exist. */
function isCreatedAt(key: string, createRevision: number) {
  return { key, target: CompareTarget.CREATE, createRevision };
}

function given(leader: LeaderKey | undefined): LeaderKey {
  return leader ?? fail('leader-not-given', '"leader" field must be provided');
}

function fail(code: ErrorCode, message: string): never {
  throw new StepFailed(failureWith(code, message));
}
