/**
 * Runs the router's watches at one member of etcd, for `EtcdMember`. Each watch gets a gRPC stream of its own, so that
 * it has its client's login and its own flow control. `MemberWatch` translates the messages.
 */
import type { Client } from '@grpc/grpc-js';
import { CLUSTER_REPLACED } from '../../../../core/api/errors.js';
import { METHODS } from '../../../../core/api/methods.js';
import { decode } from '../../../../core/protobuf/index.js';
import {
  failure,
  NO_BYTES,
  Outcome,
  type Reply,
  type Request,
} from '../../../../core/session/frames.js';
import { Position, type StatusResponse } from '../../../../proto/generated/messages.js';
import { asBuffer } from '../../../../runtime/rpc/transport/encoded-message.js';
import type { EtcdHistory } from './core/history.js';
import { MemberWatch, type MemberWatchPorts } from './core/member-watch.js';
import { ProgressRounds } from './core/progress-rounds.js';
import { hasOrderedProgress } from './core/releases.js';
import { toErrorReply } from './failures.js';
import { createAuthMetadata, clientToken } from './login.js';

/** A new stream takes grpc-js about a millisecond, so thousands at once would block the event loop. */
const WATCHES_PER_TURN = 16;

interface WatchedMember {
  readonly client: Client | null;
  readonly status: StatusResponse | null;
  readRevision(): Promise<number>;
  reply(reply: Reply): void;
}

interface WatchedCluster extends Pick<MemberWatchPorts, 'recordHeader'> {
  readonly history: EtcdHistory;
}

export class MemberWatches {
  readonly #member: WatchedMember;
  readonly #cluster: WatchedCluster;
  /** The watches that have a stream, by the id of their request. */
  readonly #open = new Map<number, MemberWatch>();
  /** The watches that wait for a stream. The router sends no further frame for them before their first reply. */
  readonly #waiting: Request[] = [];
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
    this.#open.clear();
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
      // If the connection was lost during the read, the router resumes the watch at another member.
      if (member.client !== client) return;
      if (isSameHistory) this.#openStream(client, request);
      else member.reply(clusterReplacedReply(request.id));
    } catch (error) {
      if (member.client === client) member.reply(toErrorReply(request.id, error, false));
    }
  }

  #openStream(client: Client, request: Request): void {
    const metadata = createAuthMetadata(clientToken(request.caller));
    const stream = client.makeBidiStreamRequest(METHODS.Watch.path, asBuffer, asBuffer, metadata);
    const ports: MemberWatchPorts = {
      send: (message) => void stream.write(message),
      read: (isReading) => {
        if (isReading) stream.resume();
        else stream.pause();
      },
      close: () => stream.cancel(),
      recordHeader: (header) => this.#cluster.recordHeader(header),
      reply: (reply) => {
        if (!reply.more) this.#open.delete(request.id);
        this.#member.reply(reply);
      },
    };
    const { seenRevision: newest, seenEpoch: epoch } = this.#cluster.history.seen;
    const isOrdered = hasOrderedProgress(this.#member.status?.version ?? '');
    const watch = new MemberWatch(request, ports, { newest, epoch, isOrdered });
    this.#open.set(request.id, watch);
    const fail = (error: unknown): void => watch.end(toErrorReply(request.id, error, false));
    stream.on('data', (response: Uint8Array) => watch.receive(response));
    stream.on('error', fail);
    // `toErrorReply` recognises this text as a shutdown of the member, so the router resumes the watch elsewhere.
    stream.on('end', () => fail({ details: 'stream terminated' }));
  }
}

function clusterReplacedReply(id: number): Reply {
  return failure(id, Outcome.refused, 'cluster-replaced', CLUSTER_REPLACED);
}
