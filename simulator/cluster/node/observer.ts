/** Observes the nodes: checks all properties after each event, and counts the events that must happen sometimes. */
import type { Reply } from '#core/envelope/frames.js';
import type { Phrase } from '#core/events/phrase.js';
import { allMembers, type NodeId } from '#core/raft/index.js';
import { segmentPath } from '#core/storage/index.js';
import type { ReplicaEvent } from '#services/replica/ports.js';
import { PropertyBroken } from '../invariants/broken.js';
import { ReadyLeader } from '../invariants/ready-leader.js';
import { ServedState } from '../invariants/served-state.js';
import type { Invariants } from '../invariants/index.js';
import type { KeyDeadlines } from '../invariants/key-deadlines.js';
import type { OneWrongClock } from '../invariants/one-wrong-clock.js';
import type { Plan } from '../plan.js';
import type { Losses } from '../faults/losses.js';
import { isSegment } from '../faults/rot.js';
import type { PeerMessage, Replica, Report } from '../state-machines.js';
import type { NodeWatch, SimulatedNode } from './node.js';
import { NodePromises } from './promises.js';
import type { ReferenceStore } from '../oracle/index.js';
import type { NodeViews } from './views.js';
import { mayBeOutvoted } from './wall-clock.js';
import type { Random } from '../random.js';

export interface ObservedWorld {
  readonly now: number;
  readonly plan: Plan;
  readonly invariants: Invariants;
  readonly keyDeadlines: KeyDeadlines | null;
  readonly wrongClock: OneWrongClock | null;
  readonly reference: ReferenceStore;
  readonly views: NodeViews;
  readonly losses: Losses;
  readonly operator: { replace(lost: SimulatedNode): void };
  readonly faults: {
    readonly healed: number;
    leaderRose(node: SimulatedNode): void;
    restartLater(node: SimulatedNode, random: Random): void;
  };
  readonly random: Random;
  writesInFlight(): boolean;
  count(what: string): void;
}

/** How long a snapshot counts as in transfer after its last chunk was sent, ms. */
const TRANSFER_MS = 3_000;

export class NodeObserver implements NodeWatch {
  /** For each node: when it was last sent a chunk of a snapshot that it has not installed yet. */
  private readonly transfers = new Map<number, number>();
  /** For each node: its newest ReadIndex request that the leader has not answered. */
  private readonly questions = new Map<number, number>();
  private readonly servedState = new ServedState();
  private readonly promises = new Map<SimulatedNode, NodePromises>();
  private readonly readyLeaders = new Map<SimulatedNode, ReadyLeader>();
  /** The learners that a node knew before its current event. */
  private learnersBefore: readonly NodeId[] = [];
  /** The newest revision that any node has applied. */
  newestRevision = 0;

  constructor(private readonly world: ObservedWorld) {}

  started(node: SimulatedNode): void {
    const { views, invariants, losses } = this.world;
    // Ignore wiped nodes: the other nodes must reject them, so their state can't matter.
    this.questions.delete(node.id);
    if (node.wiped) return;
    const view = views.see(node);
    if (view === null) return;
    if (node.spoiled) {
      node.spoiled = false;
      losses.forgive(node);
      this.world.count('rotten file was of no consequence');
    }
    invariants.started(view);
    this.servedState.started(view, views.all, node.clock);
    this.promises.set(node, new NodePromises(node.name, view.replica, this.world.reference));
    this.readyLeaders.set(
      node,
      new ReadyLeader(node.name, view.replica, this.world.plan.heartbeatMs),
    );
  }

  handling(node: SimulatedNode, event: ReplicaEvent): void {
    this.learnersBefore = node.replica?.raft.membership.learners ?? [];
    this.promises.get(node)?.handling(event, node.clock);
    this.readyLeaders.get(node)?.handling(event, node.clock);
  }

  replied(node: SimulatedNode, connection: number, replies: readonly Reply[]): void {
    this.promises.get(node)?.reads.replied(connection, replies, node.clock);
  }

  stepped(node: SimulatedNode): void {
    if (node.wiped && node.replica?.monitor.state().problem === 'refused') {
      this.world.count('wiped node knows that it is refused');
    }
    const view = this.world.views.of(node);
    if (view === undefined || node.wiped) return;
    this.world.keyDeadlines?.stepped(
      view.replica,
      this.clockOf(node, view.replica),
      this.world.now,
    );
    this.world.wrongClock?.stepped(node);
    this.world.invariants.stepped(view);
    this.servedState.stepped(view, node.clock);
    this.promises.get(node)?.stepped(node.clock, node.unreadBytes());
    this.readyLeaders.get(node)?.stepped(node.clock);
    this.countShortages(view.replica);
    const { revision } = view.replica.store;
    if (revision > this.newestRevision) this.newestRevision = revision;
  }

  stopped(node: SimulatedNode): void {
    this.world.views.down(node);
    this.world.wrongClock?.stopped();
    this.promises.delete(node);
    this.readyLeaders.delete(node);
    if (node.leaving) this.world.faults.restartLater(node, this.world.random);
  }

  refused(node: SimulatedNode): void {
    this.world.count('damaged node refuses to start');
    this.world.operator.replace(node);
  }

  strangerRefused(): void {
    this.world.count('wiped node refused');
  }

  sent(node: SimulatedNode, to: NodeId, message: PeerMessage): void {
    if (message.type === 'leadership-request') this.world.count('node asks to lead');
    if (message.type !== 'raft') return;
    const { message: inner } = message;
    if (inner.type === 'snapshot-chunk') {
      this.transfers.set(to, this.world.now);
      if (inner.offset > 0) this.world.count('snapshot in several pieces');
    } else if (inner.type === 'read-index-request') {
      if (this.questions.has(node.id)) this.world.count('read index asked again');
      this.questions.set(node.id, inner.id);
    } else if (inner.type === 'read-index-reply') {
      if ((this.questions.get(to) ?? Infinity) <= inner.id) this.questions.delete(to);
    } else if (inner.type === 'vote-reply' && inner.granted) {
      this.world.invariants.voted(node.name, node.id, inner.term, to);
    }
  }

  reported(node: SimulatedNode, report: Report): void {
    switch (report.type) {
      case 'role':
        // A new leader gets new requests.
        this.questions.delete(node.id);
        if (report.role === 'leader') this.rose(node);
        return;
      case 'snapshot':
        this.world.count(`snapshot ${report.how}`);
        if (report.how === 'installed') this.transfers.delete(node.id);
        else if (isCutByBytes(node, this.world.plan.trailingEntries))
          this.world.count('log let go for its bytes');
        return;
      case 'decision':
        if (report.phrase.code === 'log-truncated') this.cut(node, report.phrase);
        if (report.phrase.code === 'snapshot-damaged') this.world.count('snapshot rejected');
        if (report.phrase.code === 'clock-outvoted') this.world.count('wrong clock hands over');
        if (report.phrase.code === 'not-ready-to-lead')
          this.world.count('replaying leader hands over');
        if (
          report.phrase.code === 'receiving-snapshot' &&
          node.replica?.completeness.isReplaying === true
        )
          this.world.count('snapshot during a replay');
        return;
      case 'disk-full':
      case 'failed':
        this.world.count(`node stops: ${report.type}`);
        return;
      case 'unreadable-entry':
      case 'command-refused':
      case 'snapshot-failed':
        throw new PropertyBroken('readable text', `${node.name}: ${report.message}`);
      case 'entries-lost':
        this.world.count('entries lost and sent again');
        return;
      case 'request-error':
        // A real node would continue. The simulator must report the bug.
        throw report.error;
      case 'state-differs':
      case 'state-agrees':
      case 'membership':
      case 'recovered':
      case 'request':
      case 'entry':
      case 'routine':
    }
  }

  /** The clock by which the node decides. Only a clock that may be wrong can give way to another one. */
  private clockOf({ id, wallClock }: SimulatedNode, { clock }: Replica): number {
    const isReplaced = clock.isOutvoted && mayBeOutvoted(this.world.plan, id);
    return isReplaced ? (clock.timeMs ?? 0) : wallClock.ms;
  }

  private rose(node: SimulatedNode): void {
    this.world.faults.leaderRose(node);
    const after = this.world.now - TRANSFER_MS;
    if ([...this.transfers.values()].some((at) => at > after)) {
      this.world.count('election with a snapshot on its way');
    }
    if (this.world.writesInFlight()) this.world.count('leader change with writes in flight');
  }

  private countShortages({ store, monitor, hasAppliedOwnTerm }: Replica): void {
    const { throttle } = monitor;
    if (store.areKeysDropped) this.world.count('keys dropped for a snapshot');
    if (throttle.size === 0 || !hasAppliedOwnTerm) return;
    const isLimited = Math.min(throttle.rates.snapshot, throttle.rates.follower) < Infinity;
    this.world.count(`writes wait for the ${isLimited ? 'rate' : 'window'}`);
  }

  /** Raft has removed the entries, but the disk still has them. */
  private cut({ replica, disk }: SimulatedNode, { parameters }: Phrase): void {
    this.world.count('log cut');
    if (this.world.faults.healed > 0) this.world.count('log cut after a partition');

    const from = Number(parameters.find(({ name }) => name === 'index')?.value);
    if (disk.files().some(([path]) => isSegment(path) && path > segmentPath(from)))
      this.world.count('log cut across segments');

    if (replica === null) return;
    const members = allMembers(replica.raft.membership);
    if (this.learnersBefore.some((id) => !members.includes(id)))
      this.world.count('membership: add undone');
  }
}

/** True if the byte limit removed entries that the limit on their number would have kept. */
function isCutByBytes({ replica }: SimulatedNode, trailingEntries: number): boolean {
  const raft = replica?.raft;
  const snapshot = raft?.snapshot;
  if (raft === undefined || snapshot === null || snapshot === undefined) return false;
  return raft.firstIndex > Math.max(1, snapshot.index - trailingEntries + 1);
}
