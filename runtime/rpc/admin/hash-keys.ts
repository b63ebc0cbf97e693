/**
 * Forwards Admin.HashKeys to the node that the request names. An operator compares the data of the nodes by these
 * hashes, but can often reach only a proxy or one node.
 */
import { status, type Metadata, type sendUnaryData, type ServerUnaryCall } from '@grpc/grpc-js';
import type { HashKeysRequest, HashKeysResponse } from '#proto/generated/relevo/v1/admin.js';
import type { TlsIdentity } from '../../tls/index.js';
import { adminClient } from './admin.js';
import { OUTCOME_TRAILER, unaryError } from '../errors.js';
import { callerOf, metadataOf } from '../caller.js';

/** This timeout is long enough to hash the largest store. */
const HASH_MS_MAX = 300_000;
/**
 * The node gets this fraction of the caller's timeout. So there is time left to report that the node did not answer.
 */
const TIMEOUT_FRACTION = 0.9;
/** The limit for concurrent forwarded calls, because each call opens a connection. */
export const FORWARDED_MAX = 32;

/** A call with this metadata must not be forwarded again. */
const FORWARDED_KEY = 'relevo-passed-on';

export const wasForwarded = (metadata: Metadata): boolean => metadata.get(FORWARDED_KEY).length > 0;

/** The calls that this process is forwarding. */
let callsInFlight = 0;

/** Forwards the call to `address` (`host:port`, or empty if unknown). Check the caller's rights first. */
export function forwardHashKeys(
  call: ServerUnaryCall<HashKeysRequest, HashKeysResponse>,
  { address, identity }: { address: string; identity: TlsIdentity | null },
  callback: sendUnaryData<HashKeysResponse>,
): void {
  if (call.cancelled) return;
  if (address === '') {
    const message = `the address of node ${call.request.node} is not known here`;
    callback(unaryError({ code: 'invalid', outcome: 'refused', message }));
    return;
  }
  if (callsInFlight >= FORWARDED_MAX) {
    const message = 'too many comparisons of nodes are in progress; try again';
    callback(unaryError({ code: 'overloaded', outcome: 'not-done', message }));
    return;
  }
  const leftMs = Math.min(Number(call.getDeadline()) - Date.now(), HASH_MS_MAX);
  const options = { deadline: Date.now() + Math.max(1, leftMs * TIMEOUT_FRACTION) };
  const metadata = metadataOf(callerOf(call));
  metadata.set(FORWARDED_KEY, 'yes');
  const client = adminClient(address, identity);
  const outgoing = client.hashKeys(call.request, metadata, options, (error, response) => {
    callsInFlight -= 1;
    client.close();
    if (error === null) callback(null, response);
    // An error with this trailer comes from the node itself. Any other error comes from the transport.
    else if (error.metadata.get(OUTCOME_TRAILER).length > 0) callback(error);
    else {
      const isLate = error.code === status.DEADLINE_EXCEEDED;
      const message = isLate ? `${address} did not answer in time` : `${address}: ${error.details}`;
      callback(unaryError({ code: 'connection-lost', outcome: 'not-done', message }));
    }
  });
  callsInFlight += 1;
  call.once('cancelled', () => outgoing.cancel());
}
