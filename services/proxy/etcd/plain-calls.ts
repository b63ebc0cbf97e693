/**
 * Translates the two most frequent calls without decoding them: a put of a key and a value, and a read of one key. Key
 * and value have the same field numbers in both APIs. plain-calls.test.ts compares this with the general translation.
 */
import { RequestKind } from '../../../core/call/frames.js';
import type { ResponseHeader } from '../../../proto/generated/etcd/rpc.js';
import {
  fieldBytes,
  MalformedMessage,
  numberBytes,
  WireReader,
  writeData,
  writeNumber,
  writeVarint,
} from '../../../runtime/rpc/transport/wire.js';
import type { HeaderFor } from './operations.js';

/** The tags of fields 1, 2 and 5 if they are bytes or messages, and of RangeRequest.serializable. */
const FIRST = 0x0a;
const SECOND = 0x12;
const FIFTH = 0x2a;
const SERIALIZABLE = 0x38;

/** A request of one of these kinds. */
export class PlainCall {
  constructor(
    /** A RequestKind. */
    readonly kind: number,
    /** An encoded Operation. */
    readonly payload: Uint8Array,
  ) {}
}

/** Null if the PutRequest has other fields, or is malformed. */
export function plainPut(request: Uint8Array): PlainCall | null {
  const keyEnd = endOfField(request, 0, FIRST);
  const isPlain =
    keyEnd === request.length || endOfField(request, keyEnd, SECOND) === request.length;
  return isPlain ? new PlainCall(RequestKind.write, asField(FIRST, request)) : null;
}

/** Null if the RangeRequest has other fields than `key` and `serializable`, or is malformed. */
export function plainGet(request: Uint8Array): PlainCall | null {
  const keyEnd = endOfField(request, 0, FIRST);
  if (keyEnd === request.length) return new PlainCall(RequestKind.read, asField(SECOND, request));
  const isStale =
    keyEnd + 2 === request.length && request[keyEnd] === SERIALIZABLE && request[keyEnd + 1] === 1;
  return isStale
    ? new PlainCall(RequestKind.staleRead, asField(SECOND, request.subarray(0, keyEnd)))
    : null;
}

/** The position after a field with this tag and at least one byte; -1 if there is none at `start`. */
function endOfField(bytes: Uint8Array, start: number, tag: number): number {
  if (bytes[start] !== tag) return -1;
  const reader = new WireReader(bytes);
  reader.position = start + 1;
  try {
    const end = reader.end();
    return end > reader.position ? end : -1;
  } catch (error) {
    if (error instanceof MalformedMessage) return -1;
    throw error;
  }
}

function asField(tag: number, message: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(fieldBytes(message.length));
  writeData(bytes, 0, tag, message);
  return bytes;
}

/** From the OperationResult of a plain call to etcd's PutResponse or RangeResponse. Throws MalformedMessage. */
export function plainResponse(result: Uint8Array, headerFor: HeaderFor): Buffer {
  const reader = new WireReader(result);
  const kind = reader.varint();
  if (kind !== FIRST && kind !== SECOND)
    throw new MalformedMessage(`a node answered with field ${kind >>> 3}`);
  const end = reader.end();
  let revision = 0;
  let pair: Uint8Array | null = null;
  while (reader.position < end) {
    const tag = reader.varint();
    if (tag === 0x08) revision = reader.varint();
    else if (tag === SECOND) pair = reader.data();
    else reader.skip(tag);
  }
  const header = headerFor(revision);
  const headerBytes = sizeOfHeader(header);
  const bytes = Buffer.allocUnsafe(
    2 + headerBytes + (pair === null ? 0 : fieldBytes(pair.length) + 2),
  );
  bytes[0] = FIRST;
  const at = writeHeader(bytes, writeVarint(bytes, 1, headerBytes), header);
  if (pair === null) return bytes;
  const pairEnd = writeData(bytes, at, SECOND, pair);
  renumberPair(bytes, pairEnd - pair.length, pairEnd);
  // RangeResponse.count
  writeNumber(bytes, pairEnd, 0x20, 1);
  return bytes;
}

/** etcd's KeyValue has the same fields as ours. But its value is field 5, so fields 3 to 5 become 2 to 4. */
function renumberPair(bytes: Uint8Array, start: number, end: number): void {
  const reader = new WireReader(bytes);
  for (reader.position = start; reader.position < end;) {
    const at = reader.position;
    const tag = reader.varint();
    if (tag === SECOND) bytes[at] = FIFTH;
    else if (tag >= 0x18 && tag <= 0x28) bytes[at] = tag - 8;
    reader.skip(tag);
  }
}

function sizeOfHeader({ clusterId, memberId, revision, raftTerm }: ResponseHeader): number {
  return (
    numberBytes(clusterId) + numberBytes(memberId) + numberBytes(revision) + numberBytes(raftTerm)
  );
}

function writeHeader(bytes: Uint8Array, start: number, header: ResponseHeader): number {
  let at = writeNumber(bytes, start, 0x08, header.clusterId);
  at = writeNumber(bytes, at, 0x10, header.memberId);
  at = writeNumber(bytes, at, 0x18, header.revision);
  return writeNumber(bytes, at, 0x20, header.raftTerm);
}
