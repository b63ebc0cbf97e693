/** gRPC on Node's own HTTP/2, so that a call can carry any bytes and any headers. */
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import { connect as connectTcp, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';

/** Where a connection comes from. */
export interface Origin {
  /** An address of this machine. */
  readonly address: string;
  /** With the client's certificate. Null: no TLS. */
  readonly tls: SecureContext | null;
}

export interface CallEvents {
  readonly message: (message: Buffer) => void;
  /** The headers or trailers of the response. */
  readonly headers: (headers: IncomingHttpHeaders) => void;
  readonly closed: () => void;
}

const HOST = '127.0.0.1';
const PREFIX_BYTES = 5;
/** Many inputs make the server close the connection. The `close` event follows each error. */
const ignore = (): void => undefined;

const tcpSockets = new WeakMap<Socket, Socket>();

export function openSocket(port: number, origin: Origin, protocol: 'h2' | 'http/1.1'): Socket {
  const socket = connectTcp({ host: HOST, port, localAddress: origin.address, noDelay: true });
  socket.on('error', ignore);
  if (origin.tls === null) return socket;
  const options = { socket, host: HOST, secureContext: origin.tls, ALPNProtocols: [protocol] };
  // The port for nodes has a certificate of another authority.
  const secure = connectTls({ ...options, rejectUnauthorized: false }).on('error', ignore);
  tcpSockets.set(secure, socket);
  return secure;
}

/** Sends a TCP reset, also below TLS. */
export function resetSocket(socket: Socket): void {
  if (!socket.destroyed) (tcpSockets.get(socket) ?? socket).resetAndDestroy();
}

export function openConnection(port: number, origin: Origin): ClientHttp2Session {
  return connect(`${origin.tls === null ? 'http' : 'https'}://${HOST}:${port}`, {
    createConnection: () => openSocket(port, origin, 'h2'),
    maxSessionMemory: 1_000,
  }).on('error', ignore);
}

/** Opens a call, and does not read its response. Throws if the connection is closed. */
export function openStream(
  connection: ClientHttp2Session,
  headers: OutgoingHttpHeaders,
): ClientHttp2Stream {
  const usual = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };
  return connection.request({ ...usual, ...headers }, { endStream: false }).on('error', ignore);
}

/** Null: the connection is closed. */
export function openCall(
  connection: ClientHttp2Session,
  headers: OutgoingHttpHeaders,
  events: CallEvents,
): ClientHttp2Stream | null {
  if (connection.closed || connection.destroyed) return null;
  const stream = openStream(connection, headers);
  let unread: Buffer = Buffer.alloc(0);
  stream.on('data', (data: Buffer) => {
    unread = Buffer.concat([unread, data]);
    while (unread.length >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + unread.readUInt32BE(1);
      if (unread.length < end) return;
      events.message(unread.subarray(PREFIX_BYTES, end));
      unread = unread.subarray(end);
    }
  });
  stream.on('response', events.headers).on('trailers', events.headers);
  return stream.on('close', () => {
    // A response that is not gRPC may contain a secret too.
    if (unread.length > 0) events.message(unread);
    events.closed();
  });
}

/** A length-prefixed message. `flag`: 1 if it is compressed. */
export function frame(message: Buffer, flag = 0, length = message.length): Buffer {
  const prefix = Buffer.alloc(PREFIX_BYTES, flag);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, message]);
}

/** Null: these headers do not end the call. */
export function statusIn(headers: IncomingHttpHeaders): { code: number; text: string } | null {
  const { 'grpc-status': code, 'grpc-message': text = '' } = headers;
  if (code === undefined) return null;
  const unescaped = String(text).replace(/%([0-9A-F]{2})/gi, (_, hex: string) =>
    String.fromCharCode(parseInt(hex, 16)),
  );
  return { code: Number(code), text: unescaped };
}
