/** The members of an etcd cluster, as nodes of the router. */
import type { MethodName } from '../../../../core/api/methods.js';
import { NO_BYTES, type Request } from '../../../../core/session/frames.js';
import { decode, encode, type Int64 } from '../../../../core/protobuf/index.js';
import {
  MemberListRequest,
  MemberListResponse,
  StatusResponse,
  type Member,
  type ResponseHeader,
} from '../../../../proto/generated/messages.js';
import type { EtcdBackend } from '../../../../runtime/config/index.js';
import { HostNames } from '../../../../runtime/rpc/session/index.js';
import { apiError } from '../../api/errors.js';
import type { ApiCall } from '../../api/handler.js';
import { timeoutOf } from '../../api/open-call.js';
import type { Backend } from '../backend.js';
import { changesFor, type Connection } from './core/discovery.js';
import type { RouterEvent } from '../../core/types.js';
import { LoginQueue } from './login-queue.js';
import { Arrivals } from './core/incoming-responses.js';
import { errorForClient } from './failures.js';
import { EtcdHistory } from './core/history.js';
import { OwnLogin, tokenOf } from './login.js';
import { EtcdMember } from './member.js';
import { checksRightsWithinTransactions } from './routes.js';
import { EtcdViewers } from './viewers.js';
import { SESSION_TTL, WriteSessions } from './write-sessions.js';
import { loadIdentity } from '../../../../runtime/lifecycle/index.js';
import { dialSecurity } from '../../../../runtime/rpc/transport/client-tls.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import type { DataSize, Log } from '../../../../runtime/telemetry/index.js';

/** A member is asked for its state more often than that. */
const SILENCE_MS = 500;
const LIST_EVERY_MS = 5_000;
const ASK_MS_MAX = 5_000;

export class EtcdMembers implements Omit<Backend, 'api'> {
  readonly sessionTimeoutMs = SESSION_TTL * 1_000;
  readonly #config: EtcdBackend;
  readonly #handle: (event: RouterEvent) => void;
  readonly #log: Log;
  readonly #hosts: HostNames;
  readonly #identity: TlsIdentity | null;
  readonly #login: OwnLogin;
  readonly #sessions: WriteSessions;
  readonly #arrivals = new Arrivals();
  #lastId = 0;
  /** By the id for the router. */
  readonly #nodes = new Map<number, EtcdMember>();
  readonly logins = new LoginQueue(({ user, address }) => {
    this.#log('warn', 'wrong password', { user, address });
  });
  readonly viewers = new EtcdViewers(this.#nodes);
  /** The ids that the members have in etcd. They stay known when a member is lost. */
  readonly #memberIds = new Map<number, Int64>();
  /** As the cluster lists them. */
  #members: readonly Member[] = [];
  /** 0 until a member was connected. */
  #clusterId: Int64 = 0;
  #timer: NodeJS.Timeout | undefined;
  /** The term of the newest leader. */
  #term = 0;
  leadersSeen = 0;
  readonly history = new EtcdHistory(() => this.#replaced());
  /** The highest term in any header. Clients such as Patroni take a lower one for a sign of stale data. */
  #highestTerm = 0;

  constructor(config: EtcdBackend, handle: (event: RouterEvent) => void, log: Log) {
    this.#config = config;
    this.#handle = handle;
    this.#log = log;
    this.#sessions = new WriteSessions(log);
    this.#identity = loadIdentity(config.tls, log);
    this.#login = new OwnLogin(config.user);
    this.#hosts = new HostNames({
      stale: (host, addresses, message) => {
        log('warn', 'name does not resolve', { host, message, dialsInstead: addresses });
      },
    });
    for (const address of config.addresses) this.#add(address);
  }

  get routerConfig(): Backend['routerConfig'] {
    return {
      nodes: [...this.#nodes.keys()],
      nodeSilenceMs: SILENCE_MS,
      // etcd answers a large range in one piece.
      readStallMs: 3_000,
      // Followers of etcd may need some seconds to notice that their leader is gone.
      unreachableFactor: 8,
      forwarderStallMs: 1_500,
      // etcd does not say whether a member has restarted, so each broken connection would count as a crash.
      limitsLostAttempts: false,
    };
  }

  get list(): readonly { readonly id: number; readonly address: string }[] {
    return [...this.#nodes.keys()].map((id) => ({ id, address: this.addressOf(id) }));
  }

  get clusterId(): string {
    return this.#clusterId === 0 ? 'etcd' : String(this.#clusterId);
  }

  connect(): void {
    this.#handle({ type: 'nodes', nodes: [...this.#nodes.keys()] });
    for (const node of this.#nodes.values()) node.dial();
    this.#timer = setInterval(() => void this.#follow(), LIST_EVERY_MS).unref();
  }

  close(): void {
    clearInterval(this.#timer);
    for (const node of this.#nodes.values()) node.close();
    this.#identity?.close();
  }

  send(node: number, requests: Request[]): void {
    this.#nodes.get(node)?.send(requests);
  }

  pendingBytes(node: number): number {
    return this.#nodes.get(node)?.pendingBytes ?? 0;
  }

  nameOf(node: number): string {
    return this.reportedName(node) || `member-${node}`;
  }

  reportedName(node: number): string {
    const id = this.#memberIds.get(node);
    return this.#members.find((member) => member.ID === id)?.name ?? '';
  }

  addressOf(node: number): string {
    return this.#nodes.get(node)?.address ?? '';
  }

  /** Whether all members check all rights within transactions. False while the version of none is known. */
  get checksRightsWithinTransactions(): boolean {
    const versions = [...this.#nodes.values()].flatMap(({ status }) => status?.version ?? []);
    return versions.length > 0 && versions.every(checksRightsWithinTransactions);
  }

  /** The members that are connected. */
  get leaderLast(): readonly EtcdMember[] {
    const up = [...this.#nodes.values()].filter(({ status }) => status !== null);
    return up.sort((one, other) => Number(one.leads) - Number(other.leads));
  }

  get hasLeader(): boolean {
    for (const { status } of this.#nodes.values())
      if (status !== null && status.leader !== 0) return true;
    return false;
  }

  /** Of the largest member, which reaches the quota first. */
  get size(): DataSize | null {
    const statuses = this.leaderLast.flatMap(({ status }) => status ?? []);
    const [largest] = statuses.sort((one, other) => other.dbSize - one.dbSize);
    if (largest === undefined) return null;
    return { total: largest.dbSize, inUse: largest.dbSizeInUse, quota: largest.dbSizeQuota };
  }

  get sendFailures(): Backend['sendFailures'] {
    return [...this.#nodes].flatMap(([node, { address, failuresTotal }]) => {
      const isThere = ({ clientURLs }: Member): boolean =>
        clientURLs.flatMap(addressesIn).includes(address);
      const id = this.#memberIds.get(node) ?? this.#members.find(isThere)?.ID;
      return id === undefined ? [] : [[id, failuresTotal] as const];
    });
  }

  /** Asks one member, past the router. Rejects with a RelevoError. */
  async askAny(method: MethodName, request: Uint8Array, call: ApiCall): Promise<Uint8Array> {
    const answer = this.#anyMember().ask(
      method,
      request,
      tokenOf(call.caller),
      timeoutOf(call) || ASK_MS_MAX,
    );
    return answer.catch((error: unknown) => Promise.reject(errorForClient(error)));
  }

  /** See `Api.alarms`. The proxy asks as itself. A linearizable list of the members needs a majority, and no right to a key. */
  async alarms(isLinearizable: boolean, call: ApiCall): Promise<string[]> {
    const ask = this.#anyMember().asProxy(timeoutOf(call));
    try {
      if (isLinearizable)
        await ask('MemberList', encode(MemberListRequest, { linearizable: true }));
      const { errors } = decode(StatusResponse, await ask('Status', NO_BYTES));
      return errors.flatMap((text) => /alarm:\s*(\w+)/.exec(text)?.slice(1) ?? []);
    } catch (error) {
      throw errorForClient(error);
    }
  }

  #anyMember(): EtcdMember {
    const member = this.leaderLast.at(-1);
    if (member === undefined) throw apiError('no-leader');
    return member;
  }

  /** For answers that this proxy gives itself: as if the leader had answered. */
  header(revision: number): ResponseHeader {
    const memberId = this.leaderLast.at(-1)?.status?.header?.memberId ?? 0;
    return { clusterId: this.#clusterId, memberId, revision, raftTerm: this.#highestTerm };
  }

  /** Notes the revision and the term of a response. */
  saw(header: ResponseHeader | undefined): void {
    this.history.revisions.add(header?.revision ?? 0);
    this.#highestTerm = Math.max(this.#highestTerm, header?.raftTerm ?? 0);
  }

  #add(address: string): EtcdMember {
    // Never that of a removed member, whose requests the router may still have.
    this.#lastId += 1;
    const id = this.#lastId;
    const options = {
      address,
      names: this.#hosts,
      sessions: this.#sessions,
      arrivals: this.#arrivals,
      security: () => dialSecurity(this.#identity, address),
      nodeOf: (memberId: Int64) =>
        [...this.#memberIds].find(([, known]) => known === memberId)?.[0] ??
        (memberId === 0 ? 0 : UNKNOWN_NODE),
      name: () => this.nameOf(id),
      history: this.history,
      voters: () => this.#members.filter(({ isLearner }) => !isLearner).length,
      login: this.#login,
      fastHttp2: this.#config.fastHttp2,
      saw: (header: ResponseHeader) => this.saw(header),
      heard: (status: StatusResponse) => this.#heard(id, status),
    };
    const handle = this.#handle;
    const events = {
      connected: (welcome: Extract<RouterEvent, { type: 'node-connected' }>['welcome']) => {
        handle({ type: 'node-connected', node: id, welcome });
        void this.#follow();
      },
      lost: () => handle({ type: 'node-lost', node: id }),
      state: (state: Extract<RouterEvent, { type: 'node-state' }>['state']) =>
        handle({ type: 'node-state', node: id, state }),
      replies: (replies: Extract<RouterEvent, { type: 'node-replies' }>['replies']) =>
        handle({ type: 'node-replies', node: id, replies }),
    };
    const member = new EtcdMember(id, options, events, this.#log);
    this.#nodes.set(id, member);
    return member;
  }

  /** The new cluster has lower revisions and terms. */
  #replaced(): void {
    const message = 'etcd was wiped or restored; watches from before end with an error';
    this.#log('warn', 'cluster replaced', { message });
    this.#term = this.#highestTerm = 0;
    for (const node of this.#nodes.values()) node.endWatches();
  }

  #heard(id: number, { header, leader, raftTerm }: StatusResponse): void {
    if (header === undefined) return;
    if (this.#clusterId !== 0 && header.clusterId !== this.#clusterId) this.history.replace();
    this.#clusterId = header.clusterId;
    this.#memberIds.set(id, header.memberId);
    this.saw(header);
    if (leader === 0 || raftTerm < this.#term) return;
    if (raftTerm > this.#term) this.leadersSeen += 1;
    this.#term = raftTerm;
  }

  /** Asks for the list of the members, and follows it: dials new ones, and forgets those that were removed. */
  async #follow(): Promise<void> {
    // A learner does not answer this, and a member that is cut off has an old list.
    const asked = this.leaderLast.findLast(({ status }) => status?.isLearner === false);
    if (asked === undefined) return;
    try {
      const answer = await asked.asProxy(ASK_MS_MAX)('MemberList', NO_BYTES);
      this.#members = decode(MemberListResponse, answer).members;
    } catch (error) {
      this.#log('debug', 'list of members not read', { member: asked.address, error });
      return;
    }
    const connections = [...this.#nodes].map(
      ([node, { address, status, failuresTotal }]): Connection => {
        const state = status !== null ? 'up' : failuresTotal === 0 ? 'new' : 'down';
        return { node, address, memberId: this.#memberIds.get(node), state };
      },
    );
    const listed = this.#members.map(({ ID, clientURLs }) => ({
      id: ID,
      addresses: clientURLs.flatMap(addressesIn),
    }));
    const { close, dial } = changesFor(connections, listed);
    if (close.length + dial.length === 0) return;
    for (const id of close) {
      this.#nodes.get(id)?.close();
      this.#nodes.delete(id);
      this.#memberIds.delete(id);
    }
    const added = dial.map((address) => this.#add(address));
    this.#handle({ type: 'nodes', nodes: [...this.#nodes.keys()] });
    for (const member of added) member.dial();
  }
}

/** `host:port`; none for the URL of a socket. */
function addressesIn(url: string): string[] {
  return /^https?:\/\/([^/]+:\d+)\/?$/.exec(url)?.slice(1) ?? [];
}

/** A member that leads, and that this proxy does not know. */
const UNKNOWN_NODE = 2 ** 31 - 1;
