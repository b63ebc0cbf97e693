/**
 * Turns etcd's responses into the results of the library's methods (`types.ts`). It is the counterpart of
 * `requests.ts`.
 */
import { escapeControl } from '../../../core/text/safe-text.js';
import { decodeViews, MalformedMessage, type MessageType } from '../../../core/protobuf/index.js';
import {
  PutResponse,
  RangeResponse,
  type DeleteRangeResponse,
  type KeyValue,
  type ResponseHeader,
  type ResponseOp,
  type TxnResponse,
} from '../../../proto/generated/messages.js';
import type { RequestId, Settlement } from '../core/session-types.js';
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

export function requestIdText(id: RequestId | null): string {
  return id === null ? '' : `${id.session}:${id.sequence}`;
}

/** Throws a TypeError if the text is not `session:sequence`. */
export function parseRequestId(text: string): RequestId {
  const [, session = '', sequence = ''] = /^(\d{1,16}):(\d{1,16})$/.exec(text) ?? [];
  const id = { session: Number(session), sequence: Number(sequence) };
  const isCount = (each: number): boolean => Number.isSafeInteger(each) && each > 0;
  if (isCount(id.session) && isCount(id.sequence)) return id;
  throw new TypeError(
    `the request id '${escapeControl(text)}' is not session:sequence, such as 42:7`,
  );
}

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes UTF-8. Returns null if the bytes are not valid UTF-8. */
export function textOf(bytes: Uint8Array): string | null {
  try {
    return UTF8.decode(bytes);
  } catch {
    return null;
  }
}

/** Returns `{ name: text }` for JSON output, or `{ name64: base64 }` if the bytes are not UTF-8. */
export function bytesJson(name: string, bytes: Uint8Array): Record<string, string> {
  const text = textOf(bytes);
  if (text !== null) return { [name]: text };
  return { [`${name}64`]: Buffer.from(bytes).toString('base64') };
}

const INSPECT = Symbol.for('nodejs.util.inspect.custom');

/** A pair owns copies of its bytes, so that the message that contained them can be freed. */
class PairOfBytes implements Pair {
  constructor(
    readonly key: Uint8Array,
    readonly value: Uint8Array,
    readonly createRevision: number,
    readonly modRevision: number,
    readonly version: number,
    readonly lease: LeaseId,
  ) {}

  get keyText(): string | null {
    return textOf(this.key);
  }

  get text(): string | null {
    return textOf(this.value);
  }

  json(): unknown {
    try {
      return JSON.parse(UTF8.decode(this.value));
    } catch (error) {
      const key = JSON.stringify(this.keyText ?? Buffer.from(this.key).toString('hex'));
      throw new SyntaxError(`the value of the key ${escapeControl(key)} is not valid JSON`, {
        cause: error,
      });
    }
  }

  toJSON(): object {
    const { key, value, createRevision, modRevision, version, lease } = this;
    const id = typeof lease === 'bigint' ? String(lease) : lease;
    const texts = { ...bytesJson('key', key), ...bytesJson('value', value) };
    return { ...texts, createRevision, modRevision, version, lease: id };
  }

  [INSPECT](): object {
    return this.toJSON();
  }
}

class DeletedKey {
  readonly kind = 'delete';

  constructor(
    readonly key: Uint8Array,
    readonly revision: number,
    readonly previous: Pair | null,
  ) {}

  get keyText(): string | null {
    return textOf(this.key);
  }

  toJSON(): object {
    const { kind, key, revision, previous } = this;
    return { kind, ...bytesJson('key', key), revision, previous };
  }

  [INSPECT](): object {
    return this.toJSON();
  }
}

export function deletedKey(key: Uint8Array, revision: number, previous: Pair | null): Change {
  return new DeletedKey(key, revision, previous);
}

export function withKey(pair: Pair, key: Uint8Array): Pair {
  const { value, createRevision, modRevision, version, lease } = pair;
  return new PairOfBytes(key, value, createRevision, modRevision, version, lease);
}

export function pairOf(pair: KeyValue<Uint8Array>): Pair {
  const { createRevision, modRevision, version, lease } = pair;
  const key = new Uint8Array(pair.key);
  const value = new Uint8Array(pair.value);
  return new PairOfBytes(key, value, createRevision, modRevision, version, lease);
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
    throw error instanceof MalformedMessage ? unreadable(error.message) : error;
  }
}

export function revisionOf({ header }: WithHeader): number {
  if (header === undefined) throw unreadable('it has no header');
  return header.revision;
}

export function writtenAt(done: Done, response: WithHeader): Written {
  const written = {
    revision: revisionOf(response),
    servedBy: done.servedBy,
    linearizable: done.linearizable,
    requestId: requestIdText(done.requestId),
  };
  return done.readGone ? { ...written, readGone: true } : written;
}

export function putResult(done: Done): PutResult {
  return writtenAt(done, decodeResponse(PutResponse, done.payload));
}

export function putWithPrevious({
  response,
  written,
}: {
  response: PutResponse<Uint8Array>;
  written: Written;
}): PutResult {
  return response.prevKv === undefined
    ? written
    : { ...written, previous: pairOf(response.prevKv) };
}

export function getResult(done: Done): Pair | null {
  const response = decodeResponse(RangeResponse, done.payload);
  // Without this, an empty payload would say that the key does not exist.
  revisionOf(response);
  return firstPair(response);
}

/** Returns null if the range is empty. */
export function firstPair({ kvs }: RangeResponse<Uint8Array>): Pair | null {
  return kvs[0] === undefined ? null : pairOf(kvs[0]);
}

export function rangePart(response: RangeResponse<Uint8Array>, isFirst: boolean): RangePart {
  const { kvs, count } = response;
  return { revision: revisionOf(response), pairs: kvs.map(pairOf), count, isFirst };
}

/** Collects the pairs of a long range. `before` has the encoded responses that came before the last one. */
export function allPairs(before: readonly Uint8Array[], last: RangeResponse<Uint8Array>): Pair[] {
  const pairs: Pair[] = [];
  for (const message of before) {
    for (const pair of decodeResponse(RangeResponse, message).kvs) pairs.push(pairOf(pair));
  }
  for (const pair of last.kvs) pairs.push(pairOf(pair));
  return pairs;
}

export function deletionOf({ deleted, prevKvs }: DeleteRangeResponse<Uint8Array>) {
  return { deleted, previous: prevKvs.map(pairOf) };
}

export function branchOf({ succeeded, responses }: TxnResponse<Uint8Array>) {
  return { succeeded, results: responses.map(operationResultOf) };
}

function operationResultOf(response: ResponseOp<Uint8Array>): TxnOperationResult {
  const { responsePut, responseRange, responseDeleteRange, responseTxn } = response;
  if (responsePut !== undefined) {
    const { prevKv } = responsePut;
    return prevKv === undefined ? { kind: 'put' } : { kind: 'put', previous: pairOf(prevKv) };
  }
  if (responseRange !== undefined) {
    const { kvs, more, count } = responseRange;
    return { kind: 'range', pairs: kvs.map(pairOf), more, count };
  }
  if (responseDeleteRange !== undefined) {
    return { kind: 'delete', ...deletionOf(responseDeleteRange) };
  }
  if (responseTxn !== undefined) return { kind: 'txn', ...branchOf(responseTxn) };
  throw unreadable('a transaction contains an empty result');
}

/** Creates the error for a call that the server has carried out, but whose response cannot be read. */
export function unreadable(what: string): RelevoError {
  const text = `the response can't be read: ${what}; run the same release on both sides`;
  return new RelevoError('malformed', 'unknown', text);
}
