/**
 * Fetches the parts of a response that a node does not send in one message: the key-value pairs of a large response,
 * and the keys of a lease. The library and the proxy use this file to give their callers a complete response.
 */
import { METHODS } from '#core/api/methods.js';
import { withPairs, type PairsMethod } from '#core/api/omitted-pairs.js';
import { RequestKind } from '#core/envelope/frames.js';
import { decodeViews, encode, type Int64 } from '#core/protobuf/index.js';
import { ListLeaseKeysRequest, ListLeaseKeysResponse } from '#proto/generated/messages.js';
import type { EncodedRequest } from './session/session-types.js';
import { hasCode } from './error.js';
import type { Done } from './results.js';

/** Sends a read. Resolves with the parts of the encoded response, which the caller may overwrite. */
export type Read = (request: EncodedRequest) => Promise<Uint8Array[]>;

/**
 * Reads the pairs that are missing in `partial`, and resolves with the parts of the response. Resolves with null if
 * the node no longer holds the pairs, or the caller may no longer see them. Rejects with the error of a read.
 * `withPairs` describes `reserve`.
 */
export async function completeResponse(
  name: PairsMethod,
  request: Uint8Array,
  partial: Pick<Done, 'payload' | 'linearizable'>,
  read: Read,
  reserve?: (bytes: number) => void,
): Promise<Uint8Array[] | null> {
  const kind = partial.linearizable ? RequestKind.read : RequestKind.staleRead;
  // This generator yields each range request that it needs, and takes the response through `next`.
  const reads = withPairs(name, request, partial.payload, !partial.linearizable, reserve);
  try {
    let next = reads.next();
    while (next.done !== true) {
      // Unlike Range, HeldRange can still read a revision for some seconds after its compaction.
      const method = METHODS.HeldRange.number;
      next = reads.next(await read({ kind, method, payload: next.value }));
    }
    return next.value;
  } catch (error) {
    if (hasCode(error, 'revision-compacted') || hasCode(error, 'permission-denied')) return null;
    throw error;
  }
}

/** Reads all keys of a lease, in order. They come in pages, so concurrent changes may or may not be included. */
export async function keysOfLease(lease: Int64, read: Read): Promise<Uint8Array[]> {
  const all: Uint8Array[] = [];
  for (let more = true; more;) {
    const payload = encode(ListLeaseKeysRequest, { lease, after: all.at(-1) });
    const request = { kind: RequestKind.leaderRead, method: METHODS.ListLeaseKeys.number, payload };
    const page = decodeViews(ListLeaseKeysResponse, Buffer.concat(await read(request)));
    all.push(...page.keys);
    more = page.more;
  }
  return all;
}
