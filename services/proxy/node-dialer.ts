/** Keeps a session stream to one node. When it breaks, dials again: first immediately, then after growing pauses. */
import {
  dialSession,
  type HostNames,
  PeerKind,
  type DialedSession,
  type SessionEvents,
} from '../../runtime/rpc/session/index.js';
import type { Welcome } from '../../core/call/frames.js';
import { PROGRAM, greetingVersions } from '../../core/call/versions.js';
import type { TlsIdentity } from '../../runtime/tls/index.js';
import type { Log } from '../../runtime/telemetry/index.js';

export interface NodeEvents {
  readonly connected: (welcome: Welcome) => void;
  readonly lost: () => void;
  readonly state: SessionEvents['state'];
  readonly replies: SessionEvents['replies'];
}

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
  isUp = false;
  #isClosed = false;

  constructor(id: number, options: DialOptions, events: NodeEvents, log: Log) {
    this.#id = id;
    this.#options = options;
    this.#events = events;
    this.#log = log;
  }

  dial(): void {
    if (this.#isClosed) return;
    const events: SessionEvents = {
      connected: (welcome) => this.#connected(welcome),
      lost: (end) => this.#lost(end.message, end.rejected),
      state: this.#events.state,
      replies: this.#events.replies,
    };
    const { name, addresses, ...options } = this.#options;
    const known = addresses();
    this.#address = known[this.#failures % known.length] ?? '';
    const kind = PeerKind.PEER_KIND_PROXY;
    const greeting = { ...greetingVersions(PROGRAM), kind, name, clusterId: options.clusterId() };
    this.stream = dialSession(this.#address, greeting, events, options);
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
    if (welcome.nodeId !== id) {
      const found = welcome.nodeId === 0 ? 'a proxy' : `node ${welcome.nodeId}`;
      this.leave(`${this.#address} is ${found}, not node ${id}; correct NODES on this host`);
      return;
    }
    this.#failures = 0;
    this.#rejection = '';
    this.isUp = true;
    this.#log('info', 'node connected', { peer: welcome.name, id, address: this.#address });
    this.#events.connected(welcome);
  }

  #lost(message: string, rejected: boolean): void {
    this.stream = null;
    if (this.isUp) {
      this.isUp = false;
      this.#log('warn', 'node lost', { id: this.#id, address: this.#address, message });
      this.#events.lost();
    } else if (rejected ? message !== this.#rejection : this.#failures === 0) {
      if (rejected) this.#rejection = message;
      const level = rejected ? 'warn' : 'info';
      this.#log(level, 'node unreachable', { id: this.#id, address: this.#address, message });
    }
    this.#failures += 1;
    const doubled = PAUSE_MS_MIN * 2 ** Math.min(this.#failures - 2, 8);
    const again = this.#failures === 1 ? 0 : Math.min(PAUSE_MS_MAX, doubled);
    this.#timer = setTimeout(() => this.dial(), rejected ? PAUSE_MS_REJECTED : again);
  }
}
