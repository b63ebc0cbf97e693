/**
 * Keeps a session stream open to one node. `Nodes` has one dialer for each. It verifies that the expected node answers
 * at the address. When the stream breaks, it reconnects: first at once, and then with exponential backoff.
 */
import {
  dialSession,
  type HostNames,
  PeerKind,
  type DialedSession,
  type SessionEvents,
} from '../../../../runtime/rpc/session/index.js';
import { dialFastStream } from '../../../../runtime/rpc/http2/dial-fast-stream.js';
import type { NodeState, Reply, Welcome } from '../../../../core/session/frames.js';
import type { DialFailure } from '../../../../core/diagnostics/outage.js';
import { PROGRAM, greetingVersions } from '../../../../core/session/versions.js';
import { shortenNodeList } from '../../../../runtime/config/index.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import type { Log } from '../../../../runtime/telemetry/index.js';

const BACKOFF_MS_MIN = 20;
const BACKOFF_MS_MAX = 250;
/** The delay after a rejection is long, because its cause, such as a wrong setting, does not go away quickly. */
const REJECTED_DELAY_MS = 2_000;

/** What the dialer reports about its node. */
interface NodeEvents {
  readonly connected: (welcome: Welcome) => void;
  readonly lost: () => void;
  readonly state: (state: NodeState) => void;
  readonly replies: (replies: Reply[]) => void;
  /** A long message is arriving slowly. */
  readonly receiving: () => void;
}

export interface DialOptions {
  /** The name of this proxy. */
  readonly name: string;
  /** The id or the name of the cluster that the node must belong to. */
  readonly clusterId: () => string;
  /** The certificate that the proxy presents to the node, or null without TLS. */
  readonly identity: TlsIdentity | null;
  readonly names: HostNames;
  readonly fastHttp2: boolean;
  /** The setting NODES of this proxy, for error messages. */
  readonly nodeList: string;
  /** Where the node may answer, as `host:port`. Attempts try them in turn. */
  readonly addresses: () => readonly string[];
}

export class NodeDialer {
  readonly #id: number;
  readonly #options: DialOptions;
  #address = '';
  readonly #events: NodeEvents;
  readonly #log: Log;
  /** The current stream. It is null between two attempts. */
  stream: DialedSession | null = null;
  #timer: NodeJS.Timeout | undefined;
  /** The number of failures since the last successful connection. */
  #failures = 0;
  #rejection = '';
  /**
   * The id of an unexpected node that has answered. The error waits for its first state, which has its list of nodes.
   */
  #unexpectedNode: number | null = null;
  #failure: DialFailure | null = null;
  /** The number of failed attempts and broken connections since the start. */
  failuresTotal = 0;
  isUp = false;
  #isClosed = false;

  constructor(id: number, options: DialOptions, events: NodeEvents, log: Log) {
    this.#id = id;
    this.#options = options;
    this.#events = events;
    this.#log = log;
  }

  /** The last failure, or null if there was none since the last successful connection. */
  get failure(): DialFailure | null {
    return this.#failure;
  }

  /** The reason for the last rejection since the last successful connection, or an empty string. */
  get rejection(): string {
    return this.#rejection;
  }

  dial(): void {
    if (this.#isClosed) return;
    const events: SessionEvents = {
      connected: (welcome) => this.#onWelcome(welcome),
      lost: (end) => this.#onLost(end.message, end.rejected),
      state: (state) => this.#onState(state),
      replies: this.#events.replies,
      receiving: this.#events.receiving,
    };
    const { name, addresses, fastHttp2, ...options } = this.#options;
    const candidates = addresses();
    this.#address = candidates[this.#failures % candidates.length] ?? '';
    const kind = PeerKind.PEER_KIND_PROXY;
    const greeting = { ...greetingVersions(PROGRAM), kind, name, clusterId: options.clusterId() };
    const dial = fastHttp2 ? dialFastStream : undefined;
    this.stream = dialSession(this.#address, greeting, events, { ...options, dial });
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.stream?.close();
    this.stream = null;
  }

  /** Closes the connection. Dials again later, because the node may have changed by then. */
  reject(reason: string): void {
    this.stream?.close();
    this.#onLost(reason, true);
  }

  #onWelcome(welcome: Welcome): void {
    const id = this.#id;
    if (welcome.nodeId === 0) {
      this.reject(`${this.#address} is a proxy, not node ${id}; correct NODES on the proxy`);
      return;
    }
    if (welcome.nodeId !== id) {
      this.#unexpectedNode = welcome.nodeId;
      return;
    }
    this.#failures = 0;
    this.#failure = null;
    this.#rejection = '';
    this.isUp = true;
    this.#log('info', 'node connected', { peer: welcome.name, id, address: this.#address });
    this.#events.connected(welcome);
  }

  #onState(state: NodeState): void {
    if (this.#unexpectedNode === null) {
      this.#events.state(state);
      return;
    }
    this.reject(
      `${this.#address} is node ${this.#unexpectedNode}, not node ${this.#id}; NODES is ${shortenNodeList(this.#options.nodeList)} on the ` +
        `proxy, but ${shortenNodeList(state.members)} on that node. Use the same list, in the same order, on all hosts`,
    );
  }

  #onLost(message: string, rejected: boolean): void {
    this.stream = null;
    this.#unexpectedNode = null;
    if (this.isUp) {
      this.isUp = false;
      this.#log('warn', 'node lost', { id: this.#id, address: this.#address, message });
      this.#events.lost();
    } else if (rejected && message !== this.#rejection) {
      // `ConnectionWatch` logs the other failures, when it knows their cause.
      this.#rejection = message;
      this.#log('warn', 'node unreachable', { id: this.#id, address: this.#address, message });
    }
    this.#failures += 1;
    this.failuresTotal += 1;
    this.#failure = { message, isRejection: rejected, count: this.#failures };
    const delayMs = rejected ? REJECTED_DELAY_MS : backoffMs(this.#failures);
    this.#timer = setTimeout(() => this.dial(), delayMs);
  }
}

function backoffMs(failures: number): number {
  return failures === 1 ? 0 : Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN * 2 ** (failures - 2));
}
