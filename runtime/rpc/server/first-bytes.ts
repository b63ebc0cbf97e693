/** Detects the protocol from a connection's first bytes. A wrong protocol gets an error that its client understands. */
import { constants } from 'node:http2';

/** The client's connection preface (RFC 9113, 3.4). */
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

export type FirstBytes =
  /** The HTTP/2 preface is complete, or TLS has begun. Further bytes belong to the session. */
  | { readonly kind: 'right' }
  /** A request in HTTP/1.1 has begun. */
  | { readonly kind: 'http1' }
  /** Correct so far, but more bytes are needed. */
  | { readonly kind: 'incomplete' }
  | { readonly kind: 'foreign'; readonly why: string; readonly answer: Buffer };

const TLS_HANDSHAKE = 0x16;
const TLS_HEADER_BYTES = 5;
/** Our own processes have the server name within so many bytes of their ClientHello. */
const HELLO_BYTES = 512;
const TLS_MAJOR = 0x03;
/** The fatal alert protocol_version (RFC 8446, 6.2). TLS clients show it as their error. */
const TLS_ALERT = Buffer.from([0x15, 0x03, 0x01, 0x00, 0x02, 0x02, 70]);
const HTTP_1_METHOD = /^[A-Z]{3,16} /;
const MAYBE_METHOD = /^[A-Z]{1,16}$/;
const PLAIN_GRPC = 'this port speaks gRPC, which is HTTP/2, without TLS';
const SECURE_GRPC = 'this port speaks gRPC over TLS; give the caller TLS_DIR, or a certificate';

/** For ports with TLS. */
export function readFirstOfTls(bytes: Buffer): FirstBytes {
  if (bytes[0] === TLS_HANDSHAKE) return { kind: hasServerName(bytes) ? 'right' : 'incomplete' };
  if (!beginsAsPreface(bytes)) return foreign(bytes, SECURE_GRPC);
  if (bytes.length < PREFACE.length) return { kind: 'incomplete' };
  const why = `it spoke gRPC without TLS; ${SECURE_GRPC}`;
  const answer = goAwayBytes(constants.NGHTTP2_INADEQUATE_SECURITY, why);
  return { kind: 'foreign', why, answer };
}

/** Whether the first record (RFC 8446, 5.1) has arrived as far as TlsGate reads it. */
function hasServerName(bytes: Buffer): boolean {
  if (bytes.length < TLS_HEADER_BYTES) return false;
  return bytes.length >= Math.min(TLS_HEADER_BYTES + bytes.readUInt16BE(3), HELLO_BYTES);
}

/** For HTTP/2, in plaintext or inside TLS. `takesHttp1`: this port also answers HTTP/1.1. */
export function readFirstBytes(bytes: Buffer, takesHttp1 = false): FirstBytes {
  if (beginsAsPreface(bytes)) {
    return { kind: bytes.length < PREFACE.length ? 'incomplete' : 'right' };
  }
  if (takesHttp1 && HTTP_1_METHOD.test(bytes.toString('latin1', 0, 17))) return { kind: 'http1' };
  return foreign(bytes, PLAIN_GRPC);
}

function beginsAsPreface(bytes: Buffer): boolean {
  const length = Math.min(bytes.length, PREFACE.length);
  return bytes.compare(PREFACE, 0, length, 0, length) === 0;
}

/** `here`: describes the protocol of this port. */
function foreign(bytes: Buffer, here: string): FirstBytes {
  const isTlsSoFar = bytes[0] === TLS_HANDSHAKE && (bytes[1] ?? TLS_MAJOR) === TLS_MAJOR;
  if (isTlsSoFar && bytes.length > 1) {
    return { kind: 'foreign', why: `it spoke TLS; ${here}`, answer: TLS_ALERT };
  }
  const start = bytes.toString('latin1', 0, 17);
  if (HTTP_1_METHOD.test(start)) {
    const why = `it spoke HTTP/1.1; ${here}`;
    const help = `${here}; /livez, /readyz and /metrics are on the HTTP port`;
    return { kind: 'foreign', why, answer: http1Refusal(help) };
  }
  if (isTlsSoFar || MAYBE_METHOD.test(start)) return { kind: 'incomplete' };
  const why = `it did not begin as HTTP/2 does; ${here}`;
  return { kind: 'foreign', why, answer: goAwayBytes(constants.NGHTTP2_PROTOCOL_ERROR, why) };
}

/** An answer in HTTP/1.1 to a connection that is refused. */
export function http1Refusal(why: string, status = '400 Bad Request'): Buffer {
  const text = `${why}\n`;
  return Buffer.from(
    `HTTP/1.1 ${status}\r\ncontent-type: text/plain; charset=utf-8\r\n` +
      `content-length: ${text.length}\r\nconnection: close\r\n\r\n${text}`,
    'latin1',
  );
}

const SETTINGS = 4;
const GOAWAY = 7;

/**
 * The error that a server sends before it closes a connection without a session:
 * the server's preface (an empty SETTINGS, RFC 9113, 3.4) and a GOAWAY (6.8) with the reason.
 */
export function goAwayBytes(code: number, reason: string): Buffer {
  const text = Buffer.from(reason, 'utf8');
  const goAway = Buffer.alloc(8 + text.length);
  // The first four bytes stay 0: no stream was processed.
  goAway.writeUInt32BE(code, 4);
  text.copy(goAway, 8);
  return Buffer.concat([frame(SETTINGS, Buffer.alloc(0)), frame(GOAWAY, goAway)]);
}

/** A frame of the connection itself: stream 0, no flags. */
function frame(type: number, payload: Buffer): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head.writeUInt8(type, 3);
  return Buffer.concat([head, payload]);
}
