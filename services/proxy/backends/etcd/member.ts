/** One member of an etcd cluster, as a node of the router: its state, and the requests that it carries out. */
import process from 'node:process';
import {
  Client,
  connectivityState,
  type CallOptions,
  type ChannelOptions,
  type ClientReadableStream,
} from '@grpc/grpc-js';
import { CLUSTER_REPLACED } from '../../../../core/api/errors.js';
import { METHODS, methodWithNumber, type MethodName } from '../../../../core/api/methods.js';
import {
  emptyReply,
  NO_BYTES,
  NodeRole,
  Outcome,
  RequestKind,
  type NodeState,
  type Reply,
  type Request,
  type Welcome,
  failure,
} from '../../../../core/session/frames.js';
import type { SeenRevision } from '../../../../core/kv/index.js';
import { decode, type Int64 } from '../../../../core/protobuf/index.js';
import {
  Position,
  StatusResponse,
  type ResponseHeader,
} from '../../../../proto/generated/messages.js';
import {
  CHANNEL_OPTIONS,
  ClientConnection,
  openClient,
  type HostNames,
  type Security,
} from '../../../../runtime/rpc/session/index.js';
import { asBuffer } from '../../../../runtime/rpc/transport/encoded-message.js';
import { apiError } from '../../api/errors.js';
import type { Arrivals } from './core/incoming-responses.js';
import { hasOrderedProgress, type MemberWatch } from './core/member-watch.js';
import { ProgressRounds } from './core/progress-rounds.js';
import type { NodeEvents } from '../backend.js';
import { ElectionWatch } from './election-watch.js';
import { isTimeout, notConnected, replyFor, textOf } from './failures.js';
import type { EtcdHistory } from './core/history.js';
import { fieldsFor, metadataFor, remedyFor, tokenOf, type Ask, type OwnLogin } from './login.js';
import { watchAtMember } from './member-watches.js';
import { SESSION_TTL, SessionExpired, WriteTarget, type WriteSessions } from './write-sessions.js';
import type { Log } from '../../../../runtime/telemetry/index.js';

/** How often a member is asked for its state, in ms; and while there is no leader. */
const LOOK_MS = 150;
const LOOK_WITHOUT_LEADER_MS = 20;
const LOOK_MS_MAX = 2_000;
/**
 * A member that has sent nothing for this many attempts gets a new connection. TCP repeats lost packets less and less often, so the
 * old one would stay silent long after the network is back.
 */
const SILENT_LOOKS_MAX = 4;
const DIAL_MS_MAX = 1_000;
/** The pause before the next attempt doubles with each failure, up to 1.3 s. */
const PAUSE_MS_MIN = 20;
const FAILURES_MAX = 6;
/** A new stream takes grpc-js about a millisecond, so thousands at once would stop the event loop. */
const WATCHES_PER_TURN = 16;

/** etcd's answers have no size limit. */
const OPTIONS: ChannelOptions = {
  ...CHANNEL_OPTIONS,
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  // The answer to a PING may wait behind the events of all watches. The router finds a silent member much earlier.
  'grpc.keepalive_timeout_ms': 20_000,
  'grpc.initial_reconnect_backoff_ms': 20,
  'grpc.max_reconnect_backoff_ms': 250,
};

export interface MemberOptions {
  /** `host:port`. */
  readonly address: string;
  readonly name: () => string;
  readonly names: HostNames;
  readonly security: () => Security;
  readonly fastHttp2: boolean;
  readonly sessions: WriteSessions;
  /** Shared by all members. */
  readonly arrivals: Arrivals;
  /** The id for the router of the member with this id in etcd; 0: unknown. */
  readonly nodeOf: (memberId: Int64) => number;
  /** The number of members that vote. */
  readonly voters: () => number;
  readonly login: OwnLogin;
  readonly history: EtcdHistory;
  /** A watch has got a response with this header. */
  readonly saw: (header: ResponseHeader) => void;
  /** A member has reported its state. */
  readonly heard: (status: StatusResponse) => void;
}

export class EtcdMember {
  readonly id: number;
  readonly #options: MemberOptions;
  readonly #events: NodeEvents;
  readonly #log: Log;
  readonly #target: WriteTarget;
  #client: Client | null = null;
  /** For keep-alives and the calls of the KV service, which are nearly all. Opened by the first of them. */
  #fastConnection: ClientConnection | null = null;
  /** The replies of this turn of the event loop, which become one event of the router. */
  #replies: Reply[] = [];
  #timer: NodeJS.Timeout | undefined;
  #isUp = false;
  /** What the proxy had seen before this connection; null when the member is known to have it. */
  #unchecked: SeenRevision | null = null;
  /** Requests for its state that timed out since it last sent something. */
  #silentLooks = 0;
  readonly #elections = new ElectionWatch();
  /** Since it was last connected. */
  #failures = 0;
  #isClosed = false;
  /** By the id of their request. */
  readonly #watches = new Map<number, MemberWatch>();
  /** Watches that have no stream yet, the oldest first. The router neither grants nor cancels before the first reply. */
  readonly #newWatches: Request[] = [];
  readonly #progress = new ProgressRounds(this.#watches);
  /** The bytes of requests without an answer. */
  pendingBytes = 0;
  /** Why it does not report its state, as it was logged; empty: it does. */
  #silence = '';
  /** Connections that have failed or broken since the start. */
  failuresTotal = 0;
  /** What it reported last; null while it is not connected. */
  status: StatusResponse | null = null;

  get address(): string {
    return this.#options.address;
  }

  constructor(id: number, options: MemberOptions, events: NodeEvents, log: Log) {
    this.id = id;
    this.#options = options;
    this.#events = events;
    this.#log = log;
    // Without a time limit: it would end a transaction that others wait for too.
    this.#target = new WriteTarget((...call) => this.ask(...call, 0), this.asProxy(0));
  }

  dial(): void {
    if (this.#isClosed) return;
    const { address, names, security } = this.#options;
    const client = openClient(Client, address, security(), names, OPTIONS);
    this.#client = client;
    this.#unchecked = this.#options.history.seen;
    // Without a connection, the call fails at once, and its error has the reason.
    client.waitForReady(Date.now() + DIAL_MS_MAX, () => {
      if (this.#client === client) void this.#look(client);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#hangUp();
  }

  #hangUp(): void {
    clearTimeout(this.#timer);
    this.#elections.close();
    this.#client?.close();
    this.#client = null;
    this.#fastConnection?.destroy('the connection to the member was closed');
  }

  send(requests: readonly Request[]): void {
    for (const request of requests) this.#take(request);
  }

  /** Makes a call of etcd's API at this member. Rejects with the error of etcd. `timeoutMs` 0: no time limit. */
  ask(
    method: MethodName,
    message: Uint8Array,
    token: string,
    timeoutMs: number,
    mayHold?: (bytes: number) => boolean,
  ): Promise<Uint8Array> {
    const client = this.#client;
    if (client === null) return Promise.reject(notConnected());
    const { path } = METHODS[method];
    const isFrequent = method === 'LeaseKeepAlive' || path.startsWith('/etcdserverpb.KV/');
    if (this.#options.fastHttp2 && isFrequent) {
      return this.#connection().call(path, message, fieldsFor(token), timeoutMs, mayHold);
    }
    const options: CallOptions = timeoutMs === 0 ? {} : { deadline: Date.now() + timeoutMs };
    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        path,
        asBuffer,
        asIs,
        message,
        metadataFor(token),
        options,
        (error, response) => {
          if (error === null && response !== undefined) resolve(response);
          else reject(error ?? new Error('no response'));
        },
      );
    });
  }

  #connection(): ClientConnection {
    if (this.#fastConnection?.refusal === null) return this.#fastConnection;
    const { address, names, security } = this.#options;
    this.#fastConnection = new ClientConnection(address, {
      tls: security(),
      names,
      messageBytesMax: Infinity,
    });
    return this.#fastConnection;
  }

  /** Undefined if it is not connected. */
  download(
    method: MethodName,
    message: Uint8Array,
    token: string,
  ): ClientReadableStream<Uint8Array> | undefined {
    const { path } = METHODS[method];
    return this.#client?.makeServerStreamRequest(path, asBuffer, asIs, message, metadataFor(token));
  }

  get leads(): boolean {
    return this.status?.leader === this.status?.header?.memberId;
  }

  #take(request: Request): void {
    const { id, kind, credit } = request;
    if (kind === RequestKind.grant) {
      this.#watches.get(id)?.grant(credit);
      return;
    }
    if (kind === RequestKind.cancel) {
      this.#watches.get(id)?.cancel();
      this.#watches.delete(id);
      return;
    }
    if (kind !== RequestKind.watch) void this.#answer(request);
    else if (this.#newWatches.push(request) === 1) setImmediate(this.#openWatches);
  }

  readonly #openWatches = (): void => {
    for (const request of this.#newWatches.splice(0, WATCHES_PER_TURN))
      void this.#checkWatch(request);
    if (this.#newWatches.length > 0) setImmediate(this.#openWatches);
  };

  async #answer(request: Request): Promise<void> {
    const { id, kind, payload, session } = request;
    const method = methodWithNumber(request.method)?.name;
    this.pendingBytes += payload.length;
    let reply: Reply;
    try {
      reply = emptyReply(id, Outcome.ok);
      reply.linearizable = kind !== RequestKind.staleRead;
      if (kind === RequestKind.openSession) reply.session = await this.#sessions(request).open();
      else if (method === undefined) await this.#sessions(request).keepOrClose();
      else reply.payload = await this.#response(request, method);
    } catch (error) {
      const isOnce = kind === RequestKind.write && session === 0;
      reply =
        error instanceof SessionExpired
          ? failure(id, Outcome.refused, 'session-expired', 'the lease of the proxy has ended')
          : replyFor(id, error, isOnce);
    }
    this.pendingBytes -= payload.length;
    this.#reply(reply);
  }

  #sessions({ kind, session, timeoutMs }: Request) {
    const { sessions } = this.#options;
    const ask = this.asProxy(timeoutMs);
    return {
      open: () => sessions.open(ask),
      keepOrClose: () =>
        kind === RequestKind.closeSession
          ? sessions.close(session, ask)
          : sessions.keepAlive(session, ask),
    };
  }

  #response(request: Request, method: MethodName): Promise<Uint8Array> {
    const { timeoutMs, payload: message } = request;
    const token = tokenOf(request.caller);
    if (request.kind !== RequestKind.write) return this.#read(request, method, token);
    if (request.session === 0) return this.ask(method, message, token, timeoutMs);
    return this.#options.sessions.write(request, { method, message, token }, this.#target);
  }

  async #read(request: Request, method: MethodName, token: string): Promise<Uint8Array> {
    const { arrivals } = this.#options;
    const room = { isLost: false };
    const mayHold = (bytes: number): boolean => !(room.isLost ||= !arrivals.set(request, bytes));
    try {
      return await this.ask(method, request.payload, token, request.timeoutMs, mayHold);
    } catch (error) {
      throw room.isLost ? apiError('response-must-wait') : error;
    } finally {
      arrivals.set(request, 0);
    }
  }

  /** For calls of the proxy itself. */
  asProxy(timeoutMs: number): Ask {
    const { login } = this.#options;
    return (...wanted) => login.ask((...call) => this.ask(...call, timeoutMs), ...wanted);
  }

  /** The cluster was replaced. */
  endWatches(): void {
    for (const [id, watch] of this.#watches) watch.end(replaced(id));
  }

  async #checkWatch(request: Request): Promise<void> {
    const { id, position = NO_BYTES } = request;
    const client = this.#client;
    try {
      const mayBegin = await this.#options.history.has(
        decode(Position, position),
        this.asProxy(LOOK_MS_MAX),
      );
      if (this.#client !== client) return;
      if (mayBegin) this.#watch(request);
      else this.#reply(replaced(id));
    } catch (error) {
      if (this.#client === client) this.#reply(replyFor(id, error, false));
    }
  }

  #watch(request: Request): void {
    const { id, caller } = request;
    const stream = this.#client?.makeBidiStreamRequest(
      METHODS.Watch.path,
      asBuffer,
      asIs,
      metadataFor(tokenOf(caller)),
    );
    if (stream === undefined) return;
    const reply = (given: Reply): void => {
      if (!given.more) this.#watches.delete(id);
      this.#reply(given);
    };
    const { seenRevision: newest, seenEpoch: epoch } = this.#options.history.seen;
    const options = {
      newest,
      epoch,
      isOrdered: hasOrderedProgress(this.status?.version ?? ''),
    };
    this.#watches.set(
      id,
      watchAtMember(request, stream, { reply, saw: this.#options.saw }, options),
    );
  }

  #reply(reply: Reply): void {
    if (!this.#isUp) return;
    if (reply.outcome === Outcome.ok) this.#silentLooks = 0;
    reply.servedBy = this.id;
    if (this.#replies.push(reply) === 1) process.nextTick(() => this.#flushReplies());
  }

  #flushReplies(): void {
    const replies = this.#replies;
    this.#replies = [];
    if (replies.length > 0) this.#events.replies(replies);
  }

  /** Asks for its state, again and again. */
  async #look(client: Client): Promise<void> {
    try {
      const message = await this.asProxy(LOOK_MS_MAX)('Status', new Uint8Array(0));
      const status = decode(StatusResponse, message);
      await this.#checkHistory(status);
      if (this.#client !== client) return;
      this.#silence = '';
      this.#silentLooks = 0;
      this.status = status;
      if (status.leader !== 0) this.#elections.open(client);
      this.#options.heard(status);
      if (!this.#isUp) this.#connected(client, status);
      this.#events.state(this.#stateFrom(status));
      this.#progress.step(status.header?.revision ?? 0, performance.now());
    } catch (error) {
      if (this.#client !== client) return;
      this.#explain(error);
      if (isTimeout(error)) this.#silentLooks += 1;
      if (!this.#isUp || this.#silentLooks >= SILENT_LOOKS_MAX) {
        this.#lost();
        return;
      }
    }
    const hasLeader = this.status !== null && this.status.leader !== 0;
    const pauseMs = hasLeader ? LOOK_MS : LOOK_WITHOUT_LEADER_MS;
    this.#timer = setTimeout(() => void this.#look(client), pauseMs);
  }

  /** This comes before the router hears of a leader, because waiting writes would make up for the missing revisions. */
  async #checkHistory({ header, leader, isLearner }: StatusResponse): Promise<void> {
    const before = this.#unchecked;
    if (before === null || leader === 0 || isLearner) return;
    try {
      await this.#options.history.check(before, header?.revision ?? 0, this.asProxy(LOOK_MS_MAX));
      if (this.#unchecked === before) this.#unchecked = null;
    } catch (error) {
      // It is tried again with the next state.
      this.#log('debug', 'revision not checked', { member: this.address, error });
    }
  }

  /** Logs why it does not report its state, once for each reason. */
  #explain(error: unknown): void {
    const message = reasonIn(textOf(error)) + remedyFor(error);
    if (message === this.#silence) return;
    this.#silence = message;
    this.#log('warn', 'member does not answer', { member: this.address, message });
  }

  #connected(client: Client, { header, version }: StatusResponse): void {
    this.#isUp = true;
    this.#failures = 0;
    const { address } = this.#options;
    this.#log('info', 'member connected', {
      member: address,
      id: String(header?.memberId),
      version,
    });
    const welcome: Welcome = {
      protocol: 0,
      clusterId: String(header?.clusterId ?? ''),
      name: this.#options.name(),
      nodeId: this.id,
      requestsMax: 0,
      bytesMax: 0,
      sessionTimeoutMs: SESSION_TTL * 1_000,
      release: version,
    };
    this.#events.connected(welcome);
    const channel = client.getChannel();
    channel.watchConnectivityState(connectivityState.READY, Infinity, () => {
      if (this.#client === client) this.#lost();
    });
  }

  #lost(): void {
    this.#flushReplies();
    this.#hangUp();
    this.status = null;
    this.#watches.clear();
    this.#newWatches.length = 0;
    if (this.#isUp) {
      this.#isUp = false;
      this.#log('warn', 'member lost', { member: this.#options.address });
      this.#events.lost();
    }
    if (this.#isClosed) return;
    this.failuresTotal += 1;
    this.#timer = setTimeout(() => this.dial(), PAUSE_MS_MIN * 2 ** this.#failures);
    this.#failures = Math.min(this.#failures + 1, FAILURES_MAX);
  }

  #stateFrom(status: StatusResponse): NodeState {
    const { header, leader, raftTerm, raftIndex, raftAppliedIndex, isLearner, version } = status;
    const isLeader = leader !== 0 && leader === header?.memberId;
    const role = isLearner ? NodeRole.learner : isLeader ? NodeRole.leader : NodeRole.follower;
    // Every member reports all alarms. Requests still go there, so that an operator can disarm them.
    const corruption = status.errors.find(
      (text) => text.includes('CORRUPT') && text.includes(`memberID:${header?.memberId ?? 0} `),
    );
    return {
      nodeId: this.id,
      name: this.#options.name(),
      address: this.address,
      role,
      term: raftTerm,
      leader: this.#options.nodeOf(leader),
      lastIndex: raftIndex,
      commitIndex: raftIndex,
      appliedIndex: raftAppliedIndex,
      snapshotIndex: 0,
      revision: header?.revision ?? 0,
      problem: '',
      problemText: '',
      incarnation: String(header?.memberId ?? ''),
      dataDirectory: '',
      processId: 0,
      members: '',
      voters: this.#options.voters(),
      release: `etcd-${version}`,
      protocolMin: 0,
      protocolMax: 0,
      formatMax: 0,
      formatLevel: 0,
      dataBytes: status.dbSizeInUse,
      dataLimitBytes: status.dbSizeQuota,
      authEnabled: false,
      electionTimeoutMs: this.#elections.electionTimeoutMs,
      ...(corruption !== undefined && { stateDifference: corruption }),
    };
  }
}

/** Without the words of grpc-js around it, and the time in it. */
function reasonIn(text: string): string {
  const [, reason = text] =
    /Last error: (.*?)(?:\s*\([-\d:.TZ]+\))?\. Resolution note/s.exec(text) ?? [];
  return reason;
}

const replaced = (id: number): Reply =>
  failure(id, Outcome.refused, 'cluster-replaced', CLUSTER_REPLACED);

const asIs = (message: Buffer): Uint8Array => message;
