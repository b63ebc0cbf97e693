/**
 * Keeps a connection to each member of an etcd cluster, and presents the members to the router as its nodes. The proxy
 * starts with the addresses in BACKEND, and then follows etcd's own list of members.
 *
 * Each connection has a small *node id* for the router. The member's own 64-bit *member id* is known only after the
 * member has answered.
 */
import { EventEmitter, once } from 'node:events';
import { NO_BYTES, type Request } from '#core/envelope/frames.js';
import { decode, type Int64 } from '#core/protobuf/index.js';
import {
  MemberListResponse,
  type Member,
  type ResponseHeader,
  type StatusResponse,
} from '#proto/generated/messages.js';
import type { EtcdBackend } from '#runtime/config/index.js';
import { HostNames } from '#runtime/rpc/envelope/index.js';
import type { Backend, BackendStatus } from '../backend.js';
import { planConnections, type Connection } from '../../over-etcd/discovery.js';
import type { RouterEvent } from '../../types.js';
import type { LoginThrottle } from '../../over-etcd/logins.js';
import { EtcdHistory } from '../../over-etcd/history.js';
import { createLoginThrottle } from './login-throttle.js';
import { OwnUser } from '../../over-etcd/own-user.js';
import { EtcdMember, type MemberContext } from './member.js';
import { checksRightsWithinTransactions } from '../../over-etcd/releases.js';
import { FAILURE_DETECTION } from '../../over-etcd/slow-reads.js';
import { EtcdViewers } from './viewers.js';
import { SESSION_TTL_SECONDS, WriteSessions } from './write-sessions.js';
import { loadIdentity } from '#runtime/lifecycle/index.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import type { DataSize, Log } from '#runtime/telemetry/index.js';
import type { ClientMemory } from '#core/memory/client-memory.js';

const REFRESH_INTERVAL_MS = 5_000;
const REFRESH_TIMEOUT_MS = 5_000;
const AWAIT_LEADER_TIMEOUT_MS = 5_000;
/** The node id for a leader to which the proxy has no connection. */
const UNKNOWN_NODE = 2 ** 31 - 1;

export class EtcdMembers implements BackendStatus, MemberContext {
  readonly #notifyRouter: (event: RouterEvent) => void;
  readonly #log: Log;

  // The members.
  readonly #byNodeId = new Map<number, EtcdMember>();
  #lastNodeId = 0;
  /** The member id for each node id. A member id stays known when the connection is lost. */
  readonly #memberIds = new Map<number, Int64>();
  /** The last list of members that etcd has sent. */
  #listedMembers: readonly Member[] = [];
  #refreshTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  // What the responses have shown about the cluster.
  /** The id of the etcd cluster, or 0 until a member has answered. */
  #clusterId: Int64 = 0;
  readonly history = new EtcdHistory(() => this.#onReplaced());
  /** The highest term in any header. Clients such as Patroni treat a lower term as stale data. */
  #highestTerm = 0;
  /** The highest term in which a member has reported a leader. */
  #leaderTerm = 0;
  #leadersSeen = 0;
  /** Emits the node id of a member each time the router learns that this member leads. */
  readonly #leaderReports = new EventEmitter().setMaxListeners(0);

  // What the members and the services for clients share.
  readonly sessionTimeoutMs = SESSION_TTL_SECONDS * 1_000;
  readonly hostNames: HostNames;
  readonly identity: TlsIdentity | null;
  readonly user: OwnUser;
  readonly sessions: WriteSessions;
  readonly memory: ClientMemory;
  readonly logins: LoginThrottle;
  readonly viewers = new EtcdViewers(this.#byNodeId);

  constructor(
    config: EtcdBackend,
    notifyRouter: (event: RouterEvent) => void,
    log: Log,
    memory: ClientMemory,
  ) {
    this.#notifyRouter = notifyRouter;
    this.#log = log;

    this.memory = memory;
    this.logins = createLoginThrottle(log);
    this.sessions = new WriteSessions(log);
    this.identity = loadIdentity(config.tls, log);
    this.user = new OwnUser(config.user);
    this.hostNames = new HostNames({
      stale: (host, addresses, message) => {
        log('warn', 'name-does-not-resolve', {
          message: `${host}: ${message} · dials ${addresses.join(', ')} instead`,
          host,
          dialsInstead: addresses,
        });
      },
    });

    for (const address of config.addresses) this.#addMember(address);
  }

  // The back end of the router.

  get routerConfig(): Backend['routerConfig'] {
    return {
      nodes: [...this.#byNodeId.keys()],
      ...FAILURE_DETECTION,
      // etcd's learners refuse linearizable reads and watches.
      readFromLearners: false,
      // A watch may also have two watchers and a queue (proxy/over-etcd/watches/).
      watchBytes: 4 * 1024,
    };
  }

  connect(): void {
    this.#notifyRouter({ type: 'nodes', nodes: [...this.#byNodeId.keys()] });
    for (const member of this.#byNodeId.values()) member.dial();
    const refresh = (): void => void this.#refreshMembers();
    this.#refreshTimer = setInterval(refresh, REFRESH_INTERVAL_MS).unref();
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#refreshTimer);
    for (const member of this.#byNodeId.values()) member.close();
    this.identity?.close();
  }

  send(node: number, requests: Request[]): void {
    this.#byNodeId.get(node)?.send(requests);
  }

  // What the proxy knows about the members.

  get list(): BackendStatus['list'] {
    return [...this.#byNodeId.values()];
  }

  get clusterId(): string {
    return this.#clusterId === 0 ? 'etcd' : String(this.#clusterId);
  }

  displayName(node: number): string {
    return this.reportedName(node) || `member-${node}`;
  }

  reportedName(node: number): string {
    const id = this.#memberIds.get(node);
    return this.#listedMembers.find((member) => member.ID === id)?.name ?? '';
  }

  get voterCount(): number {
    return this.#listedMembers.filter(({ isLearner }) => !isLearner).length;
  }

  /** Whether this member has answered the proxy, and the proxy has not yet learnt that the member was removed. */
  hasMember(memberId: Int64): boolean {
    return [...this.#memberIds.values()].includes(memberId);
  }

  toNodeId(memberId: Int64): number {
    for (const [node, knownId] of this.#memberIds) if (knownId === memberId) return node;
    return memberId === 0 ? 0 : UNKNOWN_NODE;
  }

  /** Whether all connected members check all rights within transactions. False while no member is connected. */
  get checksRightsWithinTransactions(): boolean {
    const versions = [...this.#byNodeId.values()].flatMap(({ status }) => status?.version ?? []);
    return versions.length > 0 && versions.every(checksRightsWithinTransactions);
  }

  /** The members that are connected, with the leader last. */
  get connectedMembers(): readonly EtcdMember[] {
    const connected = [...this.#byNodeId.values()].filter(({ status }) => status !== null);
    return connected.sort((a, b) => Number(a.isLeader) - Number(b.isLeader));
  }

  /** The leader if it is connected, or else another connected voter. */
  get preferredVoter(): EtcdMember | undefined {
    return this.connectedMembers.findLast(({ status }) => status?.isLearner === false);
  }

  /** How many terms with a leader the proxy has seen, for the metrics. */
  get leadersSeen(): number {
    return this.#leadersSeen;
  }

  get hasLeader(): boolean {
    for (const { status } of this.#byNodeId.values())
      if (status !== null && status.leader !== 0) return true;
    return false;
  }

  /** The size of the largest member, which reaches the quota first. */
  get size(): DataSize | null {
    const statuses = this.connectedMembers.flatMap(({ status }) => status ?? []);
    const [largest] = statuses.sort((a, b) => b.dbSize - a.dbSize);
    if (largest === undefined) return null;
    return { total: largest.dbSize, inUse: largest.dbSizeInUse, quota: largest.dbSizeQuota };
  }

  get sendFailures(): BackendStatus['sendFailures'] {
    return [...this.#byNodeId].flatMap(([node, { address, failuresTotal }]) => {
      const hasAddress = ({ clientURLs }: Member): boolean =>
        clientURLs.flatMap(parseAddress).includes(address);
      const id = this.#memberIds.get(node) ?? this.#listedMembers.find(hasAddress)?.ID;
      return id === undefined ? [] : [[id, failuresTotal] as const];
    });
  }

  /** Builds the header for a response that the proxy makes itself. The header looks as if the leader had answered. */
  header(revision: number): ResponseHeader {
    const memberId = this.connectedMembers.at(-1)?.status?.header?.memberId ?? 0;
    return { clusterId: this.#clusterId, memberId, revision, raftTerm: this.#highestTerm };
  }

  /**
   * Waits until the router knows that this member leads, but at most 5 s. Does not wait for a member that is not
   * connected. Never rejects, so the member may still not be the leader afterwards.
   */
  async awaitLeader(node: number): Promise<void> {
    const member = this.#byNodeId.get(node);
    if (!member?.status || member.isLeader) return;

    const signal = AbortSignal.timeout(AWAIT_LEADER_TIMEOUT_MS);
    await once(this.#leaderReports, String(node), { signal }).catch(() => undefined);
  }

  // Learning from the events and responses of the members.

  /**
   * Gives a member's event to the router. Afterwards a new connection refreshes the list of members, and the state of a
   * leader ends `awaitLeader`.
   */
  emit(event: RouterEvent): void {
    this.#notifyRouter(event);

    if (event.type === 'node-connected') void this.#refreshMembers();
    if (event.type === 'node-state' && event.state.leader === event.node)
      this.#leaderReports.emit(String(event.node));
  }

  recordHeader(header: ResponseHeader | undefined): void {
    this.history.revisions.add(header?.revision ?? 0);
    this.#highestTerm = Math.max(this.#highestTerm, header?.raftTerm ?? 0);
  }

  /** Records the result of a poll. Another cluster id means that the cluster was replaced. */
  recordStatus(node: number, { header, leader, raftTerm }: StatusResponse): void {
    if (header === undefined) return;

    // This comes first, because `replace` forgets the revisions and, through `#onReplaced`, the terms.
    const isOtherCluster = this.#clusterId !== 0 && header.clusterId !== this.#clusterId;
    if (isOtherCluster) this.history.replace();

    this.#clusterId = header.clusterId;
    this.#memberIds.set(node, header.memberId);
    this.recordHeader(header);

    const hasNewLeader = leader !== 0 && raftTerm > this.#leaderTerm;
    if (hasNewLeader) {
      this.#leadersSeen += 1;
      this.#leaderTerm = raftTerm;
    }
  }

  /** A cluster that was wiped or restored may have lower revisions and terms. */
  #onReplaced(): void {
    const message = 'etcd was wiped or restored; watches from before end with an error';
    this.#log('warn', 'cluster-replaced', { message: `cluster replaced: ${message}` });

    this.#leaderTerm = 0;
    this.#highestTerm = 0;
    this.#notifyRouter({ type: 'cluster-replaced' });
    for (const member of this.#byNodeId.values()) member.watches.failAll();
  }

  // Following etcd's list of members.

  async #refreshMembers(): Promise<void> {
    // Prefer the leader: a partitioned follower has an old list. Learners refuse the call.
    const source = this.preferredVoter;
    if (source === undefined) return;

    try {
      const response = await source.asProxy(REFRESH_TIMEOUT_MS)('MemberList', NO_BYTES);
      this.#setListedMembers(decode(MemberListResponse, response).members);
    } catch (error) {
      this.#log('debug', 'list-of-members-not-read', {
        message: `list of members not read at ${source.address}`,
        member: source.address,
        error,
      });
      return;
    }

    // The list may arrive after `close`. Nothing would close a new connection then.
    if (!this.#isClosed) this.#updateConnections();
  }

  /** A member's name comes only with the list, so the log may have used another name before. */
  #setListedMembers(members: readonly Member[]): void {
    const oldNames = [...this.#memberIds.keys()].map(
      (node) => [node, this.displayName(node)] as const,
    );
    this.#listedMembers = members;

    for (const [node, oldName] of oldNames) {
      const peer = this.displayName(node);
      if (peer !== oldName && this.reportedName(node) !== '')
        this.#log('info', 'member-named', { message: `${oldName} is called ${peer}`, peer });
    }
  }

  /** Dials the new members of the list, and forgets the removed members. */
  #updateConnections(): void {
    const connections = [...this.#byNodeId].map(
      ([node, { address, status, failuresTotal }]): Connection => {
        const unconnectedState = failuresTotal === 0 ? 'new' : 'down';
        const state = status === null ? unconnectedState : 'up';
        return { node, address, memberId: this.#memberIds.get(node), state };
      },
    );
    const listed = this.#listedMembers.map(({ ID, clientURLs }) => ({
      id: ID,
      addresses: clientURLs.flatMap(parseAddress),
    }));
    const { close, dial } = planConnections(connections, listed);
    if (close.length + dial.length === 0) return;

    for (const id of close) {
      this.#byNodeId.get(id)?.close();
      this.#byNodeId.delete(id);
      this.#memberIds.delete(id);
    }

    const added = dial.map((address) => this.#addMember(address));
    this.#notifyRouter({ type: 'nodes', nodes: [...this.#byNodeId.keys()] });
    for (const member of added) member.dial();
  }

  #addMember(address: string): EtcdMember {
    // An id is never used again, because the router may still have requests of a removed member.
    const id = ++this.#lastNodeId;
    const member = new EtcdMember(id, address, this, this.#log);
    this.#byNodeId.set(id, member);
    return member;
  }
}

/** Returns the `host:port` of an HTTP URL as a list with one element, and an empty list for a Unix socket. */
function parseAddress(url: string): string[] {
  return /^https?:\/\/([^/]+:\d+)\/?$/.exec(url)?.slice(1) ?? [];
}
