/** Checks all properties of the cluster. */
import type { Entry, Membership } from '#core/raft/index.js';
import { Acknowledged } from './acknowledged.js';
import { BoundedLoad } from './bounded-load.js';
import { CommitDurability } from './commit-durability.js';
import { CommitOfOwnTerm } from './commit-of-own-term.js';
import { BoundedWork, type WorkPlan } from './bounded-work.js';
import { PropertyBroken } from './broken.js';
import { CommittedLog } from './committed-log.js';
import { DurableOnDisk } from './durable-on-disk.js';
import { DurableStays } from './durable-stays.js';
import { ElectionSafety } from './election-safety.js';
import { EqualState } from './equal-state.js';
import { FollowerCommit } from './follower-commit.js';
import { HonestMatch } from './honest-match.js';
import { LeaderAppendOnly } from './leader-append-only.js';
import { LeaderCompleteness } from './leader-completeness.js';
import { LogMatching } from './log-matching.js';
import { LogMemory } from './log-memory.js';
import { MembershipChanges } from './membership-changes.js';
import { Monotonic } from './monotonic.js';
import { OperatorAnswers } from './operator-answers.js';
import type { NodeView, Property } from './view.js';
import { Votes } from './votes.js';

export { PropertyBroken };
export type { NodeView } from './view.js';

export interface InvariantsOptions {
  /** Entries up to this index were committed before the world began; 0: none. */
  readonly base?: number;
  /** How many bytes of the log a node may keep in memory behind a snapshot. Not checked by default. */
  readonly trailingBytes?: number;
  /** Gets the first violation of each property, which is then no longer checked. Default: violations are thrown. */
  readonly broken?: (error: PropertyBroken) => void;
  /** Determines how much work one event may do. Default: the limits of production. */
  readonly plan?: WorkPlan;
  /** How many sessions a node may have. Default: that of `BOUNDS`. */
  readonly sessionsMax?: number;
}

export class Invariants {
  readonly committedLog: CommittedLog;
  readonly elections = new ElectionSafety();
  readonly votes = new Votes();
  readonly acknowledged = new Acknowledged();
  readonly operatorAnswers = new OperatorAnswers();
  readonly changes: MembershipChanges;
  /** How often the nodes were checked. */
  looks = 0;
  private properties: readonly Property[];
  private readonly broken: ((error: PropertyBroken) => void) | null;

  /** `first` is the initial membership of the cluster. */
  constructor(
    nodes: () => readonly NodeView[],
    first: Membership,
    onCommitted: (entry: Entry) => void,
    options: InvariantsOptions = {},
  ) {
    const { base = 0, broken, trailingBytes = Infinity, plan } = options;
    this.broken = broken ?? null;
    this.changes = new MembershipChanges(first);
    const durability = new CommitDurability(nodes);
    this.committedLog = new CommittedLog((entry, node) => {
      durability.committed(entry, node);
      this.acknowledged.committed(entry);
      this.changes.committed(entry);
      this.operatorAnswers.committed(entry, this.changes.membership);
      onCommitted(entry);
    }, base);
    this.properties = [
      this.elections,
      this.votes,
      this.changes,
      this.operatorAnswers,
      new DurableOnDisk(),
      new DurableStays(),
      new Monotonic(),
      new LeaderAppendOnly(),
      new CommitOfOwnTerm(),
      new FollowerCommit(),
      this.committedLog,
      new LeaderCompleteness(this.committedLog),
      new LogMatching(),
      new LogMemory(trailingBytes),
      new HonestMatch(),
      new EqualState(),
      new BoundedWork(plan),
      new BoundedLoad(options.sessionsMax),
    ];
  }

  started(node: NodeView): void {
    this.look((property) => property.started?.(node));
  }

  stepped(node: NodeView): void {
    this.look((property) => property.stepped?.(node));
  }

  examined(nodes: readonly NodeView[]): void {
    this.look((property) => property.examined?.(nodes));
  }

  /** A node has sent its vote to a candidate. */
  voted(name: string, voter: number, term: number, candidate: number): void {
    if (!this.properties.includes(this.votes)) return;
    this.attempt(this.votes, () => this.votes.sent(name, voter, term, candidate));
  }

  private look(at: (property: Property) => void): void {
    this.looks += 1;
    for (const property of this.properties) {
      if (this.broken === null) at(property);
      else this.attempt(property, () => at(property));
    }
  }

  /** Stops checking a property after its first violation, because it would be reported again and again. */
  private attempt(property: Property, look: () => void): void {
    try {
      look();
    } catch (error) {
      if (this.broken === null || !(error instanceof PropertyBroken)) throw error;
      this.properties = this.properties.filter((one) => one !== property);
      this.broken(error);
    }
  }
}
