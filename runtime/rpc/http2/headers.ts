/** The header blocks of a gRPC call. Sources: "gRPC over HTTP2"; RFC 9113, section 8. */
import { unescape } from 'node:querystring';
import { Metadata, status } from '@grpc/grpc-js';
import { sendableDetails } from '../server/call-boundary.js';
import { encodeFields, sizeOf, type Field } from './hpack.js';
import type { CallStatus } from './stream.js';

export interface RequestHead {
  /** `malformed` breaks the rules of HTTP/2. `trailers` has no pseudo-headers. */
  readonly kind: 'request' | 'trailers' | 'malformed';
  readonly path: string;
  /** All fields of a request that is not gRPC; null for gRPC. */
  readonly httpFields: readonly Field[] | null;
  readonly encoding: string;
  /** The value of `grpc-timeout`, and the same in ms. Infinity: there is none. NaN: it is invalid. */
  readonly timeout: string;
  readonly timeoutMs: number;
  /** NaN: there is none. */
  readonly contentLength: number;
  readonly metadata: Metadata;
  /** The size of all fields, as RFC 9113, 6.5.2 counts it. */
  readonly bytes: number;
}

const NAME = /^[-!#$%&'*+.^_`|~0-9a-z]+$/;
const NOT_IN_VALUE = /[\0\r\n]/;
const REQUIRED = [':method', ':scheme', ':path'];
const PSEUDO = new Set([...REQUIRED, ':authority']);
const OF_HTTP_1 = new Set([
  'connection',
  'proxy-connection',
  'keep-alive',
  'transfer-encoding',
  'upgrade',
]);
/** Handlers do not get these as metadata. */
const OF_TRANSPORT = new Set([
  ...PSEUDO,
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
const MS_PER_UNIT: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

export function readRequest(fields: readonly Field[]): RequestHead {
  const known = new Map<string, string>();
  const metadata = new Metadata();
  let isValid = true;
  let pseudo = 0;
  for (const [place, [name, value]] of fields.entries()) {
    // Pseudo-headers come first, and each comes once.
    if (PSEUDO.has(name))
      isValid &&= place === pseudo++ && !known.has(name) && !NOT_IN_VALUE.test(value);
    else isValid &&= isValidField(name, value);
    if (!OF_TRANSPORT.has(name)) addMetadata(metadata, name, value);
    else if (!known.has(name)) known.set(name, value);
  }
  isValid &&= pseudo === 0 || REQUIRED.every((name) => known.get(name));
  const timeout = known.get('grpc-timeout');
  return {
    kind: !isValid ? 'malformed' : pseudo === 0 ? 'trailers' : 'request',
    path: known.get(':path') ?? '',
    httpFields: isGrpc(known.get('content-type')) ? null : fields,
    encoding: known.get('grpc-encoding') ?? 'identity',
    timeout: timeout ?? '',
    timeoutMs: timeout === undefined ? Infinity : millisecondsOf(timeout),
    contentLength: Number(known.get('content-length')),
    metadata,
    bytes: fields.reduce((bytes, field) => bytes + sizeOf(field), 0),
  };
}

export function isGrpc(contentType = ''): boolean {
  return contentType.startsWith('application/grpc');
}

function isValidField(name: string, value: string): boolean {
  if (name === 'te') return value === 'trailers';
  if (name === 'content-length') return /^\d+$/.test(value);
  return NAME.test(name) && !OF_HTTP_1.has(name) && !NOT_IN_VALUE.test(value);
}

/** Ignores fields that HTTP allows and gRPC does not, as grpc-js does. Unlike it, this splits no value at commas. */
function addMetadata(metadata: Metadata, name: string, value: string): void {
  if (!METADATA_NAME.test(name) || !METADATA_VALUE.test(value)) return;
  metadata.add(name, name.endsWith('-bin') ? Buffer.from(value, 'base64') : value);
}

function millisecondsOf(timeout: string): number {
  const [, count, unit = ''] = /^(\d{1,9}) *([HMSmun])$/.exec(timeout) ?? [];
  return Math.floor(Number(count) * (MS_PER_UNIT[unit] ?? NaN));
}

const CONTENT_TYPE: Field = ['content-type', 'application/grpc'];
export const RESPONSE_HEADERS = encodeFields([[':status', '200'], CONTENT_TYPE]);
export const NOT_GRPC = encodeFields([[':status', '415']]);
export const OK: CallStatus = { code: status.OK, details: '' };
const OK_TRAILERS = encodeFields([['grpc-status', '0']]);

export function encodeTrailers(end: CallStatus): Buffer {
  if (end === OK) return OK_TRAILERS;
  const fields: Field[] = [
    ['grpc-status', String(end.code)],
    ['grpc-message', encodeURI(sendableDetails(end.details))],
  ];
  for (const [name, values] of Object.entries(end.metadata?.toHttp2Headers() ?? {})) {
    for (const value of [values].flat()) fields.push([name, String(value)]);
  }
  return encodeFields(fields);
}

/** `authority`: `host:port` of the server. */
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

/** The status of a call that ends with these fields. */
export function readStatus(fields: readonly Field[]): CallStatus {
  const known = new Map(fields);
  const code = known.get('grpc-status') ?? '';
  if (code === '0') return OK;
  if (!/^[1-9]\d?$/.test(code)) {
    return {
      code: status.UNAVAILABLE,
      details: `the answer has no gRPC status (HTTP status: ${known.get(':status') ?? 'none'})`,
    };
  }
  return { code: Number(code), details: unescape(known.get('grpc-message') ?? '') };
}
