/** Decodes OperationResults (relevo/v1/kv.proto) into the results of calls. */
import { OperationResult, type KeyValue } from '../../proto/generated/relevo/v1/kv.js';
import { NO_BYTES } from '../../core/call/frames.js';
import { RelevoError } from './error.js';
import type { RequestId, Settlement } from './core/session-types.js';
import { MalformedMessage, WireReader } from '../../runtime/rpc/transport/wire.js';
import type {
  DeleteResult,
  GetResult,
  Pair,
  PutResult,
  RangePart,
  RangeResult,
  TxnOperationResult,
  TxnResult,
  Written,
} from './types.js';

export type Done = Extract<Settlement, { outcome: 'ok' }>;

export function requestIdText(id: RequestId | null): string {
  return id === null ? '' : `${id.session}:${id.sequence}`;
}

/** Throws a TypeError if the text is not `session:sequence`. */
export function parseRequestId(text: string): RequestId {
  const [, session = '', sequence = ''] = /^(\d{1,16}):(\d{1,16})$/.exec(text) ?? [];
  const id = { session: Number(session), sequence: Number(sequence) };
  const isCount = (each: number): boolean => Number.isSafeInteger(each) && each > 0;
  if (isCount(id.session) && isCount(id.sequence)) return id;
  throw new TypeError(`the request id '${text}' is not session:sequence, such as 42:7`);
}

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Null if the bytes are not UTF-8. */
export function textOf(bytes: Uint8Array): string | null {
  try {
    return UTF8.decode(bytes);
  } catch {
    return null;
  }
}

/** Has its own copies of the bytes, so that the message that contained them can be freed. */
class PairOfBytes implements Pair {
  constructor(
    readonly key: Uint8Array,
    readonly value: Uint8Array,
    readonly createRevision: number,
    readonly modRevision: number,
    readonly version: number,
    readonly lease: number,
  ) {}

  get keyText(): string | null {
    return textOf(this.key);
  }

  get text(): string | null {
    return textOf(this.value);
  }
}

export function putResult(done: Done): PutResult {
  const { revision, previous, readGone } = decodePut(done.payload);
  const written = {
    revision,
    servedBy: done.servedBy,
    linearizable: done.linearizable,
    requestId: requestIdText(done.requestId),
  };
  if (readGone) return { ...written, readGone };
  return previous === null ? written : { ...written, previous };
}

export function getResult(done: Done): GetResult {
  const { revision, pairs } = decodeRange(done.payload);
  const { servedBy, linearizable } = done;
  return { revision, servedBy, linearizable, pair: pairs[0] ?? null };
}

export function getPair(done: Done): Pair | null {
  return decodeRange(done.payload).pairs[0] ?? null;
}

export function rangeResult(done: Done): RangeResult {
  const { revision, pairs, more, count } = decodeRange(done.payload);
  const before = done.messages.flatMap((part) => decodeRange(part).pairs);
  const all = before.length === 0 ? pairs : before.concat(pairs);
  return Object.assign(servedFrom(done, revision), { pairs: all, more, count });
}

export function rangePart(payload: Uint8Array, isFirst: boolean): RangePart {
  const { revision, pairs, count } = decodeRange(payload);
  return { revision, pairs, count, isFirst };
}

export function deleteResult(done: Done): DeleteResult {
  const { revision, deleted, previous, readGone } = decoded(done.payload, 'delete');
  return Object.assign(writtenAt(done, revision), readGone ? { readGone } : {}, {
    deleted,
    previous: previous.map(pairOf),
  });
}

export function txnResult(done: Done): TxnResult {
  const { revision, succeeded, results, readGone } = decoded(done.payload, 'txn');
  return Object.assign(writtenAt(done, revision), readGone ? { readGone } : {}, {
    succeeded,
    results: results.map(txnOperationResult),
  });
}

export function servedFrom(done: Done, revision: number) {
  return { revision, servedBy: done.servedBy, linearizable: done.linearizable };
}

export function writtenAt(done: Done, revision: number): Written {
  const { servedBy, linearizable } = done;
  return { revision, servedBy, linearizable, requestId: requestIdText(done.requestId) };
}

function txnOperationResult({ kind }: OperationResult): TxnOperationResult {
  switch (kind?.$case) {
    case 'put': {
      const { previous } = kind.value;
      return previous === undefined ? { kind: 'put' } : { kind: 'put', previous: pairOf(previous) };
    }
    case 'range': {
      const { more, count } = kind.value;
      return { kind: 'range', pairs: kind.value.pairs.map(pairOf), more, count };
    }
    case 'delete': {
      const previous = kind.value.previous.map(pairOf);
      return { kind: 'delete', deleted: kind.value.deleted, previous };
    }
    case 'txn': {
      const { succeeded, results } = kind.value;
      return { kind: 'txn', succeeded, results: results.map(txnOperationResult) };
    }
    default:
      throw unreadable(`a transaction contains ${kind?.$case ?? 'an empty result'}`);
  }
}

// The results of puts and reads are decoded by hand, because the generated codec makes several times as much garbage.

interface Put {
  revision: number;
  previous: Pair | null;
  readGone: boolean;
}

interface Range {
  revision: number;
  readonly pairs: Pair[];
  more: boolean;
  count: number;
}

/** OperationResult { PutResult put = 1; } */
const decodePut = (payload: Uint8Array): Put => decodeByHand(payload, 0x0a, 'put', readPut);

/** OperationResult { RangeResult range = 2; } */
const decodeRange = (payload: Uint8Array): Range => decodeByHand(payload, 0x12, 'range', readRange);

function decodeByHand<Result>(
  payload: Uint8Array,
  wanted: number,
  name: string,
  read: (reader: WireReader) => Result,
): Result {
  try {
    const reader = new WireReader(payload);
    const tag = reader.varint();
    if (tag === wanted) return read(reader);
    throw new MalformedMessage(`it is field ${tag >>> 3}, not a ${name} result`);
  } catch (error) {
    if (error instanceof MalformedMessage) throw unreadable(error.message);
    throw error;
  }
}

function readPut(reader: WireReader): Put {
  const end = reader.end();
  const put: Put = { revision: 0, previous: null, readGone: false };
  while (reader.position < end) {
    const tag = reader.varint();
    if (tag === 0x08) put.revision = reader.varint();
    else if (tag === 0x12) put.previous = readPair(reader);
    else if (tag === 0x18) put.readGone = reader.varint() !== 0;
    else reader.skip(tag);
  }
  reader.leave(end);
  return put;
}

function readRange(reader: WireReader): Range {
  const end = reader.end();
  const range: Range = { revision: 0, pairs: [], more: false, count: 0 };
  while (reader.position < end) {
    const tag = reader.varint();
    if (tag === 0x08) range.revision = reader.varint();
    else if (tag === 0x12) range.pairs.push(readPair(reader));
    else if (tag === 0x18) range.more = reader.varint() !== 0;
    else if (tag === 0x20) range.count = reader.varint();
    else reader.skip(tag);
  }
  reader.leave(end);
  return range;
}

function readPair(reader: WireReader): Pair {
  const end = reader.end();
  let key: Uint8Array = NO_BYTES;
  let value: Uint8Array = NO_BYTES;
  let createRevision = 0;
  let modRevision = 0;
  let version = 0;
  let lease = 0;
  while (reader.position < end) {
    const tag = reader.varint();
    if (tag === 0x0a) key = new Uint8Array(reader.data());
    else if (tag === 0x12) value = new Uint8Array(reader.data());
    else if (tag === 0x18) createRevision = reader.varint();
    else if (tag === 0x20) modRevision = reader.varint();
    else if (tag === 0x28) version = reader.varint();
    else if (tag === 0x30) lease = reader.varint();
    else reader.skip(tag);
  }
  reader.leave(end);
  return new PairOfBytes(key, value, createRevision, modRevision, version, lease);
}

export function pairOf({ key, value, ...numbers }: KeyValue): Pair {
  const { createRevision, modRevision, version, lease } = numbers;
  const [ownKey, ownValue] = [new Uint8Array(key), new Uint8Array(value)];
  return new PairOfBytes(ownKey, ownValue, createRevision, modRevision, version, lease);
}

type WireResult = NonNullable<OperationResult['kind']>;
type ResultOf<Case extends WireResult['$case']> = Extract<WireResult, { $case: Case }>['value'];

export function decoded<Case extends WireResult['$case']>(
  bytes: Uint8Array,
  wanted: Case,
): ResultOf<Case> {
  let kind: WireResult | undefined;
  try {
    ({ kind } = OperationResult.decode(bytes));
  } catch (error) {
    throw unreadable(String(error));
  }
  if (kind?.$case === wanted) return kind.value as ResultOf<Case>;
  throw unreadable(`it is a ${kind?.$case ?? 'result of no kind'}, not a ${wanted}`);
}

/** The server says that the call was carried out, but the result can't be read. */
function unreadable(what: string): RelevoError {
  const text = `the answer can't be read: ${what}; run the same release on both sides`;
  return new RelevoError('malformed', 'unknown', text);
}
