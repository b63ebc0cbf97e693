/**
 * Tracks a server's envelope streams (one long gRPC call per client or proxy, with all its requests), and takes their
 * frames through the admission. If a client does not read its replies, has too many unanswered requests, or has no more
 * memory in the pool, its stream is paused until it has caught up. Other clients are not delayed.
 */
import { status } from '@grpc/grpc-js';
import type { Admitted } from '#core/admission/admission.js';
import { StreamAdmission, type StreamAdmissionPorts } from '#core/admission/stream-admission.js';
import { PROGRAM } from '#core/identity/versions.js';
import type { Reservation } from '#core/memory/client-memory.js';
import type { Caller, NodeState, Reply, Request } from '#core/envelope/frames.js';
import { CALL_BYTES, reserveFor } from '../limits/port-memory.js';
import { internalError } from '../server/call-boundary.js';
import type { RejectionListener } from '../server/rejection-log.js';
import { hostOf } from '../caller.js';
import { encodeState, encodeWelcome } from './codec.js';
import { sanitizeCallers, type Sender } from './trust-boundary.js';
import { serveEnvelopeStream, type EnvelopeConnection, type EnvelopeHandler } from './server.js';
import type { GrpcServer } from '../server/grpc-server.js';

/** A stream is paused when its unsent replies exceed this size, or this fraction of the clients' memory. */
const PENDING_BYTES_MAX = 8 * 1024 * 1024;
const PENDING_FRACTION_MAX = 1 / 4;
const RESUME_CHECK_INTERVAL_MS = 20;
/** The estimated memory of a frame that is held, without its bytes. */
const FRAME_BYTES = 384;

/**
 * The events for the node or proxy. `connectionId` is positive and never reused. `address` is
 * the caller's IP address.
 */
export interface ClientEvents extends Pick<EnvelopeHandler, 'welcome' | 'servesOnlyProxies'> {
  /**
   * Reports a client or proxy that was refused, for example because it speaks another protocol or expects another
   * cluster.
   */
  readonly refused: RejectionListener;
  opened?(connectionId: number, address: string): void;
  requests(
    connectionId: number,
    requests: Admitted<readonly Request[]>,
    isProxy: boolean,
    address: string,
  ): void;
  /** Returns false while the process handles no events. The streams are then paused. */
  mayServe?(): boolean;
  /** The connection has closed, and none of its requests has a place in the fair queue any more. */
  closed(connectionId: number): void;
  /** How far to trust a caller that claims to be a proxy. With TLS, the server has already verified that claim. */
  readonly proxies: Sender;
}

interface ClientStream {
  readonly connection: EnvelopeConnection;
  readonly sender: Sender;
  /** The address and the certificate of the other end. */
  readonly caller: Caller;
  readonly requestsMax: number;
  readonly admission: StreamAdmission;
  /** The frames that wait until the process is ready, and their memory. */
  held: Request[];
  heldBytes: number;
  /** The memory reserved for the requests that are held or unanswered. */
  readonly memory: Reservation;
  /** True if `memory` exceeds the share of the pool that the stream's address may use. */
  isAboveShare: boolean;
  isPaused: boolean;
}

export class ClientStreams {
  readonly #streams = new Map<number, ClientStream>();
  readonly #server: GrpcServer;
  readonly #events: ClientEvents;
  readonly #pendingBytesMax: number;
  /** The origin and the nodes at the last call of `updateWelcome`. */
  #announced = '';

  constructor(server: GrpcServer, events: ClientEvents) {
    const { bytesMax } = server.requestLimits.memory;
    this.#server = server;
    this.#events = events;
    this.#pendingBytesMax = Math.min(PENDING_BYTES_MAX, bytesMax * PENDING_FRACTION_MAX);
    serveEnvelopeStream(server, {
      refused: events.refused,
      servesOnlyProxies: events.servesOnlyProxies,
      welcome: () => events.welcome(),
      opened: (connection, caller) => this.#open(connection, caller),
      // A message may also open calls and cancel them.
      framesMax: ({ id }) => {
        const stream = this.#streams.get(id);
        return (
          2 * (stream ?? events.welcome()).requestsMax + (stream?.admission.controlFramesMax ?? 0)
        );
      },
      onViolation: ({ address }, reason) => server.closeConnection(address, reason),
      requests: ({ id }, frames, bytes) => {
        const stream = this.#streams.get(id);
        if (stream !== undefined) this.#receive(stream, frames, bytes);
      },
      closed: ({ id }) => {
        const stream = this.#streams.get(id);
        stream?.held.splice(0);
        stream?.admission.close();
      },
    });
  }

  get size(): number {
    return this.#streams.size;
  }

  /** Sends replies, or drops them if the stream has closed. */
  reply(connectionId: number, replies: readonly Reply[]): void {
    const stream = this.#streams.get(connectionId);
    if (stream === undefined) return;
    stream.connection.send(replies);
    stream.admission.onReplies(replies);
    if (stream.memory.bytes > 0) queueMicrotask(() => countMemory(stream));
    if (stream.connection.pendingBytes > this.#pendingBytesMax) this.#pause(stream);
  }

  /** Returns the encoded bytes of replies that the client has not accepted yet. */
  unread(connectionId: number): number {
    return this.#streams.get(connectionId)?.connection.pendingBytes ?? 0;
  }

  publish(state: NodeState): void {
    const message = encodeState(state);
    for (const { connection } of this.#streams.values()) {
      if (connection.kind === 'proxy') connection.setPriorityMessage(message);
    }
  }

  /** Sends the clients a new `Welcome` if its origin or its nodes have changed. They need both if their proxy dies. */
  updateWelcome(): void {
    const welcome = this.#events.welcome();
    const announced = `${welcome.origin} ${welcome.nodes}`;
    if (announced === this.#announced) return;
    this.#announced = announced;

    const message = encodeWelcome({ ...welcome, ...PROGRAM });
    for (const { connection } of this.#streams.values()) {
      if (connection.kind === 'client' && !connection.isOver) connection.push(message);
    }
  }

  close(): void {
    for (const { connection } of this.#streams.values()) connection.end();
  }

  #open(connection: EnvelopeConnection, caller: Caller): void {
    const [server, events] = [this.#server, this.#events];
    const { id, address: peer } = connection;
    const address = hostOf(peer);
    const sender = connection.kind === 'proxy' ? events.proxies : 'client';
    const isProxy = sender !== 'client';
    const end = (details: string): void =>
      connection.end({ code: status.RESOURCE_EXHAUSTED, details });
    const ports: StreamAdmissionPorts = {
      now: () => performance.now(),
      after: (ms, run) => setTimeout(run, ms).unref(),
      // This may run in a timer, outside the guard of the stream.
      admit: (requests) => {
        try {
          events.requests(id, requests, isProxy, address);
        } catch (error) {
          connection.end(internalError('an envelope stream', error));
        }
      },
      refuse: (reply) => connection.sendOne(reply),
      onAbuse: (reason) => {
        end(reason);
        server.closeConnection(peer, reason);
      },
      onEnded: () => {
        this.#streams.delete(id);
        stream.memory.release();
        events.closed(id);
      },
    };
    const stream: ClientStream = {
      connection,
      sender,
      caller,
      requestsMax: events.welcome().requestsMax,
      admission: new StreamAdmission(server.admission, { connection: peer, isProxy }, ports),
      held: [],
      heldBytes: 0,
      memory: reserveFor(server.requestLimits.memory, peer, 'requests', end),
      isAboveShare: false,
      isPaused: false,
    };
    this.#streams.set(id, stream);
    events.opened?.(id, address);
  }

  #receive(stream: ClientStream, frames: Request[], bytes: number): void {
    sanitizeCallers(frames, stream.sender, stream.caller);
    stream.held = stream.held.length === 0 ? frames : stream.held.concat(frames);
    stream.heldBytes += bytes + frames.length * FRAME_BYTES;
    this.#passHeld(stream);
    // This check comes last, because a client at its limit may still send a ping, which is answered at once.
    if (this.#isBehind(stream, 1)) this.#pause(stream);
  }

  #passHeld(stream: ClientStream): void {
    if (stream.held.length > 0 && this.#events.mayServe?.() !== false) {
      stream.heldBytes = 0;
      stream.admission.receive(stream.held.splice(0));
    }
    countMemory(stream);
  }

  /** Returns true if the stream must not be read, for example because it exceeds `fraction` of one of its limits. */
  #isBehind(
    { admission, held, isAboveShare, connection, requestsMax }: ClientStream,
    fraction: number,
  ): boolean {
    return (
      held.length > 0 ||
      // If no request waits for admission, keep reading the stream: unanswered requests may need a flow-control credit
      // from the client.
      (isAboveShare && admission.hasWaiting) ||
      admission.unansweredCount > requestsMax * fraction ||
      connection.pendingBytes > this.#pendingBytesMax * fraction
    );
  }

  /** Stops reading from a stream until it is back at half of its limits. */
  #pause(stream: ClientStream): void {
    if (stream.isPaused) return;
    stream.isPaused = true;
    const { connection } = stream;
    connection.pause();
    const timer = setInterval(() => {
      this.#passHeld(stream);
      if (!connection.isOver && this.#isBehind(stream, 1 / 2)) return;
      clearInterval(timer);
      stream.isPaused = false;
      if (!connection.isOver) connection.resume();
    }, RESUME_CHECK_INTERVAL_MS);
  }
}

/** This may resume other calls, so it must not run during an event of the node or the router. */
function countMemory(stream: ClientStream): void {
  const { memory, admission, heldBytes } = stream;
  const usedBytes = heldBytes + admission.unansweredBytes;
  // The memory of the stream's call covers a few small requests.
  const bytes = usedBytes > CALL_BYTES ? usedBytes : 0;
  // The requests have arrived, so they count in any case.
  if (bytes > memory.bytes) stream.isAboveShare = !memory.tryGrow(bytes);
  memory.resize(bytes);
}
