/**
 * Detects the protocol of a new connection from its first bytes, for `ConnectionGate`. A client with the wrong protocol
 * gets an error in its own protocol, so that the user sees the cause and not only a closed connection.
 */
import { constants } from 'node:http2';
import { FrameBuffer } from '../http2/frames.js';

/** The client's connection preface (RFC 9113, 3.4). */
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

export type Detection =
  /** The HTTP/2 preface is complete, or TLS has begun. */
  | { readonly kind: 'expected' }
  | { readonly kind: 'http1' }
  | { readonly kind: 'incomplete' }
  /** The port does not serve this protocol. `reason` is for the log, and `answer` is for the client. */
  | { readonly kind: 'unsupported'; readonly reason: string; readonly answer: Buffer };

const TLS_HANDSHAKE = 0x16;
const TLS_HEADER_BYTES = 5;
const TLS_LENGTH_OFFSET = 3;
/** Relevo's processes send the server name within this many bytes of their ClientHello. */
const HELLO_BYTES = 512;
const TLS_MAJOR_VERSION = 0x03;
/** The fatal alert protocol_version (RFC 8446, 6.2). TLS clients show it as their error. */
const TLS_ALERT = Buffer.from([0x15, 0x03, 0x01, 0x00, 0x02, 0x02, 70]);
const HTTP_1_METHOD = /^[A-Z]{3,16} /;
/** The longest match of HTTP_1_METHOD, with its space. */
const METHOD_BYTES_MAX = 17;
const PARTIAL_METHOD = /^[A-Z]{1,16}$/;
const PLAINTEXT_PORT_HINT = 'this port speaks gRPC, which is HTTP/2, without TLS';
const TLS_PORT_HINT = 'this port speaks gRPC over TLS; give the caller TLS_DIR, or a certificate';

export function detectTls(bytes: Buffer): Detection {
  if (bytes[0] === TLS_HANDSHAKE)
    return { kind: canReadServerName(bytes) ? 'expected' : 'incomplete' };
  if (!beginsAsPreface(bytes)) return detectWrongProtocol(bytes, TLS_PORT_HINT);
  if (bytes.length < PREFACE.length) return { kind: 'incomplete' };
  const reason = `it spoke gRPC without TLS; ${TLS_PORT_HINT}`;
  const answer = goAwayBytes(constants.NGHTTP2_INADEQUATE_SECURITY, reason);
  return { kind: 'unsupported', reason, answer };
}

/**
 * Returns true if enough of the first TLS record (RFC 8446, 5.1) has arrived for `TlsGate` to look for the server name.
 */
function canReadServerName(bytes: Buffer): boolean {
  if (bytes.length < TLS_HEADER_BYTES) return false;
  return (
    bytes.length >= Math.min(TLS_HEADER_BYTES + bytes.readUInt16BE(TLS_LENGTH_OFFSET), HELLO_BYTES)
  );
}

/**
 * Examines the first bytes of plaintext, or those inside TLS. `servesHttp1` says whether the port also serves HTTP/1.1.
 */
export function detectHttp(bytes: Buffer, servesHttp1 = false): Detection {
  if (beginsAsPreface(bytes)) {
    return { kind: bytes.length < PREFACE.length ? 'incomplete' : 'expected' };
  }
  if (servesHttp1 && HTTP_1_METHOD.test(bytes.toString('latin1', 0, METHOD_BYTES_MAX)))
    return { kind: 'http1' };
  return detectWrongProtocol(bytes, PLAINTEXT_PORT_HINT);
}

function beginsAsPreface(bytes: Buffer): boolean {
  const length = Math.min(bytes.length, PREFACE.length);
  return bytes.compare(PREFACE, 0, length, 0, length) === 0;
}

/**
 * Builds the error for a wrong protocol, or asks for more bytes to identify it. `portHint` names the correct protocol.
 */
function detectWrongProtocol(bytes: Buffer, portHint: string): Detection {
  const isTlsSoFar =
    bytes[0] === TLS_HANDSHAKE && (bytes[1] ?? TLS_MAJOR_VERSION) === TLS_MAJOR_VERSION;
  if (isTlsSoFar && bytes.length > 1) {
    return { kind: 'unsupported', reason: `it spoke TLS; ${portHint}`, answer: TLS_ALERT };
  }
  const start = bytes.toString('latin1', 0, METHOD_BYTES_MAX);
  if (HTTP_1_METHOD.test(start)) {
    const reason = `it spoke HTTP/1.1; ${portHint}`;
    const help = `${portHint}; /livez, /readyz and /metrics are on the HTTP port`;
    return { kind: 'unsupported', reason, answer: http1Refusal(help) };
  }
  if (isTlsSoFar || PARTIAL_METHOD.test(start)) return { kind: 'incomplete' };
  const reason = `it did not begin as HTTP/2 does; ${portHint}`;
  return {
    kind: 'unsupported',
    reason,
    answer: goAwayBytes(constants.NGHTTP2_PROTOCOL_ERROR, reason),
  };
}

export function http1Refusal(reason: string, status = '400 Bad Request'): Buffer {
  const text = `${reason}\n`;
  return Buffer.from(
    `HTTP/1.1 ${status}\r\ncontent-type: text/plain; charset=utf-8\r\n` +
      `content-length: ${text.length}\r\nconnection: close\r\n\r\n${text}`,
    'latin1',
  );
}

/**
 * Builds an HTTP/2 rejection: the mandatory first SETTINGS, and a GOAWAY with last stream 0,
 * as no stream was processed.
 */
export function goAwayBytes(code: number, reason: string): Buffer {
  const frames = new FrameBuffer();
  frames.addSettings([]);
  frames.addGoAway(0, code, reason);
  return frames.bytes.subarray(0, frames.length);
}
