/**
 * The handler of Maintenance.Snapshot, which `etcdctl snapshot save` calls. One node sends its state in the format of
 * etcd's database. The proxy streams that file to the client, and appends the file's SHA-256, as etcd does.
 */
import { createHash } from 'node:crypto';
import { Status } from '#core/api/errors.js';
import { METHODS } from '#core/api/methods.js';
import { ETCD_CLUSTER_VERSION } from '#core/api/version.js';
import { SNAPSHOT_TIMEOUT_MS_MAX } from '#core/envelope/timeouts.js';
import { decodeViews, encode } from '#core/protobuf/index.js';
import { SnapshotResponse } from '#proto/generated/messages.js';
import { hasCode } from '#library/index.js';
import { statusError } from '../api/errors.js';
import type { ServerStreamHandler } from '../api/handler.js';
import { isWholeResponse, createEnvelope, type Upstream } from '../api/upstream.js';

const VERSION = `${ETCD_CLUSTER_VERSION}.0`;
const NODE_LOST = 'the node that sent this snapshot was lost; take another one';

/** Without a leader, any node sends its state, as in etcd, because operators need a snapshot most in an outage. */
export function createSnapshotHandler(upstream: Upstream): ServerStreamHandler {
  return async (request, clientCall, responses) => {
    const call = {
      ...clientCall,
      deadline: Math.min(clientCall.deadline, Date.now() + SNAPSHOT_TIMEOUT_MS_MAX),
    };
    const hash = createHash('sha256');
    let hasSentData = false;
    const writePart = (part: Uint8Array, isFirst: boolean): Promise<void> => {
      // Another node starts from the beginning, but the client already has a part.
      if (isFirst && hasSentData) throw statusError(Status.unavailable, NODE_LOST, 'not-done');
      const { blob, remainingBytes } = decodeViews(SnapshotResponse, part);
      if (blob.length > 0) {
        hasSentData = true;
        hash.update(blob);
        responses.write(encode(SnapshotResponse, { blob, remainingBytes, version: VERSION }));
      }
      return responses.drained();
    };
    const read = (route: 'read' | 'staleRead'): Promise<void> =>
      upstream.unread.download(call, async () => {
        const envelope = createEnvelope(METHODS.Snapshot, route, request);
        const last = await upstream.readInParts(envelope, call, writePart);
        await writePart(last.payload, isWholeResponse(last));
      });
    await read('read').catch((error: unknown) => {
      if (hasCode(error, 'no-leader')) return read('staleRead');
      throw error;
    });
    responses.write(encode(SnapshotResponse, { blob: hash.digest(), version: VERSION }));
  };
}
