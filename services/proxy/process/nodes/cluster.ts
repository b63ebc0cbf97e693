/**
 * Sends the requests of the API to Relevo's nodes, through the router. The nodes check and answer the requests. This
 * class completes the header of each response, and joins the parts of a large response, without decoding the key-value
 * pairs.
 */
import { METHODS, type Method, type Route } from '#core/api/methods.js';
import { mayOmitPairs } from '#core/api/omitted-pairs.js';
import type { Purpose } from '#core/api/purposes.js';
import { NO_BYTES, type Reply } from '#core/envelope/frames.js';
import { alarmName } from '#core/kv/index.js';
import { decode, encode } from '#core/protobuf/index.js';
import {
  AlarmResponse,
  CheckRightsRequest,
  CompactionResponse as OnlyHeader,
  DescribeClusterResponse,
  DescribeMembersResponse,
  RangeRequest,
  ResponseHeader,
} from '#proto/generated/messages.js';
import { FRAME_BYTES_MAX } from '#runtime/rpc/http2/frames.js';
import {
  detached,
  joined,
  LongMessage,
  type EncodedMessage,
} from '#runtime/rpc/transport/encoded-message.js';
import { RelevoError } from '#library/index.js';
import { AdjustedError, apiError } from '../api/errors.js';
import type { ApiCall, Cluster } from '../api/handler.js';
import { extractPairs } from '../api/range-stream.js';
import {
  isWholeResponse,
  createEnvelope,
  findRoute,
  type PartReader,
  type Upstream,
} from '../api/upstream.js';
import type { ClusterFacts } from './cluster-facts.js';
import { LargeResponses } from './large-responses.js';

/** The protobuf tag of a response's header: field 1, length-delimited. */
const HEADER_TAG = 0x0a;
/** The header's content follows one byte for the tag and one for the length. */
const HEADER_START = 2;
const ONE_BYTE_LENGTH_MAX = 0x7f;

/** A `best-effort` read is linearizable while the cluster has a leader. Otherwise any node answers the read. */
type Freshness = 'linearizable' | 'best-effort';
/** How long a best-effort read waits for a majority. */
const BEST_EFFORT_TIMEOUT_MS = 1_000;

export class NodeCluster implements Cluster {
  readonly hasExtensions = true;
  readonly facts: ClusterFacts;
  readonly watch: Cluster['watch'];
  readonly #upstream: Upstream;
  readonly #largeResponses: LargeResponses;

  constructor(upstream: Upstream, facts: ClusterFacts) {
    this.facts = facts;
    this.watch = (...watch) => upstream.watch(facts.revision, ...watch);
    this.#upstream = upstream;
    this.#largeResponses = new LargeResponses(upstream, this.#toResponse);
  }

  get revision(): number {
    return this.facts.revision;
  }

  get highestRevisionEver(): number {
    return this.facts.identity.revisions.highestEver;
  }

  header(revision: number): ResponseHeader {
    return this.facts.ownHeader(revision);
  }

  send(method: Method, request: Uint8Array, call: ApiCall): Promise<Uint8Array> {
    return this.answer(method, request, call).then(joined);
  }

  answer(method: Method, request: Uint8Array, call: ApiCall): Promise<EncodedMessage> {
    const { name } = method;
    if (name === 'Range' || name === 'HeldRange') return this.#readRange(method, request, call);
    if (name === 'LeaseTimeToLive') return this.#largeResponses.timeToLive(request, call);
    const route = findRoute(method, request);
    const envelope = createEnvelope(method, route, request);
    if (name === 'Txn' && route !== 'write') return this.#largeResponses.read(envelope, call);
    const response = mayOmitPairs(name)
      ? this.#largeResponses.write(name, envelope, call)
      : this.#upstream.send(envelope, call).then(this.#toResponse);
    return call.requestId === null ? response : response.catch(rethrowExpiry);
  }

  /**
   * Reads a range of any size. `onPart` gets RangeResponses that have only pairs. Resolves with the last part, which is
   * a complete response. If that part comes from a restart, `onPart` gets an empty part with `isFirst`, so that
   * `onPart` discards earlier parts.
   */
  async readInParts(request: Uint8Array, call: ApiCall, onPart: PartReader): Promise<Uint8Array> {
    const envelope = createEnvelope(METHODS.Range, findRoute(METHODS.Range, request), request);
    const last = await this.#upstream.readInParts(envelope, call, (part, isFirst) =>
      onPart(extractPairs(part), isFirst),
    );
    if (isWholeResponse(last)) await onPart(NO_BYTES, true);
    return this.#toResponse(last);
  }

  /**
   * Rejects unless the caller has the right for this purpose. Any node may answer if authentication is disabled or the
   * cluster has no healthy leader, so that the cluster's status can be read in an outage.
   */
  async checkRights(purpose: Purpose, call: ApiCall): Promise<void> {
    const { leader } = this.facts;
    const mayBeStale = leader === null || leader.authEnabled === false || leader.problem !== '';
    const request = encode(CheckRightsRequest, { purpose });
    const route = mayBeStale ? 'staleRead' : 'read';
    const envelope = createEnvelope(METHODS.CheckRights, route, request);
    await this.#upstream.send(envelope, call);
  }

  /** Reads the members, the alarms and the sizes. If authentication is enabled, the caller needs a login. */
  async describe(freshness: Freshness, call: ApiCall): Promise<DescribeClusterResponse> {
    const read = async (route: Route, readCall: ApiCall) =>
      decode(DescribeClusterResponse, await this.#query(METHODS.DescribeCluster, route, readCall));
    if (freshness === 'linearizable') return read('read', call);
    const hasHealthyLeader = this.facts.leader?.problem === '';
    if (!hasHealthyLeader) return read('staleRead', call);
    // The majority may be lost although the leader does not know it yet.
    const deadline = Math.min(call.deadline, Date.now() + BEST_EFFORT_TIMEOUT_MS);
    return read('read', { ...call, deadline }).catch((error: unknown) => {
      if (error instanceof RelevoError && error.outcome === 'refused') throw error;
      return read('staleRead', call);
    });
  }

  /** Reads the committed members, linearizably. The caller needs no login. */
  async listMembers(call: ApiCall): Promise<DescribeMembersResponse> {
    const response = await this.#query(METHODS.DescribeMembers, 'read', call);
    return decode(DescribeMembersResponse, response);
  }

  async alarms(isLinearizable: boolean, call: ApiCall): Promise<string[]> {
    const route = isLinearizable ? 'read' : 'staleRead';
    const response = await this.#query(METHODS.ListAlarms, route, call);
    return decode(AlarmResponse, response).alarms.map(({ alarm }) => alarmName(alarm));
  }

  /** Calls a method whose request is empty. */
  #query(method: Method, route: Route, call: ApiCall): Promise<Uint8Array> {
    return this.#upstream
      .send(createEnvelope(method, route, NO_BYTES), call)
      .then(this.#toResponse);
  }

  #readRange(method: Method, request: Uint8Array, call: ApiCall): Promise<EncodedMessage> {
    const range = decode(RangeRequest, request);
    const envelope = createEnvelope(method, METHODS.Range.route(range), request);
    const upstream = this.#upstream;
    return upstream.unread.read(call, (reserve) => {
      // A read of a single key has only one part.
      if (range.rangeEnd === '') return upstream.send(envelope, call).then(this.#assembleResponse);
      const collected = upstream.collect(envelope, call, reserve);
      return collected.then(([parts, last]) => this.#assembleResponse(last, parts));
    });
  }

  readonly #toResponse = (last: Reply): Uint8Array => joined(this.#assembleResponse(last));

  /**
   * Puts a complete header before the parts of a response. In protobuf, concatenated messages merge: their pairs are
   * joined, and the last `count` wins.
   */
  readonly #assembleResponse = (
    last: Reply,
    parts: readonly Uint8Array[] = NO_PARTS,
  ): EncodedMessage => {
    const { payload, servedBy } = last;
    const headerEnd = findHeaderEnd(payload);
    const { revision } = decode(ResponseHeader, payload.subarray(HEADER_START, headerEnd));
    const header = encode(OnlyHeader, { header: this.facts.header(servedBy, revision) });
    if (headerEnd === payload.length && parts.length === 0) return header;
    const earlierBodies = parts.map((part) => part.subarray(findHeaderEnd(part)));
    const lastBody = payload.subarray(headerEnd);
    const fitsOneFrame = parts.length === 0 && lastBody.length < FRAME_BYTES_MAX;
    if (fitsOneFrame) return Buffer.concat([header, lastBody]);
    return new LongMessage([header, ...earlierBodies, detached(lastBody)]);
  };
}

const NO_PARTS: readonly Uint8Array[] = [];

/** The header of a node is the first field and has only the revision, so its length takes one byte. */
function findHeaderEnd(response: Uint8Array): number {
  const length = response[1] ?? Infinity;
  if (response[0] === HEADER_TAG && length <= ONE_BYTE_LENGTH_MAX) return HEADER_START + length;
  const text = 'a node sent a response without a header; install the same release on all hosts';
  throw new RelevoError('malformed', 'unknown', text);
}

/**
 * Rewrites the errors about an expired login or session, for a write with a request id. These errors would otherwise
 * reach the client as timeouts, and the client would retry forever.
 */
function rethrowExpiry(error: unknown): never {
  const code = error instanceof RelevoError ? error.code : '';
  if (code === 'login-expired' || code === 'not-authenticated') {
    // etcd's error makes the client log in again and retry. An earlier attempt may have been applied.
    throw new AdjustedError(apiError(code), { outcome: 'unknown' });
  }
  if (code !== 'session-expired') throw error;
  const text =
    'the session of this request id has ended, so this request was refused; it is not known whether an earlier one with the ' +
    'same id was carried out';
  throw apiError('session-expired', text);
}
