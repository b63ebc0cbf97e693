/**
 * The stream on which this node sends Raft's messages to one peer. The link reconnects whenever the stream breaks.
 *
 * The first reconnect also shows whether the peer's process is gone: the port is closed, or a new process answers. A
 * follower that has lost its leader in this way starts an election without waiting for a timeout.
 *
 * Until it is closed, a link moves through three phases:
 * - Connecting: attempts alternate with a backoff, until the peer answers the greeting.
 * - Connected: messages are sent. If the stream breaks, the diagnosis begins.
 * - Diagnosing: the link redials at once, and then reports `lost` with what it has learned. If the peer has answered,
 *   the link is connected again. Otherwise it is connecting.
 */
import { status } from '@grpc/grpc-js';
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import type { DialFailure } from '#core/diagnostics/outage.js';
import type { TlsIdentity } from '../../tls/index.js';
import type { PeerGreeting } from '#proto/generated/relevo/v1/peer.js';
import { streamEnd, type StreamEnd } from '../transport/stream-end.js';
import { HOST_NAMES, type HostNames } from '../transport/host-names.js';
import type { MessageStream } from '../transport/message-stream.js';
import { dialStream } from '../transport/dial-stream.js';
import { peerTlsOptions } from '../transport/client-tls.js';
import {
  decodePeerAnswer,
  encodePeerFrames,
  encodePeerGreeting,
  peerFrameBytes,
  type PeerFrame,
} from './codec.js';
import { greetingMismatch } from './greeting.js';
import { NO_MEMBER, PEER_PATH } from './server.js';

export interface PeerLoss {
  /** True if the reconnect right after the loss was refused, so the peer's process is gone. */
  readonly redialRefused: boolean;
  /** True if the peer has restarted. Each start of a node has a new id, which is called its incarnation. */
  readonly newIncarnation: boolean;
  readonly message: string;
}

export interface PeerLinkEvents {
  /** The peer accepted the greeting (handshake). Messages sent from now on reach the peer while the stream lasts. */
  connected(greeting: PeerGreeting): void;
  /**
   * The stream broke, and a reconnect was tried to find out why. With `redialRefused` or `newIncarnation` the peer's
   * process is certainly gone. Otherwise the process may still run, and only the network has failed.
   */
  lost(loss: PeerLoss): void;
  /**
   * The peer has rejected this node, or is not the expected node. The link retries slowly, and does not repeat the same
   * report. `isNoMember` is true if the peer says that it leads, and that this node is not a member.
   */
  refused(message: string, isNoMember: boolean): void;
  /** The peer has read another part of a slow transfer, so it is alive. */
  progress?(): void;
  /** A batch of this size was passed to the transport. */
  sent?(bytes: number): void;
}

export interface PeerLinkOptions {
  readonly backoffMinMs?: number;
  readonly backoffMaxMs?: number;
  /** The delay between attempts while the peer rejects this node. */
  readonly refusedWaitMs?: number;
  /** The initial timeout for each step of the handshake (see `ConnectTimeout`). */
  readonly greetingTimeoutMs?: number;
  /** The limit for unsent bytes. Above this limit, messages are dropped. Raft tolerates lost messages. */
  readonly pendingBytesMax?: number;
  /** The TLS identity that this node presents to its peers, or null for plaintext connections. */
  readonly identity?: TlsIdentity | null;
  /** The default is the resolver that this process shares. */
  readonly names?: HostNames;
}

const DEFAULTS: Required<PeerLinkOptions> = {
  backoffMinMs: 20,
  backoffMaxMs: 500,
  refusedWaitMs: 2_000,
  greetingTimeoutMs: 2_000,
  pendingBytesMax: 64 * 1024 * 1024,
  identity: null,
  names: HOST_NAMES,
};

/** After this many quick reconnects without a conclusive result, a loss is reported with an unknown cause. */
const QUICK_RETRIES = 5;
const QUICK_RETRY_DELAY_MS = 5;

/** What the redial has shown about a lost stream. With `unknown`, the peer's process may still run. */
type LossCause = 'port-closed' | 'restarted' | 'unknown';

export class PeerLink {
  readonly #addresses: () => readonly string[];
  readonly #greeting: () => PeerGreeting;
  readonly #events: PeerLinkEvents;
  readonly #options: Required<PeerLinkOptions>;
  readonly #timeout: ConnectTimeout;

  /** The stream of the current attempt or connection. It is null between attempts, and after `close`. */
  #stream: MessageStream<PeerFrame> | null = null;
  #reconnectTimer: NodeJS.Timeout | undefined;
  #isClosed = false;
  /** The size of the messages that are not encoded yet. */
  #queuedBytes = 0;

  /** The number of consecutive failed attempts. It selects the address and the backoff, and limits quick retries. */
  #failureCount = 0;
  /** The error of the lost stream while the link is diagnosing, and null otherwise. */
  #unreportedLoss: string | null = null;
  #lastIncarnation: string | null = null;
  /** The address at which the peer last answered, or '' to begin with the first address. */
  #lastAddress = '';
  /** The rejection that was reported last, or '' if there was none since the last connection. */
  #lastRejection = '';
  #lastFailure: DialFailure | null = null;

  /**
   * Connects at once. `addresses` returns where the peer may listen, and the attempts try these addresses in turn.
   * `greeting` returns the handshake message for each attempt, whose `toNodeId` is the id of the peer.
   */
  constructor(
    addresses: () => readonly string[],
    greeting: () => PeerGreeting,
    events: PeerLinkEvents,
    options: PeerLinkOptions = {},
  ) {
    this.#addresses = addresses;
    this.#greeting = greeting;
    this.#events = events;
    this.#options = { ...DEFAULTS, ...options };
    this.#timeout = new ConnectTimeout(this.#options.greetingTimeoutMs);
    this.#connect();
  }

  get connected(): boolean {
    return this.#stream?.isGreeted ?? false;
  }

  /** The last failed attempt, or null if none has failed since the last connection. */
  get failure(): DialFailure | null {
    return this.#lastFailure;
  }

  /** Approximate number of bytes that are not sent yet. */
  get pendingBytes(): number {
    return this.#queuedBytes + (this.#stream?.pendingBytes ?? 0);
  }

  /**
   * Queues a message for the next batch. Messages keep their order. Returns false if the message was dropped, because
   * there is no connection or too much is pending.
   */
  send(message: PeerFrame): boolean {
    const bytes = peerFrameBytes(message);
    const stream = this.#stream;
    const { pendingBytesMax } = this.#options;
    // A message of any size can be sent while the link is at most half full.
    const countedBytes = Math.min(bytes, pendingBytesMax / 2);
    if (!stream?.isGreeted || this.pendingBytes + countedBytes > pendingBytesMax) return false;

    this.#queuedBytes += bytes;
    stream.sendOne(message);
    return true;
  }

  /**
   * Skips the backoff. Call this method when the peer has connected to this node, because the peer is then probably
   * reachable.
   */
  reconnectNow(): void {
    if (this.#stream !== null || this.#isClosed) return;
    clearTimeout(this.#reconnectTimer);
    this.#failureCount = 0;
    this.#lastAddress = '';
    this.#connect();
  }

  /** Replaces the open stream, to learn which process answers at the peer's address. `why` is reported as a loss. */
  redial(why: string): void {
    if (this.connected) this.#stream?.lose({ code: status.UNAVAILABLE, details: why });
  }

  /** Closes the link permanently. No event follows. */
  close(): void {
    this.#isClosed = true;
    this.#disconnect();
    clearTimeout(this.#reconnectTimer);
  }

  #connect(): void {
    const ours = this.#greeting();
    const { identity, names } = this.#options;
    const address = this.#nextAddress();
    if (address === undefined) {
      // No address is known yet. This node learns an address when the peer connects to this node.
      this.#failureCount += 1;
      this.#reconnectAfter(backoffMs(this.#failureCount, this.#options));
      return;
    }

    const tls = peerTlsOptions(identity, ours.toNodeId);
    const stream = dialStream<PeerFrame>(
      { address, path: PEER_PATH, names, tls, timeout: this.#timeout },
      {
        encode: (messages, push) => {
          this.#queuedBytes = 0;
          encodePeerFrames(messages, (batch) => {
            this.#events.sent?.(batch.length);
            push(batch);
          });
        },
        received: (message) => {
          this.#receiveGreeting(stream, ours, message);
          if (this.connected) this.#lastAddress = address;
        },
        receiving: () => this.#events.progress?.(),
        ended: (reason) => this.#handleEnd(streamEnd(address, reason)),
      },
    );

    this.#stream = stream;
    stream.push(encodePeerGreeting(ours));
  }

  /** Begins with the address that worked last, and moves to the next address after each failure. */
  #nextAddress(): string | undefined {
    const addresses = this.#addresses();
    const start = Math.max(0, addresses.indexOf(this.#lastAddress));
    return addresses[(start + this.#failureCount) % addresses.length];
  }

  /** A peer sends only its greeting on this stream. */
  #receiveGreeting(stream: MessageStream<PeerFrame>, ours: PeerGreeting, message: Buffer): void {
    let theirs: PeerGreeting;
    try {
      theirs = decodePeerAnswer(message);
    } catch (error) {
      const details = `its greeting is malformed (${(error as Error).message})`;
      stream.lose({ code: status.INTERNAL, details });
      return;
    }

    const mismatch = greetingMismatch(theirs, ours);
    if (mismatch !== null) {
      this.#disconnect();
      this.#recordFailure({ message: mismatch, rejected: true, timedOut: false });
      this.#reportLoss('unknown');
      this.#handleRejection(mismatch, { isNoMember: false });
      return;
    }

    const hasRestarted =
      this.#lastIncarnation !== null && this.#lastIncarnation !== theirs.incarnation;
    this.#lastIncarnation = theirs.incarnation;
    this.#failureCount = 0;
    this.#lastFailure = null;
    this.#lastRejection = '';
    stream.greeted('node', theirs.name);

    this.#reportLoss(hasRestarted ? 'restarted' : 'unknown');
    if (!this.#isClosed) this.#events.connected(theirs);
  }

  #handleEnd(end: StreamEnd): void {
    const wasConnected = this.connected;
    this.#disconnect();

    if (wasConnected) this.#beginDiagnosis(end);
    else if (this.#unreportedLoss !== null) this.#handleFailedRedial(end);
    else this.#handleFailedAttempt(end);
  }

  #beginDiagnosis(end: StreamEnd): void {
    this.#unreportedLoss = end.message;
    this.#connect();
  }

  /**
   * Continues or ends the diagnosis. One redial is not always enough:
   * 1. The leader's process dies, and the stream breaks.
   * 2. The redial arrives before the port is closed. It is reset, which proves nothing.
   * 3. A few milliseconds later, a quick retry finds the port closed. So the election need not wait for a timeout.
   */
  #handleFailedRedial(end: StreamEnd): void {
    this.#recordFailure(end);
    if (!isConclusive(end) && this.#failureCount < QUICK_RETRIES) {
      this.#reconnectAfter(QUICK_RETRY_DELAY_MS);
      return;
    }

    if (end.refused) {
      this.#reportLoss('port-closed');
      // Each attempt builds a channel, which would delay the election. A restarted peer ends this wait through
      // `reconnectNow`.
      this.#reconnectAfter(this.#options.backoffMaxMs);
    } else {
      this.#reportLoss('unknown');
      this.#backOff(end);
    }
  }

  #handleFailedAttempt(end: StreamEnd): void {
    this.#recordFailure(end);
    this.#backOff(end);
  }

  #backOff(end: StreamEnd): void {
    if (end.rejected) this.#handleRejection(end.message, { isNoMember: end.code === NO_MEMBER });
    else this.#reconnectAfter(backoffMs(this.#failureCount, this.#options));
  }

  #recordFailure(end: Pick<StreamEnd, 'message' | 'rejected' | 'timedOut'>): void {
    this.#failureCount += 1;
    this.#lastFailure = {
      message: end.message,
      isRejection: end.rejected,
      isTimeout: end.timedOut,
      count: this.#failureCount,
    };
  }

  /** Ends the diagnosis, and emits `lost`. In another phase, it does nothing. */
  #reportLoss(cause: LossCause): void {
    const message = this.#unreportedLoss;
    if (message === null) return;

    this.#unreportedLoss = null;
    this.#events.lost({
      redialRefused: cause === 'port-closed',
      newIncarnation: cause === 'restarted',
      message,
    });
  }

  #handleRejection(message: string, { isNoMember }: { isNoMember: boolean }): void {
    if (this.#isClosed) return;

    if (message !== this.#lastRejection) {
      this.#lastRejection = message;
      this.#events.refused(message, isNoMember);
    }
    this.#reconnectAfter(this.#options.refusedWaitMs);
  }

  #reconnectAfter(ms: number): void {
    // An event handler may have closed the link.
    if (!this.#isClosed) this.#reconnectTimer = setTimeout(() => this.#connect(), ms);
  }

  #disconnect(): void {
    this.#stream?.close();
    this.#stream = null;
    this.#queuedBytes = 0;
  }
}

/**
 * Returns true if another quick reconnect is useless: the port is closed, the peer rejects us,
 * or the attempt timed out.
 */
function isConclusive({ refused, rejected, timedOut }: StreamEnd): boolean {
  return refused || rejected || timedOut;
}

/** Returns an exponential backoff. Half of it is random, so that nodes do not reconnect at the same moments. */
function backoffMs(failures: number, options: Required<PeerLinkOptions>): number {
  const ceilingMs = Math.min(options.backoffMaxMs, options.backoffMinMs * 2 ** (failures - 1));
  return ceilingMs / 2 + (Math.random() * ceilingMs) / 2;
}
