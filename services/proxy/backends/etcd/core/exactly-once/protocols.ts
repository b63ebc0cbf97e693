/** How each kind of write is sent, so that it takes effect at most once. */
import type { Int64 } from '../../../../../../core/protobuf/index.js';
import { repeat } from './exchange.js';
import type { Records } from './records.js';
import {
  UNKNOWN,
  type EtcdCall,
  type OncePorts,
  type Protocol,
  type Reason,
  type WriteResult,
} from './types.js';

/** The leases that proxies grant for clients have random ids from here on. They are exact in JavaScript. */
const FIRST_RANDOM_LEASE = 2 ** 52;
const RANDOM_LEASES = 2 ** 48 - 1;

/** `records`: null if etcd does not let this proxy have any. */
export function protocolFor(
  call: EtcdCall,
  records: Records | null,
  ports: OncePorts,
): Protocol<WriteResult> {
  const { method, message } = call;
  switch (method) {
    case 'Put':
    case 'DeleteRange':
    case 'Txn':
      return records === null ? sendOnce(call) : sendGuarded(call, records, ports);
    case 'Compact':
      return sendUntilDone(call, 'compacted', ports);
    case 'LeaseGrant':
      return ports.codec.leaseIn(method, message) === 0 ? grant(call, ports) : sendOnce(call);
    case 'LeaseRevoke':
      // An id that a client chose may be granted again. A second attempt would then revoke the new lease.
      return isRandomLease(ports.codec.leaseIn(method, message))
        ? sendUntilDone(call, 'lease-not-found', ports)
        : sendOnce(call);
    default:
      return sendOnce(call);
  }
}

/**
 * If etcd refuses the guarded transaction, it gets the write as the client wrote it. So clients get etcd's errors about their own
 * requests, users need no right to change records, and deletions make room in a full cluster.
 */
function* sendGuarded(call: EtcdCall, records: Records, ports: OncePorts): Protocol<WriteResult> {
  const transaction = ports.codec.transaction(call.method, call.message);
  const verdict = transaction === null ? null : yield* records.apply(transaction, call.token);
  if (verdict === null || verdict.type === 'not-applied') return yield* sendOnce(call);
  if (verdict.type !== 'applied') return verdict;
  return verdict.response === null ? UNKNOWN : { type: 'response', message: verdict.response };
}

function* sendOnce({ method, token, message }: EtcdCall): Protocol<WriteResult> {
  const result = yield { method, token, message, isUnguarded: true };
  return result.type === 'lost' ? { type: 'unknown', error: result.error } : result;
}

/** For a write that etcd itself refuses the second time, for the reason `done`. */
function* sendUntilDone(call: EtcdCall, done: Reason, { codec }: OncePorts): Protocol<WriteResult> {
  const { result, wasLost } = yield* repeat(call);
  if (result.type === 'response' || !wasLost) return result;
  if (result.reason !== done) return UNKNOWN;
  // The response is only a header, which any small call has too.
  const step: EtcdCall = {
    method: 'LeaseTimeToLive',
    token: call.token,
    message: codec.timeToLive(0),
  };
  const { result: any } = yield* repeat(step);
  if (any.type === 'refused') return UNKNOWN;
  return { type: 'response', message: codec.headerOf(any.message) };
}

/**
 * The proxy chooses the id, so that it can look for the lease after a lost attempt. It never sends an id twice: a late attempt
 * would bring the lease back after its end. A late attempt can thus only leave an empty lease, which no client knows.
 */
function* grant(call: EtcdCall, ports: OncePorts): Protocol<WriteResult> {
  const { method, token } = call;
  const { codec } = ports;
  for (;;) {
    const lease = FIRST_RANDOM_LEASE + ports.random(RANDOM_LEASES);
    const result = yield { method, token, message: codec.grantOf(call.message, lease) };
    if (result.type !== 'lost') return result;
    const step: EtcdCall = { method: 'LeaseTimeToLive', token, message: codec.timeToLive(lease) };
    const { result: found } = yield* repeat(step);
    const message = found.type === 'response' ? codec.granted(found.message) : null;
    if (message !== null) return { type: 'response', message };
  }
}

function isRandomLease(id: Int64): boolean {
  const place = Number(id) - FIRST_RANDOM_LEASE;
  return place >= 0 && place < RANDOM_LEASES;
}
