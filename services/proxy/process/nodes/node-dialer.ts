/**
 * Keeps an envelope stream open to one node. `Nodes` has one dialer per node.
 * The dialer verifies that the expected node answers at the address. When the stream breaks, the dialer reconnects:
 * first at once, and then with exponential backoff.
 */
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import {
  dialEnvelopeStream,
  type HostNames,
  PeerKind,
  type DialedEnvelopeStream,
  type EnvelopeStreamEvents,
} from '#runtime/rpc/envelope/index.js';
import { dialFastStream } from '#runtime/rpc/http2/dial-fast-stream.js';
import { GREETING_TIMEOUT_MS } from '#runtime/rpc/transport/channel-options.js';
import type { NodeState, Welcome } from '#core/envelope/frames.js';
import type { DialFailure } from '#core/diagnostics/outage.js';
import { PROGRAM } from '#core/identity/versions.js';
import { shortenNodeList, type ProxyConfig } from '#runtime/config/index.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import type { Log } from '#runtime/telemetry/index.js';

const BACKOFF_MS_MIN = 20;
const BACKOFF_MS_MAX = 250;
/**
 * The delay before a reconnect after a *rejection*, in which one side refuses the other. The delay is long, because the
 * cause, such as a wrong setting, lasts.
 */
const REJECTED_DELAY_MS = 2_000;

/** The events of the stream, from the time when the expected node has answered. */
type NodeEvents = Omit<Required<EnvelopeStreamEvents>, 'connecting' | 'updated' | 'lost'> & {
  readonly lost: (reason: string) => void;
};

export interface DialOptions {
  readonly config: Pick<ProxyConfig, 'name' | 'clusterName' | 'nodeList'>;
  /**
   * False for a node that is only in NODES. Such a node is probably gone, so it is dialled rarely, and its failures are
   * not logged.
   */
  readonly isMember: boolean;
  /** The certificate that the proxy presents to the node, or null without TLS. */
  readonly identity: TlsIdentity | null;
  readonly names: HostNames;
  /** Where the node may answer, as `host:port`. The attempts try these addresses in turn. */
  readonly addresses: () => readonly string[];
}

export class NodeDialer {
  readonly #nodeId: number;
  readonly #options: DialOptions;
  #address = '';
  readonly #events: NodeEvents;
  readonly #log: Log;
  readonly #timeout = new ConnectTimeout(GREETING_TIMEOUT_MS);
  /** The current stream. Null between two attempts. */
  stream: DialedEnvelopeStream | null = null;
  #redialTimer: NodeJS.Timeout | undefined;
  #rejectionReason = '';
  /**
   * The id of the node that has answered, if that is the wrong node. The rejection waits for that node's first state,
   * to quote the node's member list in the error.
   */
  #unexpectedNodeId: number | null = null;
  #failure: DialFailure | null = null;
  /** The number of failed attempts and broken connections since the start. */
  failuresTotal = 0;
  isUp = false;
  #isClosed = false;

  constructor(id: number, options: DialOptions, events: NodeEvents, log: Log) {
    this.#nodeId = id;
    this.#options = options;
    this.#events = events;
    this.#log = log;
  }

  get isMember(): boolean {
    return this.#options.isMember;
  }

  /** The last failure, or null if no attempt has failed since the last successful connection. */
  get failure(): DialFailure | null {
    return this.#failure;
  }

  /** The reason for the last rejection since the last successful connection, or an empty string. */
  get rejection(): string {
    return this.#rejectionReason;
  }

  dial(): void {
    if (this.#isClosed) return;
    const events: EnvelopeStreamEvents = {
      ...this.#events,
      connected: (welcome) => this.#onWelcome(welcome),
      lost: (end) => this.#onLost(end.message, end.rejected, end.timedOut),
      state: (state) => this.#onState(state),
    };
    const { config, addresses, identity, names } = this.#options;
    const { name, clusterName } = config;
    const candidates = addresses();
    const failures = this.#failure?.count ?? 0;
    this.#address = candidates[failures % candidates.length] ?? '';
    const kind = PeerKind.PEER_KIND_PROXY;
    const greeting = { ...PROGRAM, kind, name, clusterId: clusterName };
    const options = { identity, names, dial: dialFastStream, timeout: this.#timeout };
    this.stream = dialEnvelopeStream(this.#address, greeting, events, options);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#redialTimer);
    this.stream?.close();
    this.stream = null;
  }

  reconnect(): void {
    this.stream?.close();
    this.#onLost('the proxy has closed the connection', /* isRejection */ false);
  }

  /** Closes the connection. Dials again later, because the node may have changed by then. */
  #reject(reason: string): void {
    this.stream?.close();
    this.#onLost(reason, /* isRejection */ true);
  }

  #onWelcome(welcome: Welcome): void {
    const id = this.#nodeId;
    if (welcome.nodeId === 0) {
      this.#reject(`${this.#address} is a proxy, not node ${id}; correct NODES on the proxy`);
      return;
    }
    if (welcome.nodeId !== id) {
      this.#unexpectedNodeId = welcome.nodeId;
      return;
    }
    this.#failure = null;
    this.#rejectionReason = '';
    this.isUp = true;
    this.#log('debug', 'node-connected', {
      message: `is connected to ${welcome.name} at ${this.#address}`,
      peer: welcome.name,
      id,
      address: this.#address,
    });
    this.#events.connected(welcome);
  }

  #onState(state: NodeState): void {
    if (this.#unexpectedNodeId === null) {
      this.#events.state(state);
      return;
    }
    const remedy = this.#adviseOnOtherNode(state);
    this.#reject(
      `${this.#address} is node ${this.#unexpectedNodeId}, not node ${this.#nodeId}; ${remedy}`,
    );
  }

  #adviseOnOtherNode({ problem, problemText, members }: NodeState): string {
    // The other nodes know the members better than NODES does, and their refusal has the remedy.
    if (problem === 'refused') return problemText;
    const ours = shortenNodeList(this.#options.config.nodeList);
    const theirs = shortenNodeList(members);
    if (ours === theirs)
      return 'the members were changed; `relevo member list` shows the ids for NODE_ID and NODES';
    return `NODES is ${ours} on the proxy, but ${theirs} on that node. Use the same list, in the same order, on all hosts`;
  }

  #onLost(message: string, isRejection: boolean, isTimeout = false): void {
    this.stream = null;
    this.#unexpectedNodeId = null;
    if (this.isUp) {
      this.isUp = false;
      // The router's report already names the node, so the reason leaves out the node's address.
      this.#events.lost(message.replace(`${this.#address}: `, '').replace(this.#address, 'it'));
    } else if (isRejection && this.isMember && message !== this.#rejectionReason) {
      // `ConnectionWatch` logs the other failures, when it knows their cause.
      this.#rejectionReason = message;
      this.#log('warn', 'node-unreachable', {
        message: `cannot use the node at ${this.#address}: ${message}`,
        id: this.#nodeId,
        address: this.#address,
      });
    }
    const count = (this.#failure?.count ?? 0) + 1;
    this.failuresTotal += 1;
    this.#failure = { message, isRejection, isTimeout, count };
    const delayMs = isRejection || !this.isMember ? REJECTED_DELAY_MS : backoffMs(count);
    this.#redialTimer = setTimeout(() => this.dial(), delayMs);
  }
}

function backoffMs(failures: number): number {
  return failures === 1 ? 0 : Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN * 2 ** (failures - 2));
}
