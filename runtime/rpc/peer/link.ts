/** This node's stream to one peer. The link reconnects whenever the stream breaks. */
import { status } from '@grpc/grpc-js';
import type { DialFailure } from '../../../core/diagnostics/outage.js';
import type { TlsIdentity } from '../../tls/index.js';
import { PeerGreeting } from '../../../proto/generated/relevo/v1/peer.js';
import { streamEnd, type StreamEnd } from '../transport/stream-end.js';
import { HOST_NAMES, type HostNames } from '../transport/host-names.js';
import type { MessageStream } from '../transport/message-stream.js';
import { dialStream } from '../transport/dial-stream.js';
import { peerSecurity } from '../transport/security.js';
import { encodeEnvelopes, encodePeerGreeting } from './codec.js';
import { envelopeBytes, type Envelope } from './codec.js';
import { greetingMismatch } from './greeting.js';
import { NO_MEMBER, PEER_PATH } from './server.js';

export interface PeerLoss {
  /** The reconnect right after the loss was refused: the peer's process is gone. */
  readonly redialRefused: boolean;
  /** Another process answered the reconnect: the process that we knew is gone. */
  readonly newIncarnation: boolean;
  readonly message: string;
}

export interface PeerLinkEvents {
  /** The peer accepted the greeting. Messages sent from now on reach it while the stream lasts. */
  connected(greeting: PeerGreeting): void;
  /**
   * The stream broke, and a reconnect was tried to find out why. With `redialRefused` or `newIncarnation` the peer's
   * process is certainly gone. Otherwise the process may still run, and only the network has failed.
   */
  lost(loss: PeerLoss): void;
  /**
   * The peer rejected us, or is not the expected node. The link retries slowly. Called once for each new message.
   * `isNoMember`: the peer leads, and this node is no member of its cluster.
   */
  refused(message: string, isNoMember: boolean): void;
}

export interface PeerLinkOptions {
  readonly backoffMinMs?: number;
  readonly backoffMaxMs?: number;
  /** Wait between attempts while the peer rejects us. */
  readonly refusedWaitMs?: number;
  readonly greetingTimeoutMs?: number;
  /** If more bytes are pending, messages are dropped. Raft sends again what matters. */
  readonly pendingBytesMax?: number;
  /** The TLS identity that this node presents to its peers; null: plaintext connections. */
  readonly identity?: TlsIdentity | null;
  /** Default: the resolver that this process shares. */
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

/** How many reconnects, and with what wait between them, may pass before a loss of unknown cause is reported. */
const LOSS_REDIALS = 5;
const LOSS_REDIAL_WAIT_MS = 5;

const DEADLINE_EXCEEDED: number = status.DEADLINE_EXCEEDED;

export class PeerLink {
  readonly #addresses: () => readonly string[];
  readonly #greeting: () => PeerGreeting;
  readonly #events: PeerLinkEvents;
  readonly #options: Required<PeerLinkOptions>;
  #stream: MessageStream<Envelope> | null = null;
  #timer: NodeJS.Timeout | undefined;
  #closed = false;
  /** The size of the messages that are not encoded yet. */
  #queuedBytes = 0;
  /** Failed attempts in a row. */
  #failures = 0;
  /** Set while a reconnect finds out why a stream was lost: the error of the lost stream. */
  #lossMessage: string | null = null;
  #lastIncarnation: string | null = null;
  /** Where the peer answered last. */
  #lastAddress = '';
  #lastRefusal = '';
  #failure: DialFailure | null = null;

  /**
   * Connects at once. `addresses`: where the peer may answer; attempts try them in turn. `greeting` is called before each
   * attempt; its `toNodeId` is the id of the peer.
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
    this.#redial();
  }

  get connected(): boolean {
    return this.#stream?.isGreeted ?? false;
  }

  /** The last failed attempt; null: none has failed since the last connection. */
  get failure(): DialFailure | null {
    return this.#failure;
  }

  /** Approximate number of bytes that are not sent yet. */
  get pendingBytes(): number {
    return this.#queuedBytes + (this.#stream?.pendingBytes ?? 0);
  }

  /**
   * Queues a message. All messages of one turn of the event loop are sent together, in order. Returns false if the
   * message was dropped, because there is no connection or too much is pending.
   */
  send(message: Envelope): boolean {
    const bytes = envelopeBytes(message);
    const stream = this.#stream;
    const { pendingBytesMax } = this.#options;
    // A message of any size can be sent while the link is at most half full.
    const counted = Math.min(bytes, pendingBytesMax / 2);
    if (!stream?.isGreeted || this.pendingBytes + counted > pendingBytesMax) return false;
    this.#queuedBytes += bytes;
    stream.sendOne(message);
    return true;
  }

  /** The peer has connected to us, so it can be reached. Ends the wait for the next attempt. */
  hurry(): void {
    if (this.#stream !== null || this.#closed) return;
    clearTimeout(this.#timer);
    this.#failures = 0;
    this.#lastAddress = '';
    this.#redial();
  }

  /** Closes the link for good. No event follows. */
  close(): void {
    this.#closed = true;
    this.#hangUp();
    clearTimeout(this.#timer);
  }

  #redial(): void {
    const ours = this.#greeting();
    const { identity, names, greetingTimeoutMs } = this.#options;
    const known = this.#addresses();
    const last = known.indexOf(this.#lastAddress);
    // After a loss, the address that worked shows best what has happened to the peer.
    const address = known[(Math.max(0, last) + this.#failures) % known.length];
    if (address === undefined) {
      // The peer has to connect first, and says then where it answers.
      this.#failures += 1;
      this.#wait(backoffMs(this.#failures, this.#options));
      return;
    }
    const route = { address, path: PEER_PATH, names };
    const security = peerSecurity(identity, ours.toNodeId);
    const stream = dialStream<Envelope>(
      { ...route, security, greetingTimeoutMs },
      {
        encode: (messages, push) => {
          this.#queuedBytes = 0;
          encodeEnvelopes(messages, push);
        },
        received: (message) => {
          this.#receive(stream, ours, message);
          if (this.connected) this.#lastAddress = address;
        },
        ended: (reason) => this.#ended(streamEnd(address, reason)),
      },
    );
    this.#stream = stream;
    stream.push(encodePeerGreeting(ours));
  }

  /** A peer sends only its greeting on this stream. */
  #receive(stream: MessageStream<Envelope>, ours: PeerGreeting, message: Buffer): void {
    let theirs: PeerGreeting;
    try {
      theirs = PeerGreeting.decode(message);
    } catch (error) {
      const details = `its greeting is malformed (${(error as Error).message})`;
      stream.lose({ code: status.INTERNAL, details });
      return;
    }
    const mismatch = greetingMismatch(theirs, ours);
    if (mismatch !== null) {
      this.#hangUp();
      this.#failed(mismatch, true);
      this.#refuse(mismatch, false);
      return;
    }
    const known = this.#lastIncarnation;
    this.#lastIncarnation = theirs.incarnation;
    this.#failures = 0;
    this.#failure = null;
    this.#lastRefusal = '';
    stream.greeted('node', theirs.name);
    this.#reportLoss(false, known !== null && known !== theirs.incarnation);
    if (!this.#closed) this.#events.connected(theirs);
  }

  #ended(end: StreamEnd): void {
    const wasConnected = this.connected;
    this.#hangUp();
    if (wasConnected) {
      this.#lossMessage = end.message;
      this.#redial();
      return;
    }
    this.#failed(end.message, end.rejected);
    if (this.#lossMessage !== null && !isTelling(end) && this.#failures < LOSS_REDIALS) {
      // While a process dies, it may reset a connection before its port is closed. So try again.
      this.#wait(LOSS_REDIAL_WAIT_MS);
      return;
    }
    this.#reportLoss(end.refused, false);
    if (end.rejected) this.#refuse(end.message, end.code === NO_MEMBER);
    else this.#wait(backoffMs(this.#failures, this.#options));
  }

  #failed(message: string, isRejection: boolean): void {
    this.#failures += 1;
    this.#failure = { message, isRejection, count: this.#failures };
  }

  #reportLoss(redialRefused: boolean, newIncarnation: boolean): void {
    const message = this.#lossMessage;
    if (message === null) return;
    this.#lossMessage = null;
    this.#events.lost({ redialRefused, newIncarnation, message });
  }

  #refuse(message: string, isNoMember: boolean): void {
    this.#reportLoss(false, false);
    if (this.#closed) return;
    if (message !== this.#lastRefusal) {
      this.#lastRefusal = message;
      this.#events.refused(message, isNoMember);
    }
    this.#wait(this.#options.refusedWaitMs);
  }

  #wait(ms: number): void {
    // An event handler may have closed the link.
    if (!this.#closed) this.#timer = setTimeout(() => this.#redial(), ms);
  }

  #hangUp(): void {
    this.#stream?.close();
    this.#stream = null;
    this.#queuedBytes = 0;
  }
}

/** True if the end shows what happened to the peer. A time-out counts too, because it already took long. */
function isTelling({ refused, rejected, code }: StreamEnd): boolean {
  return refused || rejected || code === DEADLINE_EXCEEDED;
}

/** Exponential backoff. Half of it is random, so that nodes do not reconnect at the same moments. */
function backoffMs(failures: number, options: Required<PeerLinkOptions>): number {
  const full = Math.min(options.backoffMaxMs, options.backoffMinMs * 2 ** (failures - 1));
  return full / 2 + (Math.random() * full) / 2;
}
