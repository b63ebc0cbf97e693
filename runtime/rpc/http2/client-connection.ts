/**
 * The client's side of our own HTTP/2. A proxy calls its nodes or the members of etcd with this code, which needs far
 * less CPU time for a call than grpc-js. A connection makes one attempt to connect, and never retries a call.
 */
import { connect, isIP, Socket, type LookupFunction } from 'node:net';
import { performance } from 'node:perf_hooks';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { experimental, status } from '@grpc/grpc-js';
import { CLIENT_LIMITS } from '../transport/channel-options.js';
import type { ClientTlsOptions } from '../transport/client-tls.js';
import { PREFACE } from '../server/protocol-detection.js';
import { HOST_NAMES, explainLookupError, type HostNames } from '../transport/host-names.js';
import { goAwayReason } from '../transport/stream-end.js';
import { UploadProgress } from '../transport/upload-progress.js';
import { Connection, BORROWED_DATA } from './connection.js';
import type { FrameReader } from './frame-reader.js';
import {
  ErrorCode,
  Flag,
  FRAME_BYTES_MAX,
  FrameType,
  GOAWAY_FIXED_BYTES,
  INT31_MAX,
  NO_BYTES,
  PING_BYTES,
  Setting,
} from './frames.js';
import { encodeRequest, OK, readStatus } from './headers.js';
import { encodeFields, HeaderDecoder, type Field } from './hpack.js';
import { Stream, type CallStatus, type StreamListener } from './stream.js';

export interface ClientOptions {
  /** Without TLS options, the connection is plaintext. */
  readonly tls?: ClientTlsOptions;
  /** The default is the resolver that this process shares. */
  readonly names?: HostNames | undefined;
  /** The size of the largest response. The default is in CLIENT_LIMITS. */
  readonly messageBytesMax?: number;
  /** The time between two PINGs, and also the timeout for the answer to a PING. The defaults are in CLIENT_LIMITS. */
  readonly keepaliveMs?: number | undefined;
  /** The keepalive starts after the handshake, or after this time. The default is 0. */
  readonly handshakeMs?: number;
  /** The handshake of TCP or TLS is complete. */
  readonly handshakeAdvanced?: () => void;
  /** More bytes of the response to a unary call have arrived, but not all. */
  readonly receiving?: () => void;
  /** The server has read another part of a slow upload. This option causes PINGs, more than etcd allows. */
  readonly uploadAdvanced?: () => void;
  /** An open connection to use, on which the preface was already sent. The fuzzer and tests pass one in memory. */
  readonly socket?: Socket;
}

export interface CallEvents {
  /** Reports the memory of a message that has not arrived completely. */
  readonly buffered?: (bytes: number) => void;
  readonly received: (message: Buffer) => void;
  /** More bytes of a message have arrived, but not all. */
  readonly receiving?: () => void;
  /** This is the last event. It never comes before `open` has returned. */
  ended(end: CallStatus): void;
}

/** A call has ended with a status other than OK. */
class CallError extends Error implements CallStatus {
  readonly code: number;
  readonly details: string;

  constructor({ code, details }: CallStatus) {
    super(details);
    this.code = code;
    this.details = details;
  }
}

const TICK_MS = 1_000;
/** The content of the PINGs between data. Those of the keepalive have only zeros. */
const UPLOAD_PING = Buffer.alloc(PING_BYTES, 1);
/** On a slow line, only little data may be on its way, because our answers to the server's PINGs wait behind it. */
const SLOW_LINE_PINGS_MAX = 12;
/**
 * A message buffer may be this many times larger than the bytes received so far.
 * It is high because a client trusts its server.
 */
const RESPONSE_BUFFER_FACTOR = 64;
const NO_FIELDS: readonly Field[] = [];
const NO_STATUS: CallStatus = {
  code: status.INTERNAL,
  details: 'the call ended without an answer',
};
const NO_MEMORY: CallStatus = {
  code: status.CANCELLED,
  details: 'there is no memory for the response',
};
const TIMED_OUT: CallStatus = { code: status.DEADLINE_EXCEEDED, details: 'Deadline exceeded' };

export class ClientConnection extends Connection {
  /** Why the connection accepts no more calls, or null while it accepts them. */
  refusal: CallStatus | null = null;
  readonly #address: string;
  readonly #isSecure: boolean;
  readonly #decoder = new HeaderDecoder(CLIENT_LIMITS.headerListBytesMax, readStatus);
  readonly #headerBlocksByPath = new Map<string, HeaderBlock>();
  /** Calls that wait until the server accepts more streams, with their header blocks. */
  readonly #queuedCalls = new Map<Stream, Buffer>();
  #handshakeMsLeft: number;
  /** Whether a part of a unary response has arrived since the last tick. */
  #isReceiving = false;
  readonly #onReceiving: () => void;
  readonly #upload: UploadProgress | undefined;
  /** Gets the answer to each PING between data, the oldest first. */
  readonly #uploadPings: ((isAnswered: boolean) => void)[] = [];

  /**
   * Connects to `address` (`host:port`). Calls may begin at once. If the connection fails,
   * the calls end as UNAVAILABLE.
   */
  constructor(address: string, options: ClientOptions = {}) {
    const {
      tls = null,
      names = HOST_NAMES,
      messageBytesMax = CLIENT_LIMITS.messageBytesMax,
      keepaliveMs,
      handshakeMs = 0,
      handshakeAdvanced,
    } = options;
    super(
      options.socket ?? dial(address, tls, names),
      {
        ...CLIENT_LIMITS,
        messageBytesMax,
        ...(keepaliveMs && { keepaliveMs, keepaliveTimeoutMs: keepaliveMs }),
      },
      TICK_MS,
      [
        [Setting.enablePush, 0],
        [Setting.initialWindowSize, CLIENT_LIMITS.windowBytes],
      ],
    );
    this.#address = address;
    this.#isSecure = tls !== null;
    this.#handshakeMsLeft = handshakeMs;
    this.#upload = options.uploadAdvanced && this.#trackUpload(options.uploadAdvanced);
    this.#onReceiving = () => {
      this.#isReceiving = true;
      options.receiving?.();
    };
    if (handshakeAdvanced !== undefined)
      this.socket.once('connect', handshakeAdvanced).once('secureConnect', handshakeAdvanced);
  }

  /** Whether another call can begin without waiting for an open call to end. */
  get hasRoom(): boolean {
    const calls = this.streams.size + this.#queuedCalls.size;
    return this.refusal === null && calls < Math.min(this.theirStreamsMax, STREAMS_MAX);
  }

  get remoteAddress(): string {
    return this.socket.remoteAddress ?? '';
  }

  /** Begins a call of the method `path`, such as `/etcdserverpb.KV/Put`. */
  open(path: string, events: CallEvents, metadata = NO_FIELDS): Stream {
    const stream = new Stream(this);
    stream.bufferFactor = RESPONSE_BUFFER_FACTOR;
    stream.listener = new ClientCall(this, stream, events);
    const block = this.#encodeHeaders(path, metadata);
    if (this.refusal !== null) setImmediate(() => stream.close(this.refusal));
    else if (this.#queuedCalls.size === 0 && this.#canOpenStream) this.#openStream(stream, block);
    else this.#queuedCalls.set(stream, block);
    return stream;
  }

  /**
   * Makes a unary call, and rejects with a CallError if it fails. A `timeoutMs` of 0 means no timeout. `mayHold` is
   * called with the memory of the response while it arrives, and cancels the call by returning false.
   */
  call(
    path: string,
    request: Uint8Array,
    metadata = NO_FIELDS,
    timeoutMs = 0,
    mayHold?: (bytes: number) => boolean,
  ): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      let response: Buffer | null = null;
      const timer =
        timeoutMs === 0 ? undefined : setTimeout(() => this.end(stream, TIMED_OUT), timeoutMs);
      const events: CallEvents = {
        received: (message) => {
          response = message;
        },
        receiving: this.#onReceiving,
        buffered: (bytes) => {
          if (mayHold?.(bytes) === false) this.end(stream, NO_MEMORY);
        },
        ended: (end) => {
          clearTimeout(timer);
          if (end === OK && response !== null) resolve(response);
          else reject(new CallError(end === OK ? NO_STATUS : end));
        },
      };
      const stream = this.open(path, events, metadata);
      // `mayHold` then learns the whole size with the first frame, and the response is never copied to a larger buffer.
      if (mayHold !== undefined) stream.bufferFactor = Infinity;
      stream.write(request, null, true);
    });
  }

  /** Ends a call with this status. If the call is still open at the server, resets its stream. */
  end(stream: Stream, end: CallStatus): void {
    // A stream has the id 0 until it is opened.
    if (stream.id === 0) this.#queuedCalls.delete(stream);
    const isOver = stream.hasSentEnd && stream.hasReceivedEnd;
    if (isOver || !this.streams.has(stream.id)) this.remove(stream, end);
    else this.reset(stream.id, ErrorCode.cancel, end);
  }

  askToOpenWindow(): boolean {
    return true;
  }

  finished(): void {
    // The call continues until the server ends it.
  }

  override room(): number {
    const isFull = this.#upload?.isLineSlow && this.#upload.unansweredPings >= SLOW_LINE_PINGS_MAX;
    return isFull ? 0 : super.room();
  }

  override countSent(bytes: number): void {
    super.countSent(bytes);
    this.#upload?.onSent(bytes);
  }

  #trackUpload(advanced: () => void): UploadProgress {
    const now = (): number => performance.now();
    const ping = (done: (isAnswered: boolean) => void): void => {
      this.#uploadPings.push(done);
      this.output().add(FrameType.ping, 0, 0, UPLOAD_PING);
    };
    // `output` schedules a flush for the data that has waited for an answer.
    return new UploadProgress({ ping, advanced, now, lineMs: now }, () => this.output());
  }

  protected handleHeaders({ stream: id, flags, bytes, start, end }: FrameReader): void {
    const callStatus = this.#decoder.decode(bytes, start, end);
    const stream = this.findStream(id);
    if (!(stream?.listener instanceof ClientCall) || (flags & Flag.endStream) === 0) return;
    stream.listener.status = callStatus ?? NO_STATUS;
    this.deliver(stream, NO_BYTES, 0, 0, true);
  }

  /** Removes the streams with a complete response first, so that they deliver that response instead of failing. */
  protected override handleDisconnect(details: string): void {
    for (const [id, stream] of this.streams) if (stream.hasReceivedEnd) this.streams.delete(id);
    super.handleDisconnect(details);
  }

  protected override handleReset(stream: Stream, code: number): void {
    // After a complete answer, a reset only says that the server reads no more (RFC 9113, 8.1).
    if (!stream.hasReceivedEnd) super.handleReset(stream, code);
  }

  protected handleControl({ type, content }: FrameReader): void {
    if (type === FrameType.settings) this.#advanceQueue();
    if (type === FrameType.ping && UPLOAD_PING.equals(content)) this.#uploadPings.shift()?.(true);
    if (type !== FrameType.goAway) return;
    const code = content.readUInt32BE(4);
    const reason = goAwayReason(code, content.subarray(GOAWAY_FIXED_BYTES));
    // After a graceful GOAWAY, the server still answers the streams up to the given id. After an error, all calls end.
    const lastStreamId = code === ErrorCode.none ? content.readInt32BE(0) & INT31_MAX : 0;
    this.#stopAcceptingCalls(reason);
    for (const stream of this.streams.values())
      if (stream.id > lastStreamId) this.remove(stream, reason);
    this.#advanceQueue();
  }

  protected onStreamRemoved(): void {
    this.#advanceQueue();
  }

  /** Begins the waiting calls that now have room, or closes a connection that has finished its last call. */
  #advanceQueue(): void {
    if (this.refusal !== null && this.streams.size === 0) this.destroy(this.refusal.details);
    if (this.#queuedCalls.size === 0) return;
    for (const [stream, block] of this.#queuedCalls) {
      if (!this.#canOpenStream) return;
      this.#queuedCalls.delete(stream);
      this.#openStream(stream, block);
    }
  }

  /**
   * Stops the keepalive clock while there is no call, because etcd closes an idle connection that sends PINGs.
   * The clock also stops while a long response arrives, because the answer to a PING waits behind that response.
   */
  protected override tick(ms: number): void {
    this.#handshakeMsLeft -= ms;
    if (!this.hasSettings && this.#handshakeMsLeft > 0) return;
    const isIdle = this.streams.size + this.#queuedCalls.size === 0;
    super.tick(isIdle || this.#isReceiving ? 0 : ms);
    this.#isReceiving = false;
  }

  protected override close(reason: CallStatus): void {
    this.#stopAcceptingCalls(reason);
    super.close(reason);
  }

  #stopAcceptingCalls(reason: CallStatus): void {
    this.refusal ??= reason;
    const waiting = [...this.#queuedCalls.keys()];
    this.#queuedCalls.clear();
    for (const stream of waiting) stream.close(reason);
  }

  /** SETTINGS arrive only after the certificate of the server was checked, so no call is sent to an impostor. */
  get #canOpenStream(): boolean {
    return this.hasSettings && this.streams.size < Math.min(this.theirStreamsMax, STREAMS_MAX);
  }

  #openStream(stream: Stream, block: Buffer): void {
    // The streams of a client have odd ids (RFC 9113, 5.1.1).
    this.add(stream, this.lastStreamId === 0 ? 1 : this.lastStreamId + 2);
    this.sendHeaders(stream, block, false);
    this.schedule(stream);
    if (stream.id === INT31_MAX)
      this.#stopAcceptingCalls({
        code: status.UNAVAILABLE,
        details: 'the connection has used all its stream ids',
      });
  }

  #encodeHeaders(path: string, metadata: readonly Field[]): Buffer {
    const cached = this.#headerBlocksByPath.get(path);
    if (cached?.metadata === metadata) return cached.block;
    const fixedHeaders = cached?.fixedHeaders ?? encodeRequest(path, this.#address, this.#isSecure);
    const block = Buffer.concat([fixedHeaders, encodeFields(metadata)]);
    this.#headerBlocksByPath.set(path, { fixedHeaders, metadata, block });
    return block;
  }
}

interface HeaderBlock {
  readonly fixedHeaders: Buffer;
  readonly metadata: readonly Field[];
  readonly block: Buffer;
}

/**
 * The limit for open streams. It applies even if the server has no limit, because headers have no flow control and
 * would fill the output buffer.
 */
const STREAMS_MAX = 1_024;

/** Passes the events of a stream to the caller, and ends the call with the status from its trailers. */
class ClientCall implements StreamListener {
  status = NO_STATUS;
  readonly received: CallEvents['received'];

  constructor(
    readonly connection: ClientConnection,
    readonly stream: Stream,
    readonly events: CallEvents,
  ) {
    this.received = events.received;
  }

  receiving(): void {
    this.events.receiving?.();
  }

  buffered(bytes: number): void {
    this.events.buffered?.(bytes);
  }

  halfClosed(): void {
    this.connection.end(this.stream, this.status);
  }

  unreadable(problem: CallStatus): void {
    this.connection.end(this.stream, problem);
  }

  closed(reason: CallStatus | null): void {
    this.events.ended(reason ?? NO_STATUS);
  }
}

/**
 * Plaintext connections share this buffer. A new buffer for each read would cause frequent full garbage collections.
 */
const READ_BUFFER = Buffer.allocUnsafeSlow(256 * 1024);

/**
 * Emits bytes of the reused read buffer, or queues a copy while the socket is paused.
 * `true` tells Node to keep reading.
 */
function emitBorrowed(socket: Socket, bytes: Buffer): true {
  if (socket.isPaused() || socket.readableLength > 0) socket.push(Buffer.from(bytes));
  else socket.emit(BORROWED_DATA, bytes);
  return true;
}

/** Opens a socket and sends the preface. It never throws: the socket emits the error. */
function dial(address: string, tls: ClientTlsOptions, names: HostNames): Socket {
  const { host = '', port = 0 } = experimental.splitHostPort(address) ?? {};
  const lookup: LookupFunction = (_host, _options, callback) => {
    names.addressesOf(host).then(
      (addresses) =>
        callback(
          null,
          addresses.map((ip) => ({ address: ip, family: isIP(ip) })),
        ),
      (error: unknown) => callback(new Error(explainLookupError(error)), []),
    );
  };
  try {
    if (host === '' || port === 0) throw new Error(`'${address}' is not host:port`);
    // A TLS socket needs its own buffer, because it may deliver a record while another socket's
    // bytes are being handled.
    const buffer = tls === null ? READ_BUFFER : Buffer.allocUnsafeSlow(FRAME_BYTES_MAX);
    const onread = {
      buffer,
      callback: (length: number) => emitBorrowed(socket, buffer.subarray(0, length)),
    };
    const options = { host, port, lookup, autoSelectFamily: true, onread };
    const socket: Socket =
      tls === null ? connect(options) : connectTls({ ...options, ...tls, ALPNProtocols: ['h2'] });
    if (socket instanceof TLSSocket)
      socket.once('secureConnect', () => tls?.closeWhenRevoked(socket));
    socket.setNoDelay(true).write(PREFACE);
    return socket;
  } catch (error) {
    return new Socket().destroy(error as Error);
  }
}
