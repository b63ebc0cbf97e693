/**
 * Fetches the parts of a response that a node does not send in one message: the key-value pairs of a large response,
 * and the keys of a lease. The library and the proxy use it to give their callers a complete response.
 */
import { METHODS } from '../../../core/api/methods.js';
import { withPairs, type PairsMethod } from '../../../core/api/omitted-pairs.js';
import { RequestKind } from '../../../core/session/frames.js';
import { decodeViews, encode, type Int64 } from '../../../core/protobuf/index.js';
import { ListLeaseKeysRequest, ListLeaseKeysResponse } from '../../../proto/generated/messages.js';
import type { EncodedRequest } from '../core/session-types.js';
import { hasCode } from './error.js';
import type { Done } from './results.js';

/** Sends a read. Resolves with the whole encoded response. */
export type Read = (request: EncodedRequest) => Promise<Uint8Array>;

/**
 * Completes an outline, which is a response without its pairs. Resolves with the encoded response, or with null if the
 * pairs were compacted more than some seconds ago or the caller may no longer see them. Rejects with the error of a
 * read.
 */
export async function completeResponse(
  name: PairsMethod,
  request: Uint8Array,
  outline: Pick<Done, 'payload' | 'linearizable'>,
  read: Read,
): Promise<Uint8Array | null> {
  const kind = outline.linearizable ? RequestKind.read : RequestKind.staleRead;
  const reads = withPairs(name, request, outline.payload, !outline.linearizable);
  try {
    let next = reads.next();
    while (next.done !== true) {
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
    const page = decodeViews(ListLeaseKeysResponse, await read(request));
    all.push(...page.keys);
    more = page.more;
  }
  return all;
}
