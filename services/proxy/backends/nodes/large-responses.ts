/** Responses of nodes that take several requests, or that must wait for memory. */
import { Status } from '../../../../core/api/errors.js';
import { METHODS } from '../../../../core/api/methods.js';
import { withoutPairs, type PairsMethod } from '../../../../core/api/omitted-pairs.js';
import { RequestKind } from '../../../../core/session/frames.js';
import { decodeViews, encode } from '../../../../core/protobuf/index.js';
import {
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from '../../../../proto/generated/messages.js';
import {
  completeResponse,
  hasCode,
  keysOfLease,
  RelevoError,
  type Done,
  type EncodedRequest,
  type Read,
} from '../../../client/index.js';
import { statusError } from '../../api/errors.js';
import type { ApiCall } from '../../api/handler.js';
import type { NeedRoom } from '../../api/limits/unread-responses.js';
import { envelopeOf, type Upstream } from '../../api/upstream.js';
import { SMALL_BYTES_MAX } from '../../api/core/index.js';

const READ_GONE =
  'the write was carried out, but the pairs that it read are not in the answer: they were compacted, or could not be read';

/** Gives a node's response its complete header. */
type Respond = (done: Done) => Uint8Array;

export class LargeResponses {
  readonly #upstream: Upstream;
  readonly #respond: Respond;

  constructor(upstream: Upstream, respond: Respond) {
    this.#upstream = upstream;
    this.#respond = respond;
  }

  /** A put, a delete, or a transaction that writes. It is sent once, whatever happens to its response. */
  write(name: PairsMethod, request: EncodedRequest, call: ApiCall): Promise<Uint8Array> {
    const read = (done: Done): Uint8Array | Promise<Uint8Array> =>
      done.readGone || done.payload.length > SMALL_BYTES_MAX
        ? this.#written(name, request, done, call)
        : this.#respond(done);
    // A promise that is resolved with another promise takes its result.
    return this.#upstream.send(request, call, read) as Promise<Uint8Array>;
  }

  /** A transaction that only reads. */
  read(request: EncodedRequest, call: ApiCall): Promise<Uint8Array> {
    return this.#upstream.held.read(call, async (need) => {
      // If its revision is compacted before all pairs are read, it begins again.
      for (;;) {
        const done = await this.#sendRead(request, call);
        const response = await this.#completed('Txn', request, done, this.#reader(call, need));
        if (response !== null) return response;
      }
    });
  }

  timeToLive(request: Uint8Array, call: ApiCall): Promise<Uint8Array> {
    const send = (message: Uint8Array): Promise<Uint8Array> =>
      this.#upstream.send(
        envelopeOf(METHODS.LeaseTimeToLive, 'leaderRead', message),
        call,
        this.#respond,
      );
    return this.#upstream.held.read(call, async (need) => {
      try {
        return await send(request);
      } catch (error) {
        if (!hasCode(error, 'response-too-large')) throw error;
      }
      const { ID } = decodeViews(LeaseTimeToLiveRequest, request);
      const keys = await keysOfLease(ID, this.#reader(call, need));
      const lease = decodeViews(
        LeaseTimeToLiveResponse,
        await send(encode(LeaseTimeToLiveRequest, { ID })),
      );
      return encode(LeaseTimeToLiveResponse, { ...lease, keys: lease.TTL < 0 ? [] : keys });
    });
  }

  /** A node evaluates compares of very many keys only for a write, which may take several steps. */
  #sendRead(request: EncodedRequest, call: ApiCall): Promise<Done> {
    return this.#upstream.send(request, call, asItIs).catch((error: unknown) => {
      if (!hasCode(error, 'response-too-large')) throw error;
      const write = { ...request, kind: RequestKind.write };
      return this.#upstream.send(write, { ...call, requestId: null }, asItIs);
    });
  }

  /** If the response must wait for memory, it drops its pairs, and reads them again later. */
  #written(
    name: PairsMethod,
    request: EncodedRequest,
    first: Done,
    call: ApiCall,
  ): Promise<Uint8Array> {
    const outline = { ...first, payload: withoutPairs(name, first.payload), readGone: true };
    const unused = first.readGone ? [] : [first];
    const attempt = async (need: NeedRoom): Promise<Uint8Array> => {
      const done = unused.pop() ?? outline;
      const response = await this.#completed(name, request, done, this.#reader(call, need));
      return response ?? Promise.reject(readGone());
    };
    return this.#upstream.held.read(call, attempt).catch(failAfterWrite);
  }

  async #completed(
    name: PairsMethod,
    request: EncodedRequest,
    done: Done,
    read: Read,
  ): Promise<Uint8Array | null> {
    if (!done.readGone) return this.#respond(done);
    const payload = await completeResponse(name, request.payload, done, read);
    return payload && this.#respond({ ...done, payload });
  }

  /** For the reads of one response. Their sizes add up. */
  #reader(call: ApiCall, need: NeedRoom): Read {
    let earlierBytes = 0;
    return async (request) => {
      const needMore: NeedRoom = (bytes) => need(earlierBytes + bytes, false);
      const [parts, last] = await this.#upstream.collect(request, call, needMore);
      const response = Buffer.concat([...parts, last.payload]);
      needMore(response.length, false);
      earlierBytes += response.length;
      return response;
    };
  }
}

const asItIs = (done: Done): Done => done;

/** Without the pairs, the client would conclude that a key does not exist. */
const readGone = (): Error => statusError(Status.unknown, READ_GONE, 'unknown');

/** The error of a read would say that nothing has happened, and invite a repeat. */
function failAfterWrite(error: unknown): never {
  throw error instanceof RelevoError ? readGone() : error;
}
