/**
 * Encodes and decodes the messages of an envelope stream: one gRPC call that carries batches of requests and replies.
 * The generated code for envelope.proto does most of the work. This file adds deduplication:
 * if consecutive items of a batch have the same caller or payload, that value is sent only once.
 * `greeting` and `welcome` are the two handshake messages.
 */
import { MalformedMessage } from '#core/protobuf/index.js';
import {
  isSameCaller,
  NO_BYTES,
  type Caller,
  type NodeState,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import * as proto from '#proto/generated/relevo/v1/envelope.js';
import { LongMessage, type EncodedMessage } from '../transport/encoded-message.js';
import { decodeGreeting, decodeItems, encodeBatches } from '../transport/batches.js';
import { encode, encodedBytes, Reader, Writer } from '../transport/generated-codecs.js';
import { sendable } from './sendable.js';

/** The content of one message from a client or proxy. */
export interface RequestsMessage {
  greeting: proto.Greeting | null;
  requests: Request[];
}

/** The content of one message from a proxy or node. */
export interface RepliesMessage {
  welcome: proto.Welcome | null;
  replies: Reply[];
  state: NodeState | null;
}

/** A greeting must be short, because its connection keeps it in memory. */
const GREETING_BYTES_MAX = 4_096;
/** From this size on, sending a payload in its own message is cheaper than copying it into a batch. */
const LONG_PAYLOAD_BYTES = 32 * 1024;

export const encodeGreeting = (greeting: proto.Greeting): Buffer =>
  encode(proto.EnvelopeRequests, { greeting, requests: [] });

export const encodeWelcome = (welcome: proto.Welcome): Buffer =>
  encode(proto.EnvelopeReplies, { welcome, replies: [] });

export const encodeState = (state: NodeState): Buffer =>
  encode(proto.EnvelopeReplies, { state, replies: [] });

/** The encoded size of a request, without its tag and length. */
export const requestBytes = (request: Request): number =>
  encodedBytes<Request>(proto.Request, request);

export function encodeRequests(requests: readonly Request[], emit: (batch: Buffer) => void): void {
  encodeBatches<Request>(proto.Request, requests, emit, omitSameCaller);
}

/** `sendable` replaces a reply that cannot be sent with an error reply. */
export function encodeReplies(replies: readonly Reply[], emit: (batch: Buffer) => void): void {
  encodeBatches(proto.Reply, replies.map(sendable), emit);
}

/**
 * Like `encodeReplies`, but sends a repeated payload only once, and a long payload without a copy.
 * The receiver must opt in.
 */
export function encodeSharedReplies(
  originalReplies: readonly Reply[],
  emit: (batch: EncodedMessage) => void,
): void {
  const replies = originalReplies.map(sendable);
  let nextToEmit = 0;
  const emitUpTo = (end: number): void =>
    encodeBatches(proto.Reply, replies.slice(nextToEmit, end), emit, omitSameData);
  replies.forEach((reply, index) => {
    const { payload } = reply;
    if (payload.length < LONG_PAYLOAD_BYTES) return;
    // A payload that a neighbour shares stays in the batch, where it can be deduplicated.
    if (payload === replies[index - 1]?.payload || payload === replies[index + 1]?.payload) return;
    emitUpTo(index);
    // The payload is the last field of a Reply, so the payload can follow the other bytes unchanged.
    const writer = new Writer().write<{ replies: Reply[] }>(proto.EnvelopeReplies, {
      replies: [reply],
    });
    emit(new LongMessage([writer.finish(writer.length - payload.length), payload]));
    nextToEmit = index + 1;
  });
  emitUpTo(replies.length);
}

function omitSameCaller(request: Request, previous: Request): Request {
  const isSame = request.caller !== undefined && isSameCaller(request.caller, previous.caller);
  return isSame ? { ...request, caller: undefined, sameCaller: true } : request;
}

/** Deduplicates a streamed reply, such as one event for many watches. `position` says where the stream would resume. */
function omitSameData(reply: proto.Reply, previous: proto.Reply): proto.Reply {
  const isSame =
    reply.more && reply.payload === previous.payload && reply.position === previous.position;
  return isSame ? { ...reply, payload: NO_BYTES, position: NO_BYTES, sameData: true } : reply;
}

/** Decodes EnvelopeRequests. Payloads are views of `message`. Throws MalformedMessage. */
export function decodeRequests(message: Buffer, framesMax?: number): RequestsMessage {
  const { greeting, items } = decodeItems(proto.Request, message, framesMax);
  let previous: Request | undefined;
  return {
    greeting: greeting && decodeGreeting(proto.Greeting, greeting, GREETING_BYTES_MAX),
    requests: items.map((item) => (previous = restoreRequest(item, previous))),
  };
}

/** Decodes EnvelopeReplies. Payloads are views of `message`. Throws MalformedMessage. */
export function decodeReplies(message: Buffer): RepliesMessage {
  const { greeting, items, state } = decodeItems(proto.Reply, message);
  let previous: Reply | undefined;
  return {
    // `decodeItems` calls the handshake field `greeting` in both directions.
    welcome: greeting && new Reader(greeting).read(proto.Welcome),
    replies: items.map((item) => (previous = restoreReply(item, previous))),
    state: state && new Reader(state).read(proto.NodeState),
  };
}

/**
 * Changes a decoded request so that it no longer depends on the `previous` request of its batch. Returns the changed
 * request.
 */
export function restoreRequest(request: proto.Request, previous?: Request): Request {
  const { caller, sameCaller } = request;
  request.caller = sameCaller === true ? previous?.caller : caller && omitEmptyFields(caller);
  // If the flag stayed, a forwarded request would get the caller of its new neighbour, who may be another user.
  request.sameCaller = undefined;
  if (request.position?.length === 0) request.position = undefined;
  return request;
}

function omitEmptyFields({ token, address, certificate }: proto.Caller): Caller | undefined {
  if (!token && !address && !certificate) return undefined;
  return {
    token: token || undefined,
    address: address || undefined,
    certificate: certificate || undefined,
  };
}

/** Like `restoreRequest`, for a reply. Throws MalformedMessage. */
export function restoreReply(reply: proto.Reply, previous?: Reply): Reply {
  if (reply.sameData === true) {
    if (previous === undefined)
      throw new MalformedMessage('its first reply refers to an earlier one');
    reply.payload = previous.payload;
    reply.position = previous.position;
  }
  reply.sameData = undefined;
  return reply;
}
