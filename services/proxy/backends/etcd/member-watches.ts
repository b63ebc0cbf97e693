/**
 * Runs the router's watches at one member of etcd, for `EtcdMember`. Each watch gets a gRPC stream of its own, so that
 * it has its client's login and its own flow control. `MemberWatch` translates the messages.
 */
import type { Client } from '@grpc/grpc-js';
import { CLUSTER_REPLACED } from '../../../../core/api/errors.js';
import type { ClientMemory } from '../../../../core/memory/client-memory.js';
import { decode } from '../../../../core/protobuf/index.js';
import {
  failure,
  NO_BYTES,
  Outcome,
  type Reply,
  type Request,
} from '../../../../core/session/frames.js';
import { Position, type StatusResponse } from '../../../../proto/generated/messages.js';
import type { ClientConnection } from '../../../../runtime/rpc/session/index.js';
import type { EtcdHistory } from './core/history.js';
import type { MemberWatch, MemberWatchPorts } from './core/member-watch.js';
import { ProgressRounds } from './core/progress-rounds.js';
import { hasOrderedProgress } from './core/releases.js';
import { toErrorReply } from './failures.js';
import { clientToken } from './login.js';
import { openFastCall, openGrpcCall } from './watch-calls.js';
import { WatchReader } from './watch-reader.js';

/** A new stream takes grpc-js about a millisecond, so thousands at once would block the event loop. */
const WATCHES_PER_TURN = 16;
/** etcd punishes frequent PINGs on a quiet connection. The polls of the status find a lost member much earlier. */
const KEEPALIVE_MS = 20_000;

interface WatchedMember {
  readonly client: Client | null;
  readonly status: StatusResponse | null;
  readRevision(): Promise<number>;
  checkToken(token: string): Promise<string>;
  openConnection(keepaliveMs: number): ClientConnection;
  reply(reply: Reply): void;
}

interface WatchedCluster extends Pick<MemberWatchPorts, 'recordHeader'> {
  readonly history: EtcdHistory;
  readonly memory: ClientMemory;
  readonly fastHttp2: boolean;
}

export class MemberWatches {
  readonly #member: WatchedMember;
  readonly #cluster: WatchedCluster;
  /** The watches that have a stream, by the id of their request. */
  readonly #open = new Map<number, MemberWatch>();
  /** The watches that wait for a stream. The router sends no further frame for them before their first reply. */
  readonly #waiting: Request[] = [];
  /** Watches have their own connections, so that they take no streams from other calls. */
  #connections: ClientConnection[] = [];
  readonly progress = new ProgressRounds(this.#open);

  constructor(member: WatchedMember, cluster: WatchedCluster) {
    this.#member = member;
    this.#cluster = cluster;
  }

  /** Starts a watch soon. Its range must not contain the reserved keys. */
  add(request: Request): void {
    if (this.#waiting.push(request) === 1) setImmediate(this.#startWaiting);
  }

  find(requestId: number): MemberWatch | undefined {
    return this.#open.get(requestId);
  }

  /** Ends all watches with an error, because the cluster was wiped or restored. */
  failAll(): void {
    for (const [id, watch] of this.#open) watch.end(clusterReplacedReply(id));
  }

  /** Forgets all watches after the loss of the connection. The router resumes them at another member. */
  clear(): void {
    for (const watch of this.#open.values()) watch.cancel();
    for (const connection of this.#connections.splice(0)) connection.destroy('the member is lost');
    this.#waiting.length = 0;
  }

  readonly #startWaiting = (): void => {
    for (const request of this.#waiting.splice(0, WATCHES_PER_TURN)) void this.#start(request);
    if (this.#waiting.length > 0) setImmediate(this.#startWaiting);
  };

  async #start(request: Request): Promise<void> {
    const member = this.#member;
    const { client } = member;
    if (client === null) return;
    try {
      // The position names the last revision that a resumed watch has seen. A cluster without it was wiped or restored.
      // `contains` returns null if only a read of the current revision can decide.
      const seen = decode(Position, request.position ?? NO_BYTES);
      const isSameHistory =
        this.#cluster.history.contains(seen) ?? seen.seenRevision <= (await member.readRevision());
      const token = await member.checkToken(clientToken(request.caller));
      // If the connection was lost during a read, the router resumes the watch at another member.
      if (member.client !== client) return;
      if (isSameHistory) this.#startReader(client, request, token);
      else member.reply(clusterReplacedReply(request.id));
    } catch (error) {
      if (member.client === client) member.reply(toErrorReply(request.id, error, false));
    }
  }

  #startReader(client: Client, request: Request, token: string): void {
    const { seenRevision: newest, seenEpoch: epoch } = this.#cluster.history.seen;
    const isOrdered = hasOrderedProgress(this.#member.status?.version ?? '');
    const reader = new WatchReader(
      request,
      { newest, epoch, isOrdered },
      {
        pool: this.#cluster.memory,
        openCall: (events) =>
          this.#cluster.fastHttp2
            ? openFastCall(this.#findConnection(), token, events)
            : openGrpcCall(client, token, events),
        recordHeader: (header) => this.#cluster.recordHeader(header),
        reply: (reply) => {
          if (!reply.more) this.#open.delete(request.id);
          if (this.#member.client === client) this.#member.reply(reply);
        },
      },
    );
    this.#open.set(request.id, reader.watch);
    reader.open();
  }

  #findConnection(): ClientConnection {
    const existing = this.#connections.find(({ hasRoom }) => hasRoom);
    if (existing !== undefined) return existing;
    const connection = this.#member.openConnection(KEEPALIVE_MS);
    this.#connections = [
      ...this.#connections.filter(({ refusal }) => refusal === null),
      connection,
    ];
    return connection;
  }
}

function clusterReplacedReply(id: number): Reply {
  return failure(id, Outcome.refused, 'cluster-replaced', CLUSTER_REPLACED);
}
