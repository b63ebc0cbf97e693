/** Where each method of etcd's API goes, and whether it may be sent again. */
import { status } from '@grpc/grpc-js';
import { RequestKind } from '../../../core/call/frames.js';
import { RangeRequest } from '../../../proto/generated/etcd/rpc.js';
import { TxnRequest } from '../../../proto/generated/etcd/passing.js';
import { ONCE } from '../../client/index.js';
import { EtcdError } from '../etcd/errors.js';
import type { UnaryRequest } from '../unary-calls.js';
import { cutRecords } from './records.js';

/** To the leader, and again if it gives no answer. */
const REPEATED = { kind: RequestKind.lease, requestId: null };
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

/** The message that etcd gets, and its way there. Throws an EtcdError if the client may not send it, or if it is malformed. */
export function readRequest(
  method: string,
  given: Uint8Array,
): { readonly message: Uint8Array; readonly way: Routing } {
  try {
    const message = cutRecords(method, given);
    return { message, way: routingOf(method, message) };
  } catch (error) {
    if (error instanceof EtcdError) throw error;
    const text =
      'the request is not a valid message for this method, or has a number above 2^53 - 1';
    throw new EtcdError(status.INVALID_ARGUMENT, text);
  }
}
