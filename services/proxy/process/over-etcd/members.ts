/**
 * Keeps a connection to each member of an etcd cluster, and presents the members to the router as its nodes. The proxy
 * starts with the addresses in BACKEND, and then follows etcd's own list of members.
 *
 * Each connection has a small *node id* for the router. The member's own 64-bit *member id* is known only after the
 * member has answered.
 */
import { EventEmitter, once } from 'node:events';
import type { MethodName } from '#core/api/methods.js';
import { NO_BYTES, type Request } from '#core/envelope/frames.js';
import { decode, encode, type Int64 } from '#core/protobuf/index.js';
import {
  MemberListRequest,
  MemberListResponse,
  StatusResponse,
  type Member,
  type ResponseHeader,
} from '#proto/generated/messages.js';
import type { EtcdBackend } from '#runtime/config/index.js';
import { HostNames } from '#runtime/rpc/envelope/index.js';
import { apiError } from '../api/errors.js';
import type { ApiCall } from '../api/handler.js';
import { timeLeftMs } from '../api/open-call.js';
import type { Backend, BackendStatus } from '../backend.js';
import { planConnections, type Connection } from '../../over-etcd/discovery.js';
import type { RouterEvent } from '../../types.js';
import { LoginThrottle } from '../../over-etcd/logins.js';
import { toClientError } from './failures.js';
import { EtcdHistory } from '../../over-etcd/history.js';
import { clientToken } from './login.js';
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
const CALL_TIMEOUT_MS = 5_000;
/** The node id for a leader to which the proxy has no connection. */
const UNKNOWN_NODE = 2 ** 31 - 1;

export class EtcdMembers implements BackendStatus, MemberContext {
  readonly sessionTimeoutMs = SESSION_TTL_SECONDS * 1_000;
  readonly #notifyRouter: (event: RouterEvent) => void;
  readonly #log: Log;
  readonly hostNames: HostNames;
  readonly identity: TlsIdentity | null;
  readonly user: OwnUser;
  readonly sessions: WriteSessions;
  readonly memory: ClientMemory;
  #lastNodeId = 0;
  readonly #byNodeId = new Map<number, EtcdMember>();
  readonly logins: LoginThrottle = new LoginThrottle({
    wrongPassword: ({ user, address }) =>
      this.#log('warn', 'wrong-password', {
        message: `wrong password for the user ${JSON.stringify(user)}, from ${address}`,
        user,
        address,
      }),
    wakeAt: (time) => this.#setLoginTimer(time),
  });
  #loginTimer: NodeJS.Timeout | undefined;
  readonly viewers = new EtcdViewers(this.#byNodeId);
  /** The member id for each node id. A member id stays known when the connection is lost. */
  readonly #memberIds = new Map<number, Int64>();
  /** The last list of members that etcd has sent. */
  #listedMembers: readonly Member[] = [];
  /** The id of the etcd cluster, or 0 until a member has answered. */
  #clusterId: Int64 = 0;
  #refreshTimer: NodeJS.Timeout | undefined;
  /** Emits the node id of a member each time the router learns that this member leads. */
  readonly #leaderReports = new EventEmitter().setMaxListeners(0);
  #leaderTerm = 0;
  leadersSeen = 0;
  readonly history = new EtcdHistory(() => this.#onReplaced());
  /** The highest term in any header. Clients such as Patroni treat a lower term as stale data. */
  #highestTerm = 0;

  constructor(
    config: EtcdBackend,
    notifyRouter: (event: RouterEvent) => void,
    log: Log,
    memory: ClientMemory,
  ) {
    this.memory = memory;
    this.#notifyRouter = notifyRouter;
    this.#log = log;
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

  get list(): BackendStatus['list'] {
    return [...this.#byNodeId.values()];
  }

  get clusterId(): string {
    return this.#clusterId === 0 ? 'etcd' : String(this.#clusterId);
  }

  connect(): void {
    this.#notifyRouter({ type: 'nodes', nodes: [...this.#byNodeId.keys()] });
    for (const member of this.#byNodeId.values()) member.dial();
    const refresh = (): void => void this.#refreshMembers();
    this.#refreshTimer = setInterval(refresh, REFRESH_INTERVAL_MS).unref();
  }

  close(): void {
    clearInterval(this.#refreshTimer);
    for (const member of this.#byNodeId.values()) member.close();
    this.identity?.close();
  }

  send(node: number, requests: Request[]): void {
    this.#byNodeId.get(node)?.send(requests);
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

  emit(event: RouterEvent): void {
    this.#notifyRouter(event);
    if (event.type === 'node-connected') void this.#refreshMembers();
    if (event.type === 'node-state' && event.state.leader === event.node)
      this.#leaderReports.emit(String(event.node));
  }

  /** Waits until the router knows that this member leads, unless the member is silent. */
  async awaitLeader(node: number): Promise<void> {
    const member = this.#byNodeId.get(node);
    if (!member?.status || member.isLeader) return;
    const signal = AbortSignal.timeout(CALL_TIMEOUT_MS);
    await once(this.#leaderReports, String(node), { signal }).catch(() => undefined);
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

  /** Calls the leader, or else any connected member, directly, without the router. Rejects with a RelevoError. */
  async invokeAny(method: MethodName, request: Uint8Array, call: ApiCall): Promise<Uint8Array> {
    const timeoutMs = timeLeftMs(call) || CALL_TIMEOUT_MS;
    const token = clientToken(call.caller);
    const response = this.#preferredMember().invoke(method, request, token, timeoutMs);
    return response.catch((error: unknown) => Promise.reject(toClientError(error)));
  }

  /** Reads the alarms as the proxy's user. MemberList is the linearizable read, because it needs no key permission. */
  async alarms(isLinearizable: boolean, call: ApiCall): Promise<string[]> {
    const invoke = this.#preferredMember().asProxy(timeLeftMs(call));
    try {
      if (isLinearizable)
        await invoke('MemberList', encode(MemberListRequest, { linearizable: true }));
      const { errors } = decode(StatusResponse, await invoke('Status', NO_BYTES));
      return errors.flatMap((text) => /alarm:\s*(\w+)/.exec(text)?.slice(1) ?? []);
    } catch (error) {
      throw toClientError(error);
    }
  }

  #preferredMember(): EtcdMember {
    const connected = this.connectedMembers;
    const member = connected.findLast(isVoter) ?? connected.at(-1);
    if (member === undefined) throw apiError('no-leader');
    return member;
  }

  /** Builds the header for a response that the proxy makes itself. The header looks as if the leader had answered. */
  header(revision: number): ResponseHeader {
    const memberId = this.connectedMembers.at(-1)?.status?.header?.memberId ?? 0;
    return { clusterId: this.#clusterId, memberId, revision, raftTerm: this.#highestTerm };
  }

  recordHeader(header: ResponseHeader | undefined): void {
    this.history.revisions.add(header?.revision ?? 0);
    this.#highestTerm = Math.max(this.#highestTerm, header?.raftTerm ?? 0);
  }

  #addMember(address: string): EtcdMember {
    // An id is never used again, because the router may still have requests of a removed member.
    const id = ++this.#lastNodeId;
    const member = new EtcdMember(id, address, this, this.#log);
    this.#byNodeId.set(id, member);
    return member;
  }

  #setLoginTimer(time: number): void {
    clearTimeout(this.#loginTimer);
    if (time === Infinity) return;
    const tick = (): void => this.logins.tick(performance.now());
    this.#loginTimer = setTimeout(tick, Math.max(0, time - performance.now())).unref();
  }

  /** A cluster that was wiped or restored may have lower revisions and terms. */
  #onReplaced(): void {
    const message = 'etcd was wiped or restored; watches from before end with an error';
    this.#log('warn', 'cluster-replaced', { message: `cluster replaced: ${message}` });
    this.#leaderTerm = this.#highestTerm = 0;
    this.#notifyRouter({ type: 'cluster-replaced' });
    for (const member of this.#byNodeId.values()) member.watches.failAll();
  }

  recordStatus(id: number, { header, leader, raftTerm }: StatusResponse): void {
    if (header === undefined) return;
    if (this.#clusterId !== 0 && header.clusterId !== this.#clusterId) this.history.replace();
    this.#clusterId = header.clusterId;
    this.#memberIds.set(id, header.memberId);
    this.recordHeader(header);
    if (leader === 0 || raftTerm <= this.#leaderTerm) return;
    this.leadersSeen += 1;
    this.#leaderTerm = raftTerm;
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

  async #refreshMembers(): Promise<void> {
    // Prefer the leader, which is last: a partitioned follower has an old list. Learners refuse the call.
    const source = this.connectedMembers.findLast(isVoter);
    if (source === undefined) return;
    try {
      const response = await source.asProxy(CALL_TIMEOUT_MS)('MemberList', NO_BYTES);
      this.#setListedMembers(decode(MemberListResponse, response).members);
    } catch (error) {
      this.#log('debug', 'list-of-members-not-read', {
        message: `list of members not read at ${source.address}`,
        member: source.address,
        error,
      });
      return;
    }
    this.#updateConnections();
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
}

const isVoter = ({ status }: EtcdMember): boolean => status?.isLearner === false;

/** Returns the `host:port` of an HTTP URL as a list with one element, and an empty list for a Unix socket. */
function parseAddress(url: string): string[] {
  return /^https?:\/\/([^/]+:\d+)\/?$/.exec(url)?.slice(1) ?? [];
}
