/**
 * Completes the responses that are too large for one reply of a node. `NodeCluster` uses this class for puts, deletes,
 * transactions and the keys of a lease.
 *
 * A node may leave the key-value pairs out of a response, and then sets `pairsOmitted`.
 * etcd's clients expect the pairs. So the proxy reads the pairs from the history, within its memory for
 * large responses (docs/decisions.md#large-responses).
 */
import { Status } from '#core/api/errors.js';
import { METHODS } from '#core/api/methods.js';
import { withoutPairs, type PairsMethod } from '#core/api/omitted-pairs.js';
import { decodeViews, encode, totalLength } from '#core/protobuf/index.js';
import type { Reply } from '#core/envelope/frames.js';
import { LeaseTimeToLiveRequest, LeaseTimeToLiveResponse } from '#proto/generated/messages.js';
import {
  completeResponse,
  hasCode,
  keysOfLease,
  RelevoError,
  type EncodedRequest,
  type Read,
} from '#library/index.js';
import { statusError } from '../api/errors.js';
import type { ApiCall } from '../api/handler.js';
import type { ReserveMemory } from '../api/unread-responses.js';
import { createEnvelope, type Upstream } from '../api/upstream.js';
import { SMALL_BYTES_MAX } from '../../api/index.js';
import {
  detached,
  LongMessage,
  type EncodedMessage,
} from '#runtime/rpc/transport/encoded-message.js';

const PAIRS_UNAVAILABLE =
  'the write was carried out, but the pairs that it read are not in the answer: they were compacted, or could not be read';

/** The keys of a lease are decoded and encoded again, which takes about this multiple of their size. */
const LEASE_KEYS_FACTOR = 4;

/** Gives a node's response its complete header. */
type AddHeader = (done: Reply) => Uint8Array;

export class LargeResponses {
  readonly #upstream: Upstream;
  readonly #addHeader: AddHeader;

  constructor(upstream: Upstream, addHeader: AddHeader) {
    this.#upstream = upstream;
    this.#addHeader = addHeader;
  }

  /** Sends a put, a delete, or a writing transaction. The reads of the pairs may be repeated, but never the write. */
  write(name: PairsMethod, request: EncodedRequest, call: ApiCall): Promise<EncodedMessage> {
    return this.#upstream
      .send(request, call)
      .then((done) =>
        done.pairsOmitted === true || done.payload.length > SMALL_BYTES_MAX
          ? this.#completeWrite(name, request, done, call)
          : this.#addHeader(done),
      );
  }

  /** Sends a transaction that only reads. */
  read(request: EncodedRequest, call: ApiCall): Promise<EncodedMessage> {
    return this.#upstream.unread.read(call, async (reserve) => {
      // If its revision is compacted before all pairs are read, the transaction starts again.
      for (;;) {
        const done = await this.#upstream.send(request, call);
        const response = await this.#fillInPairs('Txn', request, done, call, reserve);
        if (response !== null) return response;
      }
    });
  }

  /** Sends LeaseTimeToLive. If the lease has too many keys for one reply, the keys are read separately. */
  timeToLive(request: Uint8Array, call: ApiCall): Promise<Uint8Array> {
    const send = (message: Uint8Array): Promise<Uint8Array> => {
      const envelope = createEnvelope(METHODS.LeaseTimeToLive, 'leaderRead', message);
      return this.#upstream.send(envelope, call).then(this.#addHeader);
    };
    return this.#upstream.unread.read(call, async (reserve) => {
      try {
        return await send(request);
      } catch (error) {
        if (!hasCode(error, 'response-too-large')) throw error;
      }
      const { ID } = decodeViews(LeaseTimeToLiveRequest, request);
      const read = this.#createReader(call, (bytes) => reserve(LEASE_KEYS_FACTOR * bytes, false));
      const keys = await keysOfLease(ID, read);
      const withoutKeys = await send(encode(LeaseTimeToLiveRequest, { ID }));
      const lease = decodeViews(LeaseTimeToLiveResponse, withoutKeys);
      // A negative TTL means that the lease no longer exists.
      return encode(LeaseTimeToLiveResponse, { ...lease, keys: lease.TTL < 0 ? [] : keys });
    });
  }

  /**
   * Completes the response of a write. If the response must wait for memory, its pairs are dropped, and read again
   * later.
   */
  #completeWrite(
    name: PairsMethod,
    request: EncodedRequest,
    writeReply: Reply,
    call: ApiCall,
  ): Promise<EncodedMessage> {
    const stripped = {
      ...writeReply,
      payload: withoutPairs(name, writeReply.payload),
      pairsOmitted: true,
    };
    // The first attempt empties this list, so that the pairs are not kept in memory during a wait.
    const replyWithPairs = writeReply.pairsOmitted === true ? [] : [writeReply];
    const attempt = async (reserve: ReserveMemory): Promise<EncodedMessage> => {
      const done = replyWithPairs.pop() ?? stripped;
      const response = await this.#fillInPairs(name, request, done, call, reserve);
      return response ?? Promise.reject(pairsUnavailableError());
    };
    return this.#upstream.unread.read(call, attempt).catch(failAfterWrite);
  }

  /** Reads the pairs that the node has left out. Returns null if their revision is compacted. */
  async #fillInPairs(
    name: PairsMethod,
    request: EncodedRequest,
    done: Reply,
    call: ApiCall,
    reserve: ReserveMemory,
  ): Promise<EncodedMessage | null> {
    if (done.pairsOmitted !== true) return this.#addHeader(done);
    let extraBytes = 0;
    let readBytes = 0;
    const read = this.#createReader(call, (bytes) => {
      readBytes = bytes;
      reserve(readBytes + extraBytes, false);
    });
    const reserveExtra = (bytes: number): void => {
      extraBytes += bytes;
      reserve(readBytes + extraBytes, false);
    };
    const parts = await completeResponse(name, request.payload, done, read, reserveExtra);
    const [payload, ...rest] = parts ?? [];
    if (payload === undefined) return null;
    // Only the first part has the header. A part that has lost most of its pairs must not keep their memory.
    return new LongMessage([this.#addHeader({ ...done, payload }), ...rest.map(detached)]);
  }

  /**
   * Returns the function that makes the reads for one response. The function reserves memory for the total size of
   * these reads.
   */
  #createReader(call: ApiCall, reserve: ReserveMemory): Read {
    let earlierBytes = 0;
    return async (request) => {
      const reserveMore: ReserveMemory = (bytes) => reserve(earlierBytes + bytes, false);
      // The parts will be overwritten, and replies with equal payloads may share their bytes.
      const copy = (part: Uint8Array): Uint8Array => Buffer.from(part);
      const [parts, last] = await this.#upstream.collect(request, call, reserveMore, copy);
      parts.push(copy(last.payload));
      earlierBytes += totalLength(parts);
      reserve(earlierBytes, false);
      return parts;
    };
  }
}

/**
 * A response without its pairs would tell the client that the keys do not exist, so the client gets an error instead.
 */
const pairsUnavailableError = (): Error =>
  statusError(Status.unknown, PAIRS_UNAVAILABLE, 'unknown');

/** Replaces the error of a follow-up read, whose outcome "not done" would make the client repeat the applied write. */
function failAfterWrite(error: unknown): never {
  throw error instanceof RelevoError ? pairsUnavailableError() : error;
}
