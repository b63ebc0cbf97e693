/** Keeps a session stream to one node. When it breaks, dials again: first immediately, then after growing pauses. */
import {
  dialSession,
  type HostNames,
  PeerKind,
  type DialedSession,
  type SessionEvents,
} from '../../../../runtime/rpc/session/index.js';
import { dialFastStream } from '../../../../runtime/rpc/http2/dial-fast-stream.js';
import type { NodeState, Welcome } from '../../../../core/session/frames.js';
import type { DialFailure } from '../../../../core/diagnostics/outage.js';
import { PROGRAM, greetingVersions } from '../../../../core/session/versions.js';
import { shortenNodeList } from '../../../../runtime/config/index.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import type { Log } from '../../../../runtime/telemetry/index.js';
import type { NodeEvents } from '../backend.js';

const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 250;
/** The pause after a rejection. A node that rejects us, for example one of another cluster, will do so again. */
const PAUSE_MS_REJECTED = 2_000;

export interface DialOptions {
  readonly name: string;
  /** The id or the name of the cluster that the node must belong to. */
  readonly clusterId: () => string;
  /** Null: connections without TLS. */
  readonly identity: TlsIdentity | null;
  readonly names: HostNames;
  readonly fastHttp2: boolean;
  /** NODES of this proxy, for error messages. */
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
  /** Null while there is no connection. */
  stream: DialedSession | null = null;
  #timer: NodeJS.Timeout | undefined;
  /** Since the last connection. */
  #failures = 0;
  /** Why the node rejected us; the same reason is logged only once. */
  #rejection = '';
  /** Another node than the wanted one has answered: its id. Its first state shows what its list is. */
  #otherNode: number | null = null;
  #failure: DialFailure | null = null;
  /** Since the start. */
  failuresTotal = 0;
  isUp = false;
  #isClosed = false;

  constructor(id: number, options: DialOptions, events: NodeEvents, log: Log) {
    this.#id = id;
    this.#options = options;
    this.#events = events;
    this.#log = log;
  }

  /** The last failed attempt; null: none has failed since the last connection. */
  get failure(): DialFailure | null {
    return this.#failure;
  }

  /** Why the node last rejected us; empty: it has not since the last connection. */
  get rejection(): string {
    return this.#rejection;
  }

  dial(): void {
    if (this.#isClosed) return;
    const events: SessionEvents = {
      connected: (welcome) => this.#connected(welcome),
      lost: (end) => this.#lost(end.message, end.rejected),
      state: (state) => this.#state(state),
      replies: this.#events.replies,
      receiving: () => this.#events.receiving?.(),
    };
    const { name, addresses, fastHttp2, ...options } = this.#options;
    const known = addresses();
    this.#address = known[this.#failures % known.length] ?? '';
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
  leave(why: string): void {
    this.stream?.close();
    this.#lost(why, true);
  }

  #connected(welcome: Welcome): void {
    const id = this.#id;
    if (welcome.nodeId === 0) {
      this.leave(`${this.#address} is a proxy, not node ${id}; correct NODES on the proxy`);
      return;
    }
    if (welcome.nodeId !== id) {
      this.#otherNode = welcome.nodeId;
      return;
    }
    this.#failures = 0;
    this.#failure = null;
    this.#rejection = '';
    this.isUp = true;
    this.#log('info', 'node connected', { peer: welcome.name, id, address: this.#address });
    this.#events.connected(welcome);
  }

  #state(state: NodeState): void {
    if (this.#otherNode === null) {
      this.#events.state(state);
      return;
    }
    this.leave(
      `${this.#address} is node ${this.#otherNode}, not node ${this.#id}; NODES is ${shortenNodeList(this.#options.nodeList)} on the ` +
        `proxy, but ${shortenNodeList(state.members)} on that node. Use the same list, in the same order, on all hosts`,
    );
  }

  #lost(message: string, rejected: boolean): void {
    this.stream = null;
    this.#otherNode = null;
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
    const doubled = PAUSE_MS_MIN * 2 ** Math.min(this.#failures - 2, 8);
    const again = this.#failures === 1 ? 0 : Math.min(PAUSE_MS_MAX, doubled);
    this.#timer = setTimeout(() => this.dial(), rejected ? PAUSE_MS_REJECTED : again);
  }
}
