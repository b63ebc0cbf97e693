/**
 * Chooses how each kind of write is sent to etcd, so that it takes effect at most once. Each protocol is a generator
 * that yields calls and gets their results. `Exchange` runs the generator.
 *
 * Writes to keys are deduplicated with *records*: keys that show whether a write was applied (records.ts). Compactions
 * and most lease operations can be retried without records. Everything else is sent once, and has an unknown outcome if
 * its response is lost.
 */
import type { Int64 } from '#core/protobuf/index.js';
import { repeat } from './exchange.js';
import type { Records } from './records.js';
import {
  UNKNOWN,
  type EtcdCall,
  type WritePorts,
  type Protocol,
  type Reason,
  type WriteResult,
} from './types.js';

/** The proxy picks lease ids for clients at random from this range. They are safe integers in JavaScript. */
const RANDOM_LEASE_ID_MIN = 2 ** 52;
const RANDOM_LEASE_ID_COUNT = 2 ** 48 - 1;

/** `records` is null if etcd does not let this proxy create any records. */
export function chooseProtocol(
  call: EtcdCall,
  records: Records | null,
  ports: WritePorts,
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
      // With the id 0, the client lets the server choose the id.
      return ports.codec.readLeaseId(method, message) === 0
        ? grantLease(call, ports)
        : sendOnce(call);
    case 'LeaseRevoke':
      // An id that a client chose may be granted again. A second attempt would then revoke the new lease.
      return isRandomLeaseId(ports.codec.readLeaseId(method, message))
        ? sendUntilDone(call, 'lease-not-found', ports)
        : sendOnce(call);
    default:
      return sendOnce(call);
  }
}

/**
 * Wraps the write in a transaction that checks a record. If etcd refuses the wrapper, the original write is sent once.
 * The client then gets etcd's answer to its own request, even if the user may not write records or etcd is full.
 */
function* sendGuarded(call: EtcdCall, records: Records, ports: WritePorts): Protocol<WriteResult> {
  const transaction = ports.codec.transaction(call.method, call.message);
  if (transaction === null) return yield* sendOnce(call);
  if (transaction.sampleRead !== null) {
    const samples = yield { method: 'Txn', token: call.token, message: transaction.sampleRead };
    if (samples.type === 'response') transaction.useSamples(samples.message);
  }
  const verdict = yield* records.apply(transaction, call.token);
  if (verdict.type === 'not-applied') return yield* sendOnce(call);
  if (verdict.type !== 'applied') return verdict;
  return verdict.response === null ? UNKNOWN : { type: 'response', message: verdict.response };
}

function* sendOnce({ method, token, message }: EtcdCall): Protocol<WriteResult> {
  const result = yield { method, token, message, isUnguarded: true };
  return result.type === 'lost' ? { type: 'unknown', error: result.error } : result;
}

/** Retries a write whose duplicate etcd refuses. After a lost attempt, `duplicateReason` counts as success. */
function* sendUntilDone(
  call: EtcdCall,
  duplicateReason: Reason,
  { codec }: WritePorts,
): Protocol<WriteResult> {
  const { result, wasLost } = yield* repeat(call);
  if (result.type === 'response' || !wasLost) return result;
  if (result.reason !== duplicateReason) return UNKNOWN;
  // The lost response had only a header. Get another header from a cheap call: a lookup of the unused lease id 0.
  const { result: probe } = yield* readTimeToLive(0, call.token, codec);
  if (probe.type === 'refused') return UNKNOWN;
  return { type: 'response', message: codec.keepOnlyHeader(probe.message) };
}

/**
 * Grants a lease. The proxy chooses the id, so that it can look for the lease after a lost attempt. It never sends an
 * id twice, because a late attempt could bring the lease back after its revocation. A late attempt can only leave an
 * empty lease that no client knows.
 */
function* grantLease(call: EtcdCall, ports: WritePorts): Protocol<WriteResult> {
  const { method, token } = call;
  const { codec } = ports;
  for (;;) {
    const lease = RANDOM_LEASE_ID_MIN + ports.random(RANDOM_LEASE_ID_COUNT);
    const result = yield { method, token, message: codec.withLeaseId(call.message, lease) };
    if (result.type !== 'lost') return result;
    const { result: lookup } = yield* readTimeToLive(lease, token, codec);
    const message = lookup.type === 'response' ? codec.toGrantResponse(lookup.message) : null;
    if (message !== null) return { type: 'response', message };
  }
}

function readTimeToLive(lease: Int64, token: string, codec: WritePorts['codec']) {
  return repeat({ method: 'LeaseTimeToLive', token, message: codec.encodeTimeToLive(lease) });
}

function isRandomLeaseId(id: Int64): boolean {
  const offset = Number(id) - RANDOM_LEASE_ID_MIN;
  return offset >= 0 && offset < RANDOM_LEASE_ID_COUNT;
}
