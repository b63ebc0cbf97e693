/**
 * A minimal gRPC client for unary calls, for tests. It shares no code with the HTTP/2 of the servers, so it can't share
 * their mistakes. Sources: RFC 9113 (HTTP/2), RFC 7541 (HPACK), etcd's rpc.proto.
 */
import { connect, type Socket } from 'node:net';
import { once } from 'node:events';
import { literalFields } from './header-fields.js';

const FRAME_HEADER_BYTES = 9;
const MESSAGE_PREFIX_BYTES = 5;
const FRAME = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  window: 8,
} as const;
const END_STREAM = 0x1;
const END_HEADERS = 0x4;
const ACK = 0x1;
const WINDOW_BYTES = 0x3fffffff;

/** The server answered with a status other than 0. */
export class StatusError extends Error {
  readonly code: number;

  constructor(code: number, text: string) {
    super(text);
    this.code = code;
  }
}

interface Waiting {
  resolve(message: Buffer): void;
  reject(error: Error): void;
  /** The message so far, with its prefix. A stream without one has an error in its trailers. */
  received: Buffer | null;
}

export class EtcdConnection {
  readonly #socket: Socket;
  readonly #authority: string;
  readonly #waiting = new Map<number, Waiting>();
  #received: Buffer = Buffer.alloc(0);
  #nextStream = 1;
  #outgoing: Buffer[] = [];
  #flushing = false;

  private constructor(socket: Socket, authority: string) {
    this.#socket = socket;
    this.#authority = authority;
  }

  /** `address`: `host:port` of a member's client URL. */
  static async open(address: string): Promise<EtcdConnection> {
    const [host = '', port = ''] = address.split(':');
    const socket = connect({ host, port: Number(port), noDelay: true });
    await once(socket, 'connect');
    const connection = new EtcdConnection(socket, address);
    connection.#begin();
    return connection;
  }

  put(key: Uint8Array, value: Uint8Array): Promise<unknown> {
    const message = Buffer.concat([bytesField(1, key), bytesField(2, value)]);
    return this.call('/etcdserverpb.KV/Put', message);
  }

  range(key: Uint8Array, serializable: boolean): Promise<unknown> {
    const flag = serializable ? Buffer.from([7 << 3, 1]) : Buffer.alloc(0);
    return this.call('/etcdserverpb.KV/Range', Buffer.concat([bytesField(1, key), flag]));
  }

  /**
   * `path`: such as `/etcdserverpb.KV/Put`. `token`: the login of a user. Resolves with the encoded answer; rejects with a
   * `StatusError`.
   */
  call(path: string, message: Uint8Array, token = ''): Promise<Buffer> {
    if (this.isClosed) return Promise.reject(new Error('the connection is closed'));
    const stream = this.#nextStream;
    this.#nextStream += 2;
    const prefixed = Buffer.alloc(MESSAGE_PREFIX_BYTES + message.length);
    prefixed.writeUInt32BE(message.length, 1);
    prefixed.set(message, MESSAGE_PREFIX_BYTES);
    const login = token === '' ? [] : [literal('token', token)];
    const headers = Buffer.concat([this.#headers(path), ...login]);
    this.#write(frame(FRAME.headers, END_HEADERS, stream, headers));
    this.#write(frame(FRAME.data, END_STREAM, stream, prefixed));
    return new Promise((resolve, reject) => {
      this.#waiting.set(stream, { resolve, reject, received: null });
    });
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  close(): void {
    this.#socket.destroy();
  }

  #begin(): void {
    const settings = Buffer.alloc(12);
    settings.writeUInt16BE(1, 0); // HEADER_TABLE_SIZE 0: what the server sends needs no state to skip
    settings.writeUInt16BE(4, 6); // INITIAL_WINDOW_SIZE
    settings.writeUInt32BE(WINDOW_BYTES, 8);
    this.#write(Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'));
    this.#write(frame(FRAME.settings, 0, 0, settings));
    const window = Buffer.alloc(4);
    window.writeUInt32BE(WINDOW_BYTES);
    this.#write(frame(FRAME.window, 0, 0, window));
    this.#socket.on('data', (data) => {
      this.#receive(data);
    });
    this.#socket.on('close', () => {
      this.#fail(new Error(`etcd at ${this.#authority} closed the connection`));
    });
    this.#socket.on('error', () => this.#socket.destroy());
  }

  readonly #headerBlocks = new Map<string, Buffer>();

  #headers(path: string): Buffer {
    let block = this.#headerBlocks.get(path);
    if (block === undefined) {
      block = Buffer.concat([
        Buffer.from([0x83, 0x86]), // :method POST, :scheme http
        literal(':path', path),
        literal(':authority', this.#authority),
        literal('te', 'trailers'),
        literal('content-type', 'application/grpc'),
      ]);
      this.#headerBlocks.set(path, block);
    }
    return block;
  }

  #write(data: Buffer): void {
    this.#outgoing.push(data);
    if (this.#flushing) return;
    this.#flushing = true;
    setImmediate(() => {
      this.#flushing = false;
      this.#socket.write(Buffer.concat(this.#outgoing));
      this.#outgoing = [];
    });
  }

  #receive(data: Buffer): void {
    const all = this.#received.length === 0 ? data : Buffer.concat([this.#received, data]);
    let at = 0;
    while (all.length - at >= FRAME_HEADER_BYTES) {
      const end = at + FRAME_HEADER_BYTES + all.readUIntBE(at, 3);
      if (end > all.length) break;
      this.#frame(all, at, end);
      at = end;
    }
    this.#received = all.subarray(at);
  }

  #frame(all: Buffer, at: number, end: number): void {
    const type = all[at + 3];
    const flags = all[at + 4] ?? 0;
    const stream = all.readUInt32BE(at + 5) & 0x7fffffff;
    const payload = all.subarray(at + FRAME_HEADER_BYTES, end);
    if (type === FRAME.settings && (flags & ACK) === 0) {
      this.#write(frame(FRAME.settings, ACK, 0, Buffer.alloc(0)));
    } else if (type === FRAME.ping && (flags & ACK) === 0) {
      this.#write(frame(FRAME.ping, ACK, 0, Buffer.from(payload)));
    } else if (type === FRAME.data) {
      this.#data(stream, payload);
    } else if (type === FRAME.reset) {
      this.#settle(stream, new Error('etcd reset the stream'));
    } else if (type === FRAME.goAway) {
      this.#fail(new Error('etcd is going away'));
    }
    if (type === FRAME.headers && (flags & END_STREAM) !== 0) {
      this.#settle(stream, failureIn(payload));
    }
  }

  #data(stream: number, part: Buffer): void {
    const waiting = this.#waiting.get(stream);
    if (waiting !== undefined && part.length > 0) {
      const { received } = waiting;
      waiting.received = received === null ? part : Buffer.concat([received, part]);
    }
    const window = Buffer.alloc(4);
    window.writeUInt32BE(Math.max(1, part.length));
    this.#write(frame(FRAME.window, 0, 0, window));
  }

  #settle(stream: number, error: Error | null): void {
    const waiting = this.#waiting.get(stream);
    if (waiting === undefined) return;
    this.#waiting.delete(stream);
    const { received } = waiting;
    if (error === null && received !== null)
      waiting.resolve(received.subarray(MESSAGE_PREFIX_BYTES));
    else waiting.reject(error ?? new Error('the server sent neither a message nor an error'));
  }

  #fail(error: Error): void {
    for (const stream of [...this.#waiting.keys()]) this.#settle(stream, error);
  }
}

function failureIn(trailers: Buffer): StatusError | null {
  const fields = literalFields(trailers);
  const code = Number(fields.get('grpc-status') ?? 0);
  if (code === 0) return null;
  return new StatusError(code, decodeURIComponent(fields.get('grpc-message') ?? ''));
}

function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const whole = Buffer.alloc(FRAME_HEADER_BYTES + payload.length);
  whole.writeUIntBE(payload.length, 0, 3);
  whole[3] = type;
  whole[4] = flags;
  whole.writeUInt32BE(stream, 5);
  payload.copy(whole, FRAME_HEADER_BYTES);
  return whole;
}

/** A literal header field without indexing and Huffman coding. Name and value must be shorter than 127 bytes. */
function literal(name: string, value: string): Buffer {
  return Buffer.concat([
    Buffer.from([0, name.length]),
    Buffer.from(name),
    Buffer.from([value.length]),
    Buffer.from(value),
  ]);
}

/** A protobuf field of type bytes, shorter than 16 KiB. */
function bytesField(number: number, bytes: Uint8Array): Buffer {
  const { length } = bytes;
  const size = length < 0x80 ? [length] : [(length & 0x7f) | 0x80, length >> 7];
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...size]), bytes]);
}
