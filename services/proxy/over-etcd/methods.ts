/** Where each method of etcd's API goes, and whether it may be sent again. */
import { status } from '@grpc/grpc-js';
import { RequestKind } from '../../../core/call/frames.js';
import { RangeRequest } from '../../../proto/generated/etcd/rpc.js';
import { PutOptions, TxnRequest } from '../../../proto/generated/etcd/passing.js';
import { ONCE } from '../../client/index.js';
import { EtcdError } from '../etcd/errors.js';
import type { UnaryRequest } from '../unary-calls.js';
import { cutRecords, unambiguous } from './records.js';

/** To the leader, and again if it gives no answer. */
const REPEATED = { kind: RequestKind.leaderRead, requestId: null };
/** To the leader, again if it gives no answer, and carried out once (write-sessions.ts). */
const WRITE = { kind: RequestKind.write, requestId: null };
/** To the leader. If it gives no answer, the client does not know whether it was carried out. */
const SENT_ONCE = { kind: RequestKind.write, requestId: ONCE };
const READ = { kind: RequestKind.read, requestId: null };
const STALE_READ = { kind: RequestKind.staleRead, requestId: null };

export type Routing = Pick<UnaryRequest, 'kind' | 'requestId'>;

/** All other methods are `SENT_ONCE`. */
const ROUTINGS: Readonly<Record<string, Routing | ((message: Uint8Array) => Routing)>> = {
  'KV/Range': (message) => (RangeRequest.decode(message).serializable ? STALE_READ : READ),
  'KV/Put': WRITE,
  'KV/DeleteRange': WRITE,
  'KV/Txn': (message) => (isReadOnly(TxnRequest.decode(message)) ? READ : WRITE),
  'KV/Compact': WRITE,
  'Lease/LeaseGrant': WRITE,
  'Lease/LeaseRevoke': WRITE,
  'Lease/LeaseKeepAlive': REPEATED,
  'Lease/LeaseTimeToLive': REPEATED,
  'Lease/LeaseLeases': REPEATED,
  'Cluster/MemberList': REPEATED,
  'Maintenance/Status': REPEATED,
  'Maintenance/Hash': REPEATED,
  'Maintenance/HashKV': REPEATED,
  'Auth/AuthStatus': REPEATED,
  'Auth/Authenticate': REPEATED,
  'Auth/UserGet': REPEATED,
  'Auth/UserList': REPEATED,
  'Auth/RoleGet': REPEATED,
  'Auth/RoleList': REPEATED,
};

function isReadOnly({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].every(({ request }) =>
    request?.$case === 'txn' ? isReadOnly(request.value) : request?.$case === 'range',
  );
}

/** `method`: such as `KV/Put`. */
export function routingOf(method: string, message: Uint8Array): Routing {
  const way = ROUTINGS[method] ?? SENT_ONCE;
  return typeof way === 'function' ? way(message) : way;
}

/** The first releases that check all rights within transactions (CVE-2026-33343 and CVE-2026-44283). */
const CHECKS_WITHIN: readonly (readonly [minor: number, patch: number])[] = [
  [4, 44],
  [5, 30],
  [6, 11],
];

/** `version`: of etcd, such as `3.5.7`. */
export function checksRightsWithinTransactions(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(Number);
  const since = CHECKS_WITHIN.find(([of]) => of === minor)?.[1] ?? 0;
  return major > 3 || (minor >= 4 && patch >= since);
}

/** Whether an older etcd would check fewer rights for this write within the transaction that guards it (write-codec.ts). */
function escapesChecks(method: string, message: Uint8Array): boolean {
  if (method === 'KV/Put') return PutOptions.decode(message).prevKv;
  if (method !== 'KV/Txn') return false;
  const { compare, failure } = TxnRequest.decode(message);
  return compare.length + failure.length > 0;
}

/**
 * The message that etcd gets, and its way there. Throws an EtcdError if the client may not send it, or if it is malformed.
 * `isLax`: the client is logged in, and a member may not check all rights within transactions.
 */
export function readRequest(
  method: string,
  given: Uint8Array,
  isLax = false,
): { readonly message: Uint8Array; readonly way: Routing } {
  try {
    // The queue of logins must see the same name as etcd.
    const message = method === 'Auth/Authenticate' ? unambiguous(given) : cutRecords(method, given);
    const way = routingOf(method, message);
    const isUnguarded = isLax && way === WRITE && escapesChecks(method, message);
    return { message, way: isUnguarded ? SENT_ONCE : way };
  } catch (error) {
    if (error instanceof EtcdError) throw error;
    const text =
      'the request is not a valid message for this method, or has a number above 2^53 - 1';
    throw new EtcdError(status.INVALID_ARGUMENT, text);
  }
}
