/** Reads a key or a prefix, linearizably and at one revision, and makes its tag and its answer. */
import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import type { OutgoingHttpHeaders } from 'node:http';
import { deadlineOf } from '#core/api/reserved.js';
import { endOfPrefix } from '#core/api/prefix.js';
import { fromBytes, type ByteString } from '#core/kv/index.js';
import { decodeViews, iterateFieldsInParts, type ViewsOf } from '#core/protobuf/index.js';
import { KeyValue, RangeResponse } from '#proto/generated/messages.js';
import { asBuffer, joined, LongMessage } from '#runtime/rpc/transport/encoded-message.js';
import { writeChunks } from '../gateway/responses.js';
import type { ApiCall } from '../handler.js';
import { BadRequest, JSON_TYPE, refusal, type Answer } from './answers.js';
import type { Send } from './calls.js';
import { etag, MISSING_TAG } from './conditions.js';
import { encodePercents, quote, type Query } from './parameters.js';

type Pair = ViewsOf<typeof KeyValue>;

/** The state of a subject, without its content. */
export interface Version {
  readonly tag: string;
  /** The revision of the cluster at which the subject had this tag. */
  readonly revision: number;
}

export interface Reading extends Version {
  readonly answer: Answer;
  /** The size of the cluster's response, from which the answer is made. */
  readonly bytes: number;
}

/** What a GET reads. */
export interface Subject {
  /** Subjects with equal names have equal answers. */
  readonly name: string;
  readonly keys: { readonly key: ByteString; readonly rangeEnd?: ByteString };
  /** With `keysOnly`, the answer lacks the values. The response stays in memory until `call` ends. */
  read(call: ApiCall, keysOnly: boolean): Promise<Reading>;
  /** Rejects if the caller may not read the subject. It reads at most one key. */
  checkRight(call: ApiCall): Promise<unknown>;
}

const PAIRS_FIELD_NUMBER = 2;
/** The JSON of a longer response is made in chunks, while the client reads it. */
const WHOLE_BYTES_MAX = 32 * 1024;
/** 132 bits of the hash. */
const TAG_LENGTH = 22;
const BINARY_NAME = 'base64:';

export const missingKey = (key: ByteString): Answer =>
  refusal(404, 'key-not-found', `the key ${quote(key)} does not exist; write it with PUT`, {
    etag: etag(MISSING_TAG),
  });

export function valueAnswer({ value, modRevision, lease }: Pair): Answer {
  const headers: OutgoingHttpHeaders = {
    'content-type': 'application/octet-stream',
    etag: etag(modRevision),
  };
  const deadlineMs = deadlineOf(lease);
  if (deadlineMs < Infinity) headers['relevo-deadline'] = new Date(deadlineMs).toISOString();
  return { status: 200, headers, body: value };
}

export function keySubject(send: Send, key: ByteString): Subject {
  return {
    name: `key ${key}`,
    keys: { key },
    checkRight: (call) => send('Range', { key, keysOnly: true }, call),
    read: (call, keysOnly) =>
      send('Range', { key, keysOnly }, call).then((response) => {
        const { header, kvs } = decodeViews(RangeResponse, joined(response));
        const [pair] = kvs;
        return {
          tag: String(pair?.modRevision ?? MISSING_TAG),
          revision: header?.revision ?? 0,
          answer: pair === undefined ? missingKey(key) : valueAnswer(pair),
          bytes: response.length,
        };
      }),
  };
}

/** `path` is that of the request, as it was sent. Throws a `BadRequest`. */
export function prefixSubject(send: Send, prefix: ByteString, query: Query, path: string): Subject {
  const { limit = 0, after } = query;
  if (after?.startsWith(prefix) === false)
    throw new BadRequest('the parameter after lacks the prefix; give the whole name of a key');
  // No key is empty, so the smallest one is a zero byte.
  const first = after === undefined ? prefix || '\0' : `${after}\0`;
  const keys = { key: first, rangeEnd: endOfPrefix(prefix) ?? '\0' };
  const named = query.prefix === undefined ? '' : `prefix=${encodePercents(prefix)}&`;
  // Java drops the path's last segment if a link has only a query. A whole path would be wrong behind a reverse proxy.
  const segment = path.slice(path.lastIndexOf('/') + 1).replace(/[^\w%.~-]/g, encodePercents);
  const nextPage = `./${segment}?${named}limit=${limit}&after=`;

  const read: Subject['read'] = async (call, keysOnly) => {
    const response = await send('Range', { ...keys, limit, keysOnly }, call);
    const parts = response instanceof LongMessage ? response.parts : [response];
    const { tag, revision, cutAfter } = await summarize(parts);
    const headers: OutgoingHttpHeaders = {
      'content-type': JSON_TYPE,
      etag: etag(tag),
      'relevo-revision': revision,
    };
    if (cutAfter !== null) headers['link'] = `<${nextPage}${encodePercents(cutAfter)}>; rel="next"`;
    const format = (): Iterable<string> => formatPairs(parts);
    const isWhole = !keysOnly && response.length <= WHOLE_BYTES_MAX;
    const body = isWhole ? Buffer.from([...format()].join('')) : format;
    return { tag, revision, answer: { status: 200, headers, body }, bytes: response.length };
  };
  const checkRight: Subject['checkRight'] = (call) =>
    send('Range', { ...keys, limit: 1, keysOnly: true }, call);
  return { name: JSON.stringify([keys, nextPage]), keys, read, checkRight };
}

/** Yields the pairs of a RangeResponse, and gives its other fields to `others`. */
function* iteratePairs(parts: readonly Uint8Array[], others: Uint8Array[] = []): Iterable<Pair> {
  for (const { number, whole, content } of iterateFieldsInParts(parts)) {
    if (number !== PAIRS_FIELD_NUMBER) others.push(...whole);
    else
      yield decodeViews(
        KeyValue,
        content.length === 1 ? (content[0] as Uint8Array) : Buffer.concat(content),
      );
  }
}

/**
 * Hashes the names and revisions of the pairs, and lets other calls run in between. A wiped cluster uses the same
 * revisions again, so the tag also has the cluster's id. `cutAfter` is the last key, if the limit has left keys out.
 */
async function summarize(
  parts: readonly Uint8Array[],
): Promise<Version & { readonly cutAfter: ByteString | null }> {
  const others: Uint8Array[] = [];
  let lastKey = '';
  function* describePairs(): Iterable<string> {
    for (const { key, modRevision } of iteratePairs(parts, others)) {
      lastKey = fromBytes(key);
      yield `${modRevision} ${lastKey.length} ${lastKey}`;
    }
  }
  const hash = createHash('sha256');
  const rest = await writeChunks(describePairs(), (text, done) => {
    hash.update(text, 'latin1');
    done();
  });
  const { header, more } = decodeViews(RangeResponse, Buffer.concat(others));
  hash.update(`${rest} ${header?.clusterId} ${more}`, 'latin1');
  const tag = hash.digest('base64url').slice(0, TAG_LENGTH);
  return { tag, revision: header?.revision ?? 0, cutAfter: more ? lastKey : null };
}

/** Yields one JSON object from names to values. */
function* formatPairs(parts: readonly Uint8Array[]): Iterable<string> {
  let separator = '';
  yield '{';
  for (const { key, value } of iteratePairs(parts)) {
    yield `${separator}${formatName(asBuffer(key))}:${formatValue(asBuffer(value))}`;
    separator = ',';
  }
  yield '}\n';
}

/** A text that looks like a binary name is encoded too, so that each name stands for one key. */
function formatName(key: Buffer): string {
  const text = key.toString();
  const isPlain = isUtf8(key) && !text.startsWith(BINARY_NAME);
  return JSON.stringify(isPlain ? text : BINARY_NAME + key.toString('base64'));
}

const formatValue = (value: Buffer): string =>
  JSON.stringify(isUtf8(value) ? value.toString() : { base64: value.toString('base64') });
