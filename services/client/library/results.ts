/** Turns etcd's responses into the results of the library's methods (`types.ts`); the reverse of `requests.ts`. */
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import { escapeControl } from '#core/text/safe-text.js';
import { decodeViews, MalformedMessage, type MessageType } from '#core/protobuf/index.js';
import {
  PutResponse,
  RangeResponse,
  type DeleteRangeResponse,
  type KeyValue,
  type ResponseHeader,
  type ResponseOp,
  type TxnResponse,
} from '#proto/generated/messages.js';
import type { RequestId, Settlement } from '../session/session-types.js';
import { RelevoError } from './error.js';
import type {
  Change,
  LeaseId,
  Pair,
  PutResult,
  RangePart,
  TxnOperationResult,
  Written,
} from './types.js';

/** The result of a successful call, with its response still encoded. */
export type Done = Extract<Settlement, { outcome: 'ok' }>;

export interface MethodResult<Response> {
  /** The decoded response. Its byte arrays share the buffer of the received message, so copy them for the user. */
  readonly response: Response;
  /** The revision, the node that answered, and the request id, which is empty for a read. */
  readonly metadata: Written;
  /** For a long range: the encoded responses before the last one. */
  readonly messages: readonly Uint8Array[];
}

export function formatRequestId(id: RequestId | null): string {
  return id === null ? '' : `${id.session}:${id.sequence}`;
}

/** Throws a TypeError if the text is not `session:sequence`. */
export function parseRequestId(text: string): RequestId {
  const [, session = '', sequence = ''] = /^(\d{1,16}):(\d{1,16})$/.exec(text) ?? [];
  const id = { session: Number(session), sequence: Number(sequence) };
  const isPositiveInteger = (each: number): boolean => Number.isSafeInteger(each) && each > 0;
  if (isPositiveInteger(id.session) && isPositiveInteger(id.sequence)) return id;
  throw new TypeError(
    `the request id '${escapeControl(text)}' is not session:sequence, such as 42:7`,
  );
}

/** Despite its name, `ignoreBOM` keeps a byte order mark in the text. */
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes UTF-8. Returns null if the bytes are not valid UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string | null {
  try {
    return UTF8.decode(bytes);
  } catch {
    return null;
  }
}

/** Returns `{ name: text }` for JSON output, or `{ name64: base64 }` if the bytes are not UTF-8. */
export function bytesJson(name: string, bytes: Uint8Array): Record<string, string> {
  const text = decodeUtf8(bytes);
  if (text !== null) return { [name]: text };
  return { [`${name}64`]: Buffer.from(bytes).toString('base64') };
}

/** Names a key in an error message. */
export const describeKey = (key: Buffer): string =>
  `the key ${escapeControl(JSON.stringify(decodeUtf8(key) ?? key.toString('hex')))}`;

const INSPECT = Symbol.for('nodejs.util.inspect.custom');

/**
 * `JSON.stringify` throws for a bigint. So if the result's lease id is a bigint, this adds a `toJSON` that writes the
 * id as text.
 */
export function withJsonLease<Result extends { readonly lease?: LeaseId }>(result: Result): Result {
  if (typeof result.lease !== 'bigint') return result;
  const value = (): object => ({ ...result, lease: String(result.lease) });
  return Object.defineProperty(result, 'toJSON', { value });
}

/** A pair owns copies of its bytes, so that the message that contained them can be freed. */
class DecodedPair implements Pair {
  constructor(
    readonly key: Buffer,
    readonly value: Buffer,
    readonly createRevision: number,
    readonly modRevision: number,
    readonly version: number,
    readonly lease: LeaseId,
  ) {}

  get keyText(): string {
    return this.key.toString();
  }

  get text(): string {
    return this.value.toString();
  }

  get expiresAt(): Date | null {
    return isDeadline(this.lease) ? new Date(deadlineOf(this.lease)) : null;
  }

  json(): unknown {
    try {
      return JSON.parse(UTF8.decode(this.value));
    } catch (error) {
      throw new SyntaxError(`the value of ${describeKey(this.key)} is not valid JSON`, {
        cause: error,
      });
    }
  }

  toString(): string {
    return this.value.toString();
  }

  toJSON(): object {
    const { key, value, createRevision, modRevision, version, lease, expiresAt } = this;
    const id = typeof lease === 'bigint' ? String(lease) : lease;
    const keyAndValue = { ...bytesJson('key', key), ...bytesJson('value', value) };
    return {
      ...keyAndValue,
      createRevision,
      modRevision,
      version,
      lease: id,
      ...(expiresAt && { expiresAt }),
    };
  }

  [INSPECT](): object {
    return this.toJSON();
  }
}

class KeyChange<Kind extends Change['kind']> {
  constructor(
    readonly kind: Kind,
    readonly key: Buffer,
    readonly revision: number,
    readonly previous: Pair | null,
  ) {}

  get keyText(): string {
    return this.key.toString();
  }

  toString(): string {
    return `${this.kind} ${this.key.toString()}`;
  }

  toJSON(): object {
    const { kind, key, revision, previous } = this;
    return { kind, ...bytesJson('key', key), revision, previous };
  }

  [INSPECT](): object {
    return this.toJSON();
  }
}

class PutChange extends KeyChange<'put'> {
  constructor(
    readonly pair: Pair,
    previous: Pair | null,
  ) {
    super('put', pair.key, pair.modRevision, previous);
  }

  get text(): string {
    return this.pair.text;
  }

  override toJSON(): object {
    return { ...super.toJSON(), pair: this.pair };
  }
}

export function toPutChange(pair: Pair, previous: Pair | null): Change {
  return new PutChange(pair, previous);
}

export function toDeleteChange(key: Buffer, revision: number, previous: Pair | null): Change {
  return new KeyChange('delete', key, revision, previous);
}

export function withKey(pair: Pair, key: Buffer): Pair {
  const { value, createRevision, modRevision, version, lease } = pair;
  return new DecodedPair(key, value, createRevision, modRevision, version, lease);
}

export function toPair(pair: KeyValue<Uint8Array>): Pair {
  const { createRevision, modRevision, version, lease } = pair;
  const key = Buffer.from(pair.key);
  const value = Buffer.from(pair.value);
  return new DecodedPair(key, value, createRevision, modRevision, version, lease);
}

/** Every response of the API has this shape. */
export interface WithHeader {
  readonly header?: ResponseHeader | undefined;
}

/** Decodes a response without copying its bytes. Throws a `RelevoError` if it is malformed. */
export function decodeResponse<Views>(type: MessageType<unknown, Views>, bytes: Uint8Array): Views {
  try {
    return decodeViews(type, bytes);
  } catch (error) {
    throw error instanceof MalformedMessage ? malformedResponseError(error.message) : error;
  }
}

export function requireRevision({ header }: WithHeader): number {
  if (header === undefined) throw malformedResponseError('it has no header');
  return header.revision;
}

export function toMetadata(done: Done, response: WithHeader): Written {
  const metadata = {
    revision: requireRevision(response),
    servedBy: done.servedBy,
    linearizable: done.linearizable,
    requestId: formatRequestId(done.requestId),
  };
  return done.pairsOmitted ? { ...metadata, pairsOmitted: true } : metadata;
}

export function toPutResult(done: Done): PutResult {
  return toMetadata(done, decodeResponse(PutResponse, done.payload));
}

export function toPutResultWithPrevious(result: MethodResult<PutResponse<Uint8Array>>): PutResult {
  const { prevKv } = result.response;
  return prevKv === undefined ? result.metadata : { ...result.metadata, previous: toPair(prevKv) };
}

export function decodeFirstPair(done: Done): Pair | null {
  const response = decodeResponse(RangeResponse, done.payload);
  // Without this, an empty payload would say that the key does not exist.
  requireRevision(response);
  return firstPair(response);
}

export function firstPair({ kvs }: RangeResponse<Uint8Array>): Pair | null {
  return kvs[0] === undefined ? null : toPair(kvs[0]);
}

export function toRangePart(response: RangeResponse<Uint8Array>, isFirst: boolean): RangePart {
  const { kvs, count } = response;
  return { revision: requireRevision(response), pairs: kvs.map(toPair), count, isFirst };
}

/** Collects the pairs of a range whose response came in several messages. */
export function collectPairs(
  earlierMessages: readonly Uint8Array[],
  last: RangeResponse<Uint8Array>,
): Pair[] {
  const earlier = earlierMessages.flatMap((part) =>
    decodeResponse(RangeResponse, part).kvs.map(toPair),
  );
  return earlier.concat(last.kvs.map(toPair));
}

export function toDeleteResult({ deleted, prevKvs }: DeleteRangeResponse<Uint8Array>) {
  return { deleted, previous: prevKvs.map(toPair) };
}

export function toTxnResult({ succeeded, responses }: TxnResponse<Uint8Array>) {
  return { succeeded, results: responses.map(toOperationResult) };
}

function toOperationResult(response: ResponseOp<Uint8Array>): TxnOperationResult {
  const { responsePut, responseRange, responseDeleteRange, responseTxn } = response;
  if (responsePut !== undefined) {
    const { prevKv } = responsePut;
    return prevKv === undefined ? { kind: 'put' } : { kind: 'put', previous: toPair(prevKv) };
  }
  if (responseRange !== undefined) {
    const { kvs, more, count } = responseRange;
    return { kind: 'range', pairs: kvs.map(toPair), more, count };
  }
  if (responseDeleteRange !== undefined) {
    return { kind: 'delete', ...toDeleteResult(responseDeleteRange) };
  }
  if (responseTxn !== undefined) return { kind: 'txn', ...toTxnResult(responseTxn) };
  throw malformedResponseError('a transaction contains an empty result');
}

/** Creates the error for a call that the server has carried out, but whose response cannot be read. */
export function malformedResponseError(problem: string): RelevoError {
  const text = `the response can't be read: ${problem}; run the same release on both sides`;
  return new RelevoError('malformed', 'unknown', text);
}
