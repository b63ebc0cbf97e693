/**
 * The server for tests of the library and the command: a real node that is the only voter, on a disk in memory. Its
 * clock advances only a few milliseconds per request, so leases and sessions do not expire.
 */
import { asAdmitted } from '#core/admission/admission.js';
import { METHODS, type MethodName } from '#core/api/methods.js';
import {
  emptyReply,
  emptyRequest,
  failure,
  Outcome,
  RequestKind,
  type ErrorCode,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import { nodeId, term } from '#core/raft/index.js';
import { Storage, type DiskCompletion } from '#core/storage/index.js';
import { CompactionRequest, PutResponse } from '#proto/generated/messages.js';
import { SimulatedDisk } from '#simulator/cluster/disk/disk.js';
import { Random } from '#simulator/cluster/random.js';
import { Replica, type ReplicaEvent } from '#services/node/replica.js';
import { createSecrets, replicaConfig } from '#services/replica/testing/config.js';
import type { Link, LinkEvents, Transport } from '#library/index.js';

/** Long enough for the answers that a node delays, such as the messages of watches. */
const TIME_PER_EVENT_MS = 10;
const HOUR_MS = 3_600_000;
/** A connection id that no client has, so replies to it are dropped. */
const NO_CONNECTION = 0;
const NODE_IDENTITY = { clusterId: 'memory', nodeId: nodeId(1), name: 'memory' };

const WELCOME = {
  ...NODE_IDENTITY,
  protocol: 1,
  requestsMax: 1_000,
  bytesMax: 4_000_000,
  sessionTimeoutMs: HOUR_MS,
  release: '0.1.0',
};

const CONFIG = replicaConfig({
  name: NODE_IDENTITY.name,
  address: 'memory:1',
  electionTimeoutMsMin: 300,
  electionTimeoutMsMax: 600,
});

interface Connection {
  readonly events: LinkEvents;
  /** The ids of the requests whose replies are lost. */
  readonly unanswered: Set<number>;
}

export class MemoryNode implements Transport {
  /** Writes are carried out, but not answered. */
  mute = false;
  /** Requests about leases are not answered. */
  deaf = false;
  /** Linearizable reads get no answer, as during an election. */
  ignoresReads = false;
  /** No request arrives. */
  cutOff = false;
  /** All connections are refused. */
  down = false;
  /** Injects a fault: how often the put with this sequence number is applied. It is acknowledged in any case. */
  timesApplied: (sequence: number) => number = () => 1;
  /** All requests, in the order of their arrival. */
  readonly requests: Request[] = [];
  readonly #replica: Replica;
  readonly #connections = new Map<number, Connection>();
  readonly #completions: DiskCompletion[] = [];
  /** The failures that the next requests get, each for one request of its method. */
  readonly #failures: { method: number; outcome: Outcome; code: ErrorCode }[] = [];
  #lastConnection = NO_CONNECTION;
  #now = 0;

  constructor() {
    const disk = new SimulatedDisk(
      new Random(1),
      { now: () => this.#now, complete: (completion) => this.#completions.push(completion) },
      { latencyMs: { min: 0, max: 0 } },
    );
    const voters = [NODE_IDENTITY.nodeId];
    const identity = { ...NODE_IDENTITY, format: 1, storeId: 'first', voters, askedToLead: false };
    disk.runStart(Storage.initialise(identity, { term: term(0), votedFor: null }));
    const recovered = disk.runStart(Replica.recover(NODE_IDENTITY));
    if ('code' in recovered) throw new Error(recovered.message);
    this.#replica = new Replica(CONFIG, recovered, {
      disk,
      network: {
        send: () => false,
        reply: (connection, replies) => this.#reply(connection, replies),
        unread: () => 0,
        publish: () => undefined,
      },
      secret: createSecrets(),
      digest: (token) => token,
      report: (report) => {
        if (report.type === 'request-error') throw report.error;
      },
    });
    this.#handle({ type: 'campaign' });
  }

  get watches(): number {
    return this.#replica.monitor.load.watches;
  }

  /** The request id of the last write that arrived. */
  get lastRequestId(): string {
    const write = this.requests.findLast(({ kind }) => kind === RequestKind.write);
    return `${write?.session}:${write?.sequence}`;
  }

  get revision(): number {
    return this.#replica.store.revision;
  }

  /** How many failures of `failNext` no request has got yet. */
  get failuresLeft(): number {
    return this.#failures.length;
  }

  /** Answers the next request of this method with an error, and does not carry it out. */
  failNext(method: MethodName, outcome: keyof typeof Outcome, code: ErrorCode): void {
    this.#failures.push({ method: METHODS[method].number, outcome: Outcome[outcome], code });
  }

  /** Discards the history before the newest revision. */
  compact(): void {
    const request = {
      ...emptyRequest(1, RequestKind.write),
      method: METHODS.Compact.number,
      payload: encode(CompactionRequest, { revision: this.revision }),
    };
    this.#handle({ type: 'requests', connection: NO_CONNECTION, requests: asAdmitted([request]) });
  }

  dial(_endpoint: string, events: LinkEvents): Link {
    const connection = ++this.#lastConnection;
    if (this.down) setImmediate(() => events.lost('connection refused', false));
    else {
      this.#connections.set(connection, { events, unanswered: new Set() });
      setImmediate(() => events.connected(WELCOME));
    }
    return {
      send: (requests) => {
        if (this.cutOff) return;
        this.requests.push(...requests);
        setImmediate(() => {
          for (const request of requests) this.#receive(connection, request);
        });
      },
      close: () => {
        this.#connections.delete(connection);
        setImmediate(() => this.#handle({ type: 'connection-closed', connection }));
      },
    };
  }

  #receive(connection: number, request: Request): void {
    const { id, kind, sequence } = request;
    if (this.ignoresReads && kind === RequestKind.read) return;
    const planned = this.#failures.find(({ method }) => method === request.method);
    if (planned !== undefined) {
      this.#failures.splice(this.#failures.indexOf(planned), 1);
      this.#reply(connection, [failure(id, planned.outcome, planned.code, 'the test says so')]);
      return;
    }

    const isWrite = kind === RequestKind.write;
    if (isWrite ? this.mute : this.deaf && kind === RequestKind.leaderRead) {
      this.#connections.get(connection)?.unanswered.add(id);
    }
    const times = isWrite ? this.timesApplied(sequence) : 1;
    for (let extra = 1; extra < times; extra += 1) {
      // Without a session, the node cannot deduplicate the copy.
      const requests = [{ ...request, session: 0, sequence: 0, lowestAwaited: 0 }];
      this.#handle({ type: 'requests', connection: NO_CONNECTION, requests: asAdmitted(requests) });
    }
    if (times > 0) this.#handle({ type: 'requests', connection, requests: asAdmitted([request]) });
    else {
      const payload = encode(PutResponse, { header: { revision: this.revision } });
      this.#reply(connection, [{ ...emptyReply(id, Outcome.ok), payload }]);
    }
  }

  #reply(connection: number, replies: readonly Reply[]): void {
    const recipient = this.#connections.get(connection);
    recipient?.events.replies(replies.filter(({ id }) => !recipient.unanswered.delete(id)));
  }

  /** Handles the event, and then the disk completions and timers of the next `TIME_PER_EVENT_MS`. */
  #handle(event: ReplicaEvent): void {
    const replica = this.#replica;
    const end = this.#now + TIME_PER_EVENT_MS;
    replica.handle(event, this.#now);
    while (this.#completions.length > 0 || replica.deadline() <= end) {
      const completions = this.#completions.splice(0);
      if (completions.length === 0) this.#now = Math.max(this.#now, replica.deadline());
      replica.handle(
        completions.length > 0 ? { type: 'disk', completions } : { type: 'tick' },
        this.#now,
      );
    }
  }
}
