/**
 * The handler of Maintenance.Snapshot, which `etcdctl snapshot save` calls. One node sends its state in the format of
 * etcd's database. The proxy streams it to the client, and appends its SHA-256, as etcd does.
 */
import { createHash } from 'node:crypto';
import { Status } from '../../../../core/api/errors.js';
import { METHODS } from '../../../../core/api/methods.js';
import { ETCD_CLUSTER_VERSION } from '../../../../core/api/version.js';
import { SNAPSHOT_MS_MAX } from '../../../../core/session/frames.js';
import { decodeViews, encode } from '../../../../core/protobuf/index.js';
import { SnapshotResponse } from '../../../../proto/generated/messages.js';
import { RelevoError } from '../../../client/index.js';
import { statusError } from '../../api/errors.js';
import type { Responses, ServerStreamHandler } from '../../api/handler.js';
import { hasRestarted, createEnvelope, type Upstream } from '../../api/upstream.js';

/** The memory for the parts that are on their way to the client: up to 24 of about 256 KiB. */
const STREAM_BYTES = 8 * 1024 * 1024;

/**
 * Without a leader, any node sends its state, as in etcd. An operator needs a snapshot most when the majority is lost.
 */
export function createSnapshotHandler(upstream: Upstream): ServerStreamHandler {
  return async (request, clientCall, responses) => {
    const call = {
      ...clientCall,
      deadline: Math.min(clientCall.deadline, Date.now() + SNAPSHOT_MS_MAX),
    };
    const download = new Download(responses);
    const read = async (route: 'read' | 'staleRead'): Promise<void> => {
      const envelope = createEnvelope(METHODS.Snapshot, route, request);
      await upstream.unread.stream(call, STREAM_BYTES, async () => {
        const last = await upstream.readInParts(envelope, call, (...part) => download.add(...part));
        await download.add(last.payload, hasRestarted(last));
      });
    };
    await read('read').catch((error: unknown) => {
      if (error instanceof RelevoError && error.code === 'no-leader') return read('staleRead');
      throw error;
    });
    download.end();
  };
}

/** Writes the parts of one snapshot to the client, and computes their checksum. */
class Download {
  readonly #responses: Responses;
  readonly #hash = createHash('sha256');
  #hasBegun = false;

  constructor(responses: Responses) {
    this.#responses = responses;
  }

  /**
   * Writes a part, and resolves when the client can take more. `isFirst` means that a node starts from the beginning.
   * That is an error if the client already has a part from another node.
   */
  add(part: Uint8Array, isFirst: boolean): Promise<void> {
    if (isFirst && this.#hasBegun) {
      const text = 'the node that sent this snapshot was lost; take another one';
      throw statusError(Status.unavailable, text, 'not-done');
    }
    const { blob, remainingBytes } = decodeViews(SnapshotResponse, part);
    if (blob.length > 0) {
      this.#hasBegun = true;
      this.#hash.update(blob);
      this.#write(blob, remainingBytes);
    }
    return this.#responses.drained();
  }

  end(): void {
    this.#write(this.#hash.digest(), 0);
  }

  #write(blob: Uint8Array, remainingBytes: number): void {
    const response = { blob, remainingBytes, version: `${ETCD_CLUSTER_VERSION}.0` };
    this.#responses.write(encode(SnapshotResponse, response));
  }
}
