/**
 * Interprets and builds the headers and trailers of a gRPC call, for both sides of our own HTTP/2. `hpack.ts` converts
 * them from and to bytes. Sources: "gRPC over HTTP2"; RFC 9113, section 8.
 */
import { unescape } from 'node:querystring';
import { Metadata, status } from '@grpc/grpc-js';
import { sendableDetails } from '../server/call-boundary.js';
import { encodeFields, sizeOf, type Field } from './hpack.js';
import type { CallStatus } from './stream.js';

/** A header block that a server has received. */
export interface RequestHead {
  /** `malformed` breaks the rules of HTTP/2. `trailers` has no pseudo-headers, such as `:path`. */
  readonly kind: 'request' | 'trailers' | 'malformed';
  readonly path: string;
  /** The `host:port` that the client has dialled, or an empty string. */
  readonly authority: string;
  /** All fields of a request that is not gRPC, or null for gRPC. */
  readonly httpFields: readonly Field[] | null;
  readonly encoding: string;
  /** The text of `grpc-timeout`. */
  readonly timeout: string;
  /** The timeout is Infinity if the header is absent, and NaN if it is invalid. */
  readonly timeoutMs: number;
  /** The value of `content-length`, or NaN if the header is absent. */
  readonly contentLength: number;
  readonly metadata: Metadata;
  /** The size of all fields, as RFC 9113, 6.5.2 counts it. */
  readonly bytes: number;
}

/** An idle connection keeps headers of up to this size. */
const REUSED_BYTES_MAX = 2 * 1024;
const HEADER_NAME = /^[-!#$%&'*+.^_`|~0-9a-z]+$/;
const FORBIDDEN_IN_VALUE = /[\0\r\n]/;
const REQUIRED_HEADERS = [':method', ':scheme', ':path'];
const PSEUDO_HEADERS = new Set([...REQUIRED_HEADERS, ':authority']);
/** HTTP/2 forbids these headers (RFC 9113, 8.2.2). */
const HTTP_1_HEADERS = new Set([
  'connection',
  'proxy-connection',
  'keep-alive',
  'transfer-encoding',
  'upgrade',
]);
/** Handlers do not get these headers as metadata. */
const TRANSPORT_HEADERS = new Set([
  ...PSEUDO_HEADERS,
  'te',
  'content-type',
  'content-length',
  'accept-encoding',
  'grpc-timeout',
  'grpc-encoding',
  'grpc-accept-encoding',
]);
const METADATA_NAME = /^[-_.0-9a-z]+$/;
const METADATA_VALUE = /^[ -~]*$/;
/** The units of the header `grpc-timeout`. */
export const MS_PER_TIMEOUT_UNIT: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** Reads the header blocks of one connection. Most calls differ from the previous one only in their timeout. */
export class RequestReader {
  readonly #sanitize: (metadata: Metadata) => void;
  #previous: { readonly fields: readonly Field[]; readonly head: RequestHead } | null = null;

  /** `sanitize` changes each new metadata once, before any call gets it. */
  constructor(sanitize: (metadata: Metadata) => void) {
    this.#sanitize = sanitize;
  }

  read(fields: readonly Field[]): RequestHead {
    const similar = this.#reusePrevious(fields);
    if (similar !== null) return similar;
    const head = readRequest(fields);
    this.#sanitize(head.metadata);
    const isGrpcCall = head.kind === 'request' && head.httpFields === null;
    this.#previous = isGrpcCall && head.bytes <= REUSED_BYTES_MAX ? { fields, head } : null;
    return head;
  }

  #reusePrevious(fields: readonly Field[]): RequestHead | null {
    const previous = this.#previous;
    if (previous?.fields.length !== fields.length) return null;
    const at = fields.findIndex((field) => field[0] === 'grpc-timeout');
    const isSimilar = previous.fields.every(
      (old, index) =>
        old[0] === fields[index]?.[0] && (index === at || old[1] === fields[index][1]),
    );
    if (at < 0 || !isSimilar) return null;
    const timeout = (fields[at] as Field)[1];
    const timeoutMs = parseTimeoutMs(timeout);
    if (Number.isNaN(timeoutMs)) return null;
    const { head } = previous;
    const bytes = head.bytes - head.timeout.length + timeout.length;
    return { ...head, timeout, timeoutMs, bytes };
  }
}

/** Validates the fields of a block, and separates the headers of the transport from the metadata for the handler. */
function readRequest(fields: readonly Field[]): RequestHead {
  const headers = new Map<string, string>();
  let isValid = true;
  let pseudoCount = 0;
  for (const [index, [name, value]] of fields.entries()) {
    // Pseudo-headers come first, and each comes once.
    if (PSEUDO_HEADERS.has(name)) {
      isValid &&= index === pseudoCount && !headers.has(name) && !FORBIDDEN_IN_VALUE.test(value);
      pseudoCount += 1;
    } else isValid &&= isValidField(name, value);
    if (TRANSPORT_HEADERS.has(name) && !headers.has(name)) headers.set(name, value);
  }
  const httpFields = isGrpc(headers) ? null : fields;
  const metadata = new Metadata();
  if (httpFields === null)
    for (const [name, value] of fields)
      if (!TRANSPORT_HEADERS.has(name)) addMetadata(metadata, name, value);
  isValid &&= pseudoCount === 0 || REQUIRED_HEADERS.every((name) => headers.get(name));
  const timeout = headers.get('grpc-timeout');
  const kind = pseudoCount === 0 ? 'trailers' : 'request';
  return {
    kind: isValid ? kind : 'malformed',
    path: headers.get(':path') ?? '',
    authority: headers.get(':authority') ?? '',
    httpFields,
    encoding: headers.get('grpc-encoding') ?? 'identity',
    timeout: timeout ?? '',
    timeoutMs: timeout === undefined ? Infinity : parseTimeoutMs(timeout),
    contentLength: Number(headers.get('content-length')),
    metadata,
    bytes: fields.reduce((bytes, field) => bytes + sizeOf(field), 0),
  };
}

/** `application/grpc-web` is another protocol. */
function isGrpc(headers: ReadonlyMap<string, string>): boolean {
  const contentType = headers.get('content-type') ?? '';
  return headers.get(':method') === 'POST' && /^application\/grpc($|[+;])/.test(contentType);
}

function isValidField(name: string, value: string): boolean {
  if (name === 'te') return value === 'trailers';
  if (name === 'content-length') return /^\d+$/.test(value);
  return HEADER_NAME.test(name) && !HTTP_1_HEADERS.has(name) && !FORBIDDEN_IN_VALUE.test(value);
}

/**
 * Ignores fields that HTTP allows and gRPC does not, as grpc-js does. Unlike grpc-js, it never splits values at commas.
 */
function addMetadata(metadata: Metadata, name: string, value: string): void {
  if (!METADATA_NAME.test(name) || !METADATA_VALUE.test(value)) return;
  metadata.add(name, name.endsWith('-bin') ? Buffer.from(value, 'base64') : value);
}

function parseTimeoutMs(timeout: string): number {
  const [, count, unit = ''] = /^(\d{1,9}) *([HMSmun])$/.exec(timeout) ?? [];
  return Math.ceil(Number(count) * (MS_PER_TIMEOUT_UNIT[unit] ?? NaN));
}

const CONTENT_TYPE: Field = ['content-type', 'application/grpc'];
export const RESPONSE_HEADERS = encodeFields([[':status', '200'], CONTENT_TYPE]);
export const NOT_GRPC = encodeFields([[':status', '415']]);
export const OK: CallStatus = { code: status.OK, details: '' };
const OK_TRAILERS = encodeFields([['grpc-status', '0']]);

export function encodeTrailers(callStatus: CallStatus): Buffer {
  if (callStatus === OK) return OK_TRAILERS;
  const fields: Field[] = [
    ['grpc-status', String(callStatus.code)],
    ['grpc-message', encodeURI(sendableDetails(callStatus.details))],
  ];
  for (const [name, values] of Object.entries(callStatus.metadata?.toHttp2Headers() ?? {})) {
    for (const value of [values].flat()) fields.push([name, String(value)]);
  }
  return encodeFields(fields);
}

/** Encodes the headers that begin a call. `authority` is the `host:port` of the server. */
export function encodeRequest(path: string, authority: string, isSecure: boolean): Buffer {
  return encodeFields([
    [':method', 'POST'],
    [':scheme', isSecure ? 'https' : 'http'],
    [':path', path],
    [':authority', authority],
    CONTENT_TYPE,
    ['te', 'trailers'],
  ]);
}

export function readStatus(fields: readonly Field[]): CallStatus {
  const headers = new Map(fields);
  const code = headers.get('grpc-status') ?? '';
  if (code === '0') return OK;
  if (!/^[1-9]\d?$/.test(code)) {
    return {
      code: status.UNAVAILABLE,
      details: `the answer has no gRPC status (HTTP status: ${headers.get(':status') ?? 'none'})`,
    };
  }
  return { code: Number(code), details: unescape(headers.get('grpc-message') ?? '') };
}
