/** A whole replica on a disk in memory, with peers and clients that send anything. */
import fc, { type Arbitrary } from 'fast-check';
import { AdmittedStreams } from '#simulator/cluster/admitted-streams.js';
import { Replica, type Ports, type ReplicaEvent } from '#services/node/process/index.js';
import { InvariantBroken, nodeId } from '#core/raft/index.js';
import { awaitsReply, RequestKind } from '#core/envelope/frames.js';
import { Storage, type DiskCompletion } from '#core/storage/index.js';
import { decodeRequests, encodeReplies, encodeRequests } from '#runtime/rpc/envelope/codec.js';
import { SimulatedDisk } from '#simulator/cluster/disk/disk.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import { Random } from '#simulator/cluster/random.js';
import { createSecrets, replicaConfig } from '#services/replica/testing/config.js';
import { requests } from '../inputs/frames.js';
import { encodedPeerMessages } from '../inputs/messages.js';
import { changed, wireChanges } from '../inputs/mutations.js';
import { checkMessage, checkText, holds, type Target } from '../target.js';
import { peerMessageOf } from './peer-message.js';
import { bytesOfAll } from './envelope-codec.js';

const CONNECTION = 7;
const STEP_MS = 5;
/** A request whose time limit is at most this must be answered within the steps below. */
const PATIENCE_MS = 1_000;
/** Enough steps to complete and report all disk requests. */
const SETTLE_STEPS = 400;
const OWNER = { clusterId: 'c0ffee', nodeId: nodeId(1), name: 'ada' };

const CONFIG = replicaConfig({
  electionTimeoutMsMin: 300,
  electionTimeoutMsMax: 600,
  heartbeatMs: 30,
  seed: 7,
  asksToLead: true,
  readTimeoutMs: 200,
  trailingEntries: 10,
  trailingBytes: 1 << 20,
  leader: {
    snapshot: { entriesMax: 20, bytesMax: 1 << 20, quietMs: 100 },
    history: { revisions: 20, bytesMax: 1 << 20, exemptFromCountMs: 0, exemptFromSizeMs: 0 },
    sessionTimeoutMs: 1_000,
  },
  diskStallMs: 300,
});

class ReplicaHarness {
  readonly replica: Replica;
  /** The requests that need an answer: a count for each id. */
  readonly owed = new Map<number, number>();
  /** The requests that may wait longer than this test runs. */
  readonly patient = new Set<number>();
  readonly #disk: SimulatedDisk;
  #done: DiskCompletion[] = [];
  #now = 1_000;
  readonly #tasks: (() => void)[] = [];
  readonly streams = new AdmittedStreams({
    now: () => this.#now,
    after: (_, run) => this.#tasks.push(run),
    closed: (connection) => this.handle({ type: 'connection-closed', connection }),
    admit: (connection, requests) => this.handle({ type: 'requests', connection, requests }),
    send: (connection, replies) => {
      holds(connection === CONNECTION || connection < 0, () => `answers ${connection}`);
      encodeReplies(replies, () => undefined);
      if (connection !== CONNECTION) return;
      for (const { id, more, message } of replies) {
        checkMessage(message);
        if (!more) this.#answered(id);
      }
    },
  });

  constructor(voters: number) {
    this.#disk = new SimulatedDisk(
      new Random(1),
      { now: () => this.#now, complete: (completion) => this.#done.push(completion) },
      { latencyMs: { min: 0, max: 0 } },
    );
    const ids = Array.from({ length: voters }, (_, at) => nodeId(at + 1));
    const whose = { ...OWNER, format: 1, storeId: 'ada-1' };
    const identity = { ...whose, voters: ids, askedToLead: false };
    const vote = { term: 0, votedFor: null } as Parameters<typeof Storage.initialise>[1];
    this.#disk.runStart(Storage.initialise(identity, vote));
    const recovered = this.#disk.runStart(Replica.recover(OWNER));
    if ('code' in recovered) throw new Error(recovered.message);
    this.replica = new Replica(CONFIG, recovered, this.#ports());
    // The peers say that they are empty. Otherwise the node would neither vote nor campaign.
    for (const peer of ids.slice(1)) {
      const member = { storeId: `store-${peer}`, name: `node-${peer}`, address: '', capacity: 0 };
      const data = { hasHistory: false, mustJoin: false };
      this.handle({ type: 'peer-greeted', peer, ...member, ...data });
    }
    this.pass(voters === 1 ? 100 : 0);
  }

  /** Handles the event, and all events that it causes. */
  handle(event: ReplicaEvent): void {
    this.replica.handle(event, this.#now);
    while (this.#done.length > 0) {
      const completions = this.#done;
      this.#done = [];
      this.replica.handle({ type: 'disk', completions }, this.#now);
    }
    this.#tasks.shift()?.();
  }

  /** Advances the time by this many ms. */
  pass(ms: number): void {
    for (let left = ms; left > 0; left -= STEP_MS) {
      this.#now += STEP_MS;
      if (this.replica.deadline() <= this.#now) this.handle({ type: 'tick' });
    }
  }

  /** The ids of the requests whose answer is overdue. */
  unanswered(): number[] {
    const left = (): number[] => [...this.owed.keys()].filter((id) => !this.patient.has(id));
    for (let step = 0; step < SETTLE_STEPS && left().length > 0; step += 1) this.pass(STEP_MS);
    return left();
  }

  #ports(): Ports {
    return {
      disk: this.#disk,
      secret: createSecrets(),
      digest: (token) => token,
      network: {
        send: () => true,
        reply: (connection, replies) => this.streams.reply(connection, replies),
        unread: () => 0,
        publish: () => undefined,
      },
      report: (report) => {
        if ('message' in report) checkText(report.message, 4_000);
        if (report.type === 'request-error') throw report.error;
        if (report.type === 'failed') throw new Error(report.message);
      },
    };
  }

  #answered(id: number): void {
    const owed = this.owed.get(id) ?? 0;
    holds(owed > 0, () => `request ${id} is answered once too often`);
    if (owed === 1) this.owed.delete(id);
    else this.owed.set(id, owed - 1);
  }
}

/** An encoded message, and its sender: the id of a peer, or `CLIENT`. */
interface Sent {
  readonly from: number;
  readonly bytes: Uint8Array;
}

const CLIENT = 0;

const sentBy = (senders: number[], messages: Arbitrary<Uint8Array>): Arbitrary<Sent> =>
  fc.record({
    from: fc.constantFrom(...senders),
    bytes: fc.oneof(messages, changed(messages, wireChanges)),
  });

const batches = fc.array(requests, { minLength: 1, maxLength: 5 });
const fromClient = sentBy(
  [CLIENT],
  batches.map((batch) => bytesOfAll(encodeRequests, batch)),
);
const fromAnybody = fc.oneof(fromClient, sentBy([2, 3], encodedPeerMessages));
const LENGTHS = { minLength: 1, maxLength: 8 };

export const replica: Target<{ voters: number; messages: readonly Sent[] }> = {
  name: 'replica',
  about:
    'a live replica: whatever peers and clients send, it goes on, and answers each request once',
  runs: 400,
  inputs: fc.oneof(
    fc.record({ voters: fc.constant(1), messages: fc.array(fromClient, LENGTHS) }),
    fc.record({ voters: fc.constant(3), messages: fc.array(fromAnybody, LENGTHS) }),
  ),
  take({ voters, messages }) {
    const living = new ReplicaHarness(voters);
    let refused = 0;
    try {
      for (const sent of messages) if (!hear(living, sent)) refused += 1;
      const late = living.unanswered();
      holds(late.length === 0, () => `requests ${late.join(', ')} are never answered`);
      const { raft, storage, store } = living.replica;
      for (const part of [living.replica, raft, storage, store]) part.checkInvariants();
    } catch (error) {
      // A node must stop if it sees two leaders in a term, or a conflict with committed entries.
      if (!(error instanceof InvariantBroken)) throw error;
      checkMessage(error.message);
      return 'refused';
    }
    return refused > 0 ? 'refused' : 'accepted';
  },
};

/** Returns false if nothing reached the replica. */
function hear(living: ReplicaHarness, { from, bytes }: Sent): boolean {
  if (from !== CLIENT) {
    const message = peerMessageOf(bytes);
    if (message === null) return false;
    living.handle({ type: 'peer', from: nodeId(from), messages: [message] });
  } else {
    const received = requestsIn(bytes);
    if (received === null) return false;
    for (const { id, kind, timeoutMs } of received) {
      if (!awaitsReply(kind)) continue;
      living.owed.set(id, (living.owed.get(id) ?? 0) + 1);
      // A watch has no time limit.
      if (timeoutMs > PATIENCE_MS || kind === RequestKind.watch) living.patient.add(id);
    }
    living.streams.receive(CONNECTION, received);
  }
  living.replica.checkInvariants();
  living.pass(STEP_MS);
  return true;
}

function requestsIn(bytes: Uint8Array): ReturnType<typeof decodeRequests>['requests'] | null {
  try {
    return decodeRequests(Buffer.from(bytes)).requests;
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error;
    return null;
  }
}
