/**
 * Encodes and decodes SessionRequests and SessionReplies (session.proto) by hand. The generated codec takes about four
 * times as long for an operation, because it allocates a chunk for every nested length and converts each 64-bit
 * number through a string. Greeting, Welcome and NodeState are rare, and use the generated codec.
 */
import { Greeting, NodeState, Welcome } from '../../../proto/generated/relevo/v1/session.js';
import {
  ENUM_MAX,
  fieldBytes,
  MalformedMessage,
  numberBytes,
  asUint8Array,
  UINT32_MAX,
  varintBytes,
  WireReader,
  writeData,
  writeNumber,
  writeText,
  writeVarint,
} from '../transport/wire.js';
import {
  emptyReply,
  emptyRequest,
  isSameCaller,
  NO_BYTES,
  type Caller,
  type NodeState as State,
  type Reply,
  type Request,
} from '../../../core/session/frames.js';
import { BATCH_ITEMS_MAX, encodeBatches, ITEM_TAG } from '../transport/batches.js';
import { LongMessage, type EncodedMessage } from '../server/long-message.js';
import { sendable } from './sendable.js';

/** The content of one message from a client or proxy. */
export interface RequestsMessage {
  greeting: Greeting | null;
  requests: Request[];
}

/** The content of one message from a proxy or node. */
export interface RepliesMessage {
  welcome: Welcome | null;
  replies: Reply[];
  state: State | null;
}

/** The generated codec, typed for our frames, in which roles are plain numbers. */
const STATE_CODEC: { encode(state: State): { finish(): Uint8Array } } = NodeState;

/** A connection keeps the name in its greeting. */
const GREETING_BYTES_MAX = 4_096;

export type Emit = (message: Buffer) => void;

export function encodeGreeting(greeting: Greeting): Buffer {
  return rareField(0x0a, Greeting.encode(greeting).finish());
}

export function encodeWelcome(welcome: Welcome): Buffer {
  return rareField(0x0a, Welcome.encode(welcome).finish());
}

export function encodeState(state: State): Buffer {
  return rareField(0x1a, STATE_CODEC.encode(state).finish());
}

/** Emits the requests in order, in messages of at most about BATCH_BYTES_MAX (a larger one goes alone). */
export function encodeRequests(requests: readonly Request[], emit: Emit): void {
  encodeBatches(requests, requestBytes, writeRequest, emit, hasSameCaller);
}

const hasSameCaller = (request: Request, before: Request): boolean =>
  request.caller !== undefined && isSameCaller(request.caller, before.caller);

/** Emits the replies in order, in messages of at most about BATCH_BYTES_MAX (a larger one goes alone). */
export function encodeReplies(replies: readonly Reply[], emit: Emit): void {
  encodeBatches(replies.map(sendable), replyBytes, writeReply, emit);
}

/** From this size on, a message of its own costs less than the copy into a batch. */
const LONG_PAYLOAD_BYTES = 32 * 1024;

/** Like `encodeReplies`, for a caller that has set `takesSameData` in its greeting. A long payload is not copied. */
export function encodeSharedReplies(
  given: readonly Reply[],
  emit: (message: EncodedMessage) => void,
): void {
  const replies = given.map(sendable);
  let first = 0;
  const emitUpTo = (end: number): void =>
    encodeBatches(replies.slice(first, end), replyBytes, writeReply, emit, hasSameData);
  replies.forEach((reply, at) => {
    const { payload } = reply;
    if (payload.length < LONG_PAYLOAD_BYTES) return;
    if (payload === replies[at - 1]?.payload || payload === replies[at + 1]?.payload) return;
    emitUpTo(at);
    emit(longReply(reply));
    first = at + 1;
  });
  emitUpTo(replies.length);
}

/** A batch with one reply, whose payload is the last field. */
function longReply(reply: Reply): LongMessage {
  const { payload } = reply;
  const size = replyBytes(reply);
  const head = Buffer.allocUnsafe(fieldBytes(size) - payload.length);
  head[0] = ITEM_TAG;
  const at = writeReply(head, writeVarint(head, 1, size), { ...reply, payload: NO_BYTES });
  head[at] = 0x1a;
  writeVarint(head, at + 1, payload.length);
  return new LongMessage([head, payload]);
}

const hasSameData = (reply: Reply, before: Reply): boolean =>
  reply.more && reply.payload === before.payload && reply.position === before.position;

/** Throws MalformedMessage. Payloads are views of `message`. */
export function decodeRequests(message: Buffer): RequestsMessage {
  const reader = new WireReader(asUint8Array(message));
  const requests: Request[] = [];
  let greeting: Uint8Array | null = null;
  while (reader.position < reader.length) {
    const tag = reader.varint();
    if (tag === 0x12) requests.push(readRequest(reader, reader.end(), requests.at(-1)));
    else if (tag === 0x0a) greeting = reader.data();
    else reader.skip(tag);
    if (requests.length > BATCH_ITEMS_MAX)
      throw new MalformedMessage(`it has more than ${BATCH_ITEMS_MAX} requests`);
  }
  if (greeting !== null && greeting.length > GREETING_BYTES_MAX)
    throw new MalformedMessage(`its greeting has more than ${GREETING_BYTES_MAX} bytes`);
  return { greeting: greeting && rare(Greeting, greeting), requests };
}

/** Throws MalformedMessage. Payloads are views of `message`. */
export function decodeReplies(message: Buffer): RepliesMessage {
  const reader = new WireReader(asUint8Array(message));
  const decoded: RepliesMessage = { welcome: null, replies: [], state: null };
  while (reader.position < reader.length) {
    const tag = reader.varint();
    if (tag === 0x12) decoded.replies.push(readReply(reader, reader.end(), decoded.replies.at(-1)));
    else if (tag === 0x1a) decoded.state = rare(NodeState, reader.data());
    else if (tag === 0x0a) decoded.welcome = rare(Welcome, reader.data());
    else reader.skip(tag);
  }
  return decoded;
}

/** Encodes a request alone, as nodes forward it. */
export function encodeRequest(request: Request): Uint8Array {
  const bytes = Buffer.allocUnsafe(requestBytes(request));
  writeRequest(bytes, 0, request);
  return bytes;
}

export function encodeReply(given: Reply): Uint8Array {
  const reply = sendable(given);
  const bytes = Buffer.allocUnsafe(replyBytes(reply));
  writeReply(bytes, 0, reply);
  return bytes;
}

/** Throws MalformedMessage. The payload is a view of `bytes`. */
export function decodeRequest(bytes: Uint8Array): Request {
  return readRequest(new WireReader(bytes), bytes.length);
}

/** Throws MalformedMessage. The payload is a view of `bytes`. */
export function decodeReply(bytes: Uint8Array): Reply {
  return readReply(new WireReader(bytes), bytes.length);
}

/** The encoded size of a request, without its tag and length. */
export function requestBytes(request: Request, isSame = false): number {
  const { caller, position = NO_BYTES } = request;
  return (
    numberBytes(request.id) +
    numberBytes(request.kind) +
    numberBytes(request.method) +
    numberBytes(request.session) +
    numberBytes(request.sequence) +
    numberBytes(request.lowestAwaited) +
    numberBytes(request.timeoutMs) +
    numberBytes(request.minRevision) +
    fieldBytes(request.payload.length) +
    numberBytes(request.credit) +
    (isSame ? 2 : caller === undefined ? 0 : fieldBytes(callerBytes(caller))) +
    fieldBytes(position.length) +
    (request.inProxySession === true ? 2 : 0)
  );
}

function writeRequest(bytes: Buffer, start: number, request: Request, isSame = false): number {
  let at = writeNumber(bytes, start, 0x08, request.id);
  at = writeNumber(bytes, at, 0x10, request.kind);
  at = writeNumber(bytes, at, 0x18, request.session);
  at = writeNumber(bytes, at, 0x20, request.sequence);
  at = writeNumber(bytes, at, 0x28, request.lowestAwaited);
  at = writeNumber(bytes, at, 0x30, request.timeoutMs);
  at = writeNumber(bytes, at, 0x38, request.minRevision);
  at = writeData(bytes, at, 0x42, request.payload);
  at = writeNumber(bytes, at, 0x48, request.credit);
  if (isSame) at = writeNumber(bytes, at, 0x58, 1);
  else if (request.caller !== undefined) at = writeCaller(bytes, at, request.caller);
  at = writeData(bytes, at, 0x62, request.position ?? NO_BYTES);
  if (request.inProxySession === true) at = writeNumber(bytes, at, 0x68, 1);
  return writeNumber(bytes, at, 0x70, request.method);
}

function readRequest(reader: WireReader, end: number, before?: Request): Request {
  const request = emptyRequest(0, 0);
  while (reader.position < end) {
    const tag = reader.varint();
    if (tag === 0x08) request.id = reader.varint();
    else if (tag === 0x10) request.kind = reader.narrow(ENUM_MAX);
    else if (tag === 0x18) request.session = reader.varint();
    else if (tag === 0x20) request.sequence = reader.varint();
    else if (tag === 0x28) request.lowestAwaited = reader.varint();
    else if (tag === 0x30) request.timeoutMs = reader.narrow(UINT32_MAX);
    else if (tag === 0x38) request.minRevision = reader.varint();
    else if (tag === 0x42) request.payload = reader.data();
    else if (tag === 0x48) request.credit = reader.narrow(UINT32_MAX);
    else if (tag === 0x52) request.caller = readCaller(reader, reader.end());
    else if (tag === 0x58) request.caller = reader.varint() === 0 ? request.caller : before?.caller;
    else if (tag === 0x62) request.position = reader.data();
    else if (tag === 0x68) request.inProxySession = reader.varint() !== 0;
    else if (tag === 0x70) request.method = reader.narrow(UINT32_MAX);
    else reader.skip(tag);
  }
  reader.leave(end);
  return request;
}

function callerBytes({ token = '', address = '', certificate = '' }: Caller): number {
  return (
    fieldBytes(textBytes(token)) +
    fieldBytes(textBytes(address)) +
    fieldBytes(textBytes(certificate))
  );
}

function writeCaller(bytes: Buffer, start: number, caller: Caller): number {
  const length = callerBytes(caller);
  if (length === 0) return start;
  const { token = '', address = '', certificate = '' } = caller;
  bytes[start] = 0x52;
  let at = writeVarint(bytes, start + 1, length);
  at = writeText(bytes, at, 0x0a, token, textBytes(token));
  at = writeText(bytes, at, 0x12, address, textBytes(address));
  return writeText(bytes, at, 0x1a, certificate, textBytes(certificate));
}

function readCaller(reader: WireReader, end: number): Caller {
  let token, address, certificate;
  while (reader.position < end) {
    const tag = reader.varint();
    if (tag === 0x0a) token = reader.text() || undefined;
    else if (tag === 0x12) address = reader.text() || undefined;
    else if (tag === 0x1a) certificate = reader.text() || undefined;
    else reader.skip(tag);
  }
  reader.leave(end);
  return { token, address, certificate };
}

function replyBytes(reply: Reply, isSame = false): number {
  return (
    numberBytes(reply.id) +
    numberBytes(reply.outcome) +
    fieldBytes(textBytes(reply.code)) +
    fieldBytes(textBytes(reply.message)) +
    numberBytes(reply.session) +
    numberBytes(reply.servedBy) +
    (reply.linearizable ? 2 : 0) +
    (reply.more ? 2 : 0) +
    (reply.readGone === true ? 2 : 0) +
    numberBytes(reply.leader) +
    numberBytes(reply.number) +
    (isSame ? 2 : fieldBytes(reply.payload.length) + fieldBytes(reply.position.length))
  );
}

function writeReply(bytes: Buffer, start: number, reply: Reply, isSame = false): number {
  let at = writeNumber(bytes, start, 0x08, reply.id);
  at = writeNumber(bytes, at, 0x10, reply.outcome);
  if (!isSame) at = writeData(bytes, at, 0x1a, reply.payload);
  at = writeText(bytes, at, 0x22, reply.code, textBytes(reply.code));
  at = writeText(bytes, at, 0x2a, reply.message, textBytes(reply.message));
  at = writeNumber(bytes, at, 0x30, reply.session);
  at = writeNumber(bytes, at, 0x38, reply.servedBy);
  at = writeNumber(bytes, at, 0x40, reply.linearizable ? 1 : 0);
  at = writeNumber(bytes, at, 0x48, reply.more ? 1 : 0);
  at = writeNumber(bytes, at, 0x50, reply.leader);
  at = writeNumber(bytes, at, 0x58, reply.number);
  at = isSame ? writeNumber(bytes, at, 0x68, 1) : writeData(bytes, at, 0x62, reply.position);
  return reply.readGone === true ? writeNumber(bytes, at, 0x70, 1) : at;
}

function readReply(reader: WireReader, end: number, before?: Reply): Reply {
  const reply = emptyReply(0, 0);
  while (reader.position < end) {
    const tag = reader.varint();
    if (tag === 0x08) reply.id = reader.varint();
    else if (tag === 0x10) reply.outcome = reader.narrow(ENUM_MAX);
    else if (tag === 0x1a) reply.payload = reader.data();
    else if (tag === 0x22) reply.code = reader.text();
    else if (tag === 0x2a) reply.message = reader.text();
    else if (tag === 0x30) reply.session = reader.varint();
    else if (tag === 0x38) reply.servedBy = reader.narrow(UINT32_MAX);
    else if (tag === 0x40) reply.linearizable = reader.varint() !== 0;
    else if (tag === 0x48) reply.more = reader.varint() !== 0;
    else if (tag === 0x50) reply.leader = reader.narrow(UINT32_MAX);
    else if (tag === 0x58) reply.number = reader.narrow(UINT32_MAX);
    else if (tag === 0x62) reply.position = reader.data();
    else if (tag === 0x68) readSameData(reader, reply, before);
    else if (tag === 0x70) reply.readGone = reader.varint() !== 0;
    else reader.skip(tag);
  }
  reader.leave(end);
  return reply;
}

function readSameData(reader: WireReader, reply: Reply, before: Reply | undefined): void {
  if (reader.varint() === 0) return;
  if (before === undefined) throw new MalformedMessage('its first reply refers to an earlier one');
  reply.payload = before.payload;
  reply.position = before.position;
}

/** Skips the byte count for an empty text, because most replies have none. */
function textBytes(text: string): number {
  return text === '' ? 0 : Buffer.byteLength(text, 'utf8');
}

function rareField(tag: number, message: Uint8Array): Buffer {
  // Write the field even if the message is empty: a greeting that has only default values is still a greeting.
  const bytes = Buffer.allocUnsafe(1 + varintBytes(message.length) + message.length);
  bytes[0] = tag;
  bytes.set(message, writeVarint(bytes, 1, message.length));
  return bytes;
}

function rare<Message>(codec: { decode(bytes: Uint8Array): Message }, bytes: Uint8Array): Message {
  try {
    return codec.decode(bytes);
  } catch (error) {
    throw new MalformedMessage(`its head can't be read (${(error as Error).message})`);
  }
}
