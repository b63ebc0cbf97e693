/** Forwards Admin.HashKeys to the node that it names. Clients often reach only a proxy. */
import { status, type sendUnaryData, type ServerUnaryCall } from '@grpc/grpc-js';
import type {
  HashKeysRequest,
  HashKeysResponse,
} from '../../../proto/generated/relevo/v1/admin.js';
import { adminClient, PASSED_ON, type ForwardOptions } from './admin.js';
import { OUTCOME_TRAILER, unaryError } from '../errors.js';
import { callerOf, metadataOf } from '../login.js';

/** Enough for the largest store, ms. */
const HASH_MS_MAX = 300_000;
/** The rest of the caller's time is left for the answer that the node is silent. */
const WAITING_SHARE = 0.9;
/** Each call opens a connection of its own, before the node has checked the rights of the caller. */
export const FORWARDED_MAX = 32;

/** The calls that this process is forwarding. */
let forwarded = 0;

/** `address`: of the node, as `host:port`; empty: there is no such node. The node checks the rights of the caller. */
export function passToNode(
  call: ServerUnaryCall<HashKeysRequest, HashKeysResponse>,
  { address, identity }: Pick<ForwardOptions, 'address' | 'identity'>,
  callback: sendUnaryData<HashKeysResponse>,
): void {
  if (address === '') {
    const message = `the address of node ${call.request.node} is not known here`;
    callback(unaryError({ code: 'invalid', outcome: 'refused', message }));
    return;
  }
  if (forwarded >= FORWARDED_MAX) {
    const message = 'too many comparisons of nodes are in progress; try again';
    callback(unaryError({ code: 'overloaded', outcome: 'not-done', message }));
    return;
  }
  const leftMs = Math.min(Number(call.getDeadline()) - Date.now(), HASH_MS_MAX);
  const options = { deadline: Date.now() + Math.max(1, leftMs * WAITING_SHARE) };
  const metadata = metadataOf(callerOf(call));
  metadata.set(PASSED_ON, 'yes');
  const client = adminClient(address, identity);
  const passed = client.hashKeys(call.request, metadata, options, (error, response) => {
    forwarded -= 1;
    client.close();
    if (error === null) callback(null, response);
    else if (error.metadata.get(OUTCOME_TRAILER).length > 0) callback(error);
    else {
      const isLate = error.code === status.DEADLINE_EXCEEDED;
      const message = isLate ? `${address} did not answer in time` : `${address}: ${error.details}`;
      callback(unaryError({ code: 'connection-lost', outcome: 'not-done', message }));
    }
  });
  forwarded += 1;
  call.once('cancelled', () => passed.cancel());
}
