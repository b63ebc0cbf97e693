/** Implements `client.describeRevisions`. It splits a long list into requests that every node accepts. */
import { DESCRIBED_REVISIONS_MAX } from '#core/api/sizes.js';
import { asOneCall, callMethod } from './call-method.js';
import type { Calls } from './calls.js';
import { hasCode } from './error.js';
import { toWireBytes } from './requests.js';
import type { CallOptions, RevisionKey, RevisionStamp, RevisionStamps } from './types.js';

const KEY_BYTES_PER_REQUEST = 64 * 1024;

interface WireRevision {
  readonly revision: number;
  readonly key: ReturnType<typeof toWireBytes>;
}

/** Returns the revisions from `start` on that fit into one request. The first revision is always included. */
function sliceBatch(wanted: readonly RevisionKey[], start: number): WireRevision[] {
  const batch: WireRevision[] = [];
  let bytes = 0;
  for (const { revision, key = '' } of wanted.slice(start, start + DESCRIBED_REVISIONS_MAX)) {
    bytes += Buffer.byteLength(key);
    if (bytes > KEY_BYTES_PER_REQUEST && batch.length > 0) break;
    batch.push({ revision, key: toWireBytes(key) });
  }
  return batch;
}

export async function readStamps(
  calls: Calls,
  wanted: readonly RevisionKey[],
  options: CallOptions,
): Promise<RevisionStamps> {
  const shared = asOneCall(calls, options);
  const stamps: RevisionStamp[] = [];
  const describe = (revisions: WireRevision[]) =>
    callMethod(calls, 'DescribeRevisions', { revisions }, shared);
  for (let start = 0; ;) {
    const revisions = sliceBatch(wanted, start);
    const { response, metadata } = await describe(revisions).catch((error: unknown) => {
      if (!hasCode(error, 'too-large')) throw error;
      // The size limit was lowered after this key was written. Without the key, the node still returns the time.
      return describe(revisions.map(({ revision }) => ({ revision, key: toWireBytes('') })));
    });
    for (const { revision, timeMs, user } of response.stamps)
      stamps.push({ revision, time: timeMs === 0 ? null : new Date(timeMs), user: user || null });
    start += revisions.length;
    if (start === wanted.length)
      return { revision: metadata.revision, oldest: Math.max(1, response.compactRevision), stamps };
  }
}
