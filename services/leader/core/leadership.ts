/** Connects the duties of a leader (`services/leader/`) to the node: it gives them the facts, and proposes their entries. */
import { encodeCommand, epochIdFrom, ROOT } from '../../../core/kv/index.js';
import type { Raft } from '../../../core/raft/index.js';
import type { Storage } from '../../../core/storage/index.js';
import { LeaderDuties, type LeaderView } from './index.js';
import type { Applier } from '../../node/core/apply/applier.js';
import type { Members } from '../../node/core/members.js';
import type { Ports } from '../../node/core/ports.js';
import type { ReplicaConfig, ReplicaCounters } from '../../node/core/replica-config.js';
import type { RequestHandler } from '../../node/core/requests/request-handler.js';
import { NODE_RULES } from '../../node/core/rules.js';

export interface LeadershipDependencies {
  readonly config: ReplicaConfig;
  readonly ports: Pick<Ports, 'wallClockMs' | 'secret'>;
  readonly counters: ReplicaCounters;
  readonly raft: Pick<Raft, 'lastIndex' | 'membership' | 'snapshot' | 'snapshotsInUse'>;
  readonly storage: Pick<Storage, 'keepSnapshots'>;
  readonly applier: Pick<Applier, 'store' | 'growth'>;
  readonly members: Pick<Members, 'takeCommands' | 'proposeAgain'>;
  readonly requests: Pick<
    RequestHandler,
    'proposals' | 'propose' | 'proposeCommand' | 'leadershipLost'
  >;
}

export class Leadership {
  readonly #dependencies: LeadershipDependencies;
  #duties: LeaderDuties | null = null;
  /** This node leads, and its epoch is not in the log yet. */
  #owesEpoch = false;

  constructor(dependencies: LeadershipDependencies) {
    this.#dependencies = dependencies;
  }

  /** Null unless this node leads. */
  get duties(): LeaderDuties | null {
    return this.#duties;
  }

  /** When `performDuties` is due, ms. */
  get deadline(): number {
    return this.#duties?.lookAt ?? Infinity;
  }

  /** This node has won an election. */
  begin(now: number): void {
    const { config, raft, members, applier, ports } = this.#dependencies;
    const { lastIndex } = raft;
    const { leaseTermMs } = config.rules?.node ?? NODE_RULES;
    this.#duties = new LeaderDuties(config.leader, now, (ttlMs, granted) =>
      leaseTermMs(ttlMs, granted <= lastIndex),
    );
    members.proposeAgain();
    this.#owesEpoch = ports.secret !== undefined || applier.store.epochs.source !== undefined;
    this.proposeEpochFirst();
  }

  /** This node has stepped down. */
  end(): void {
    const { storage, requests } = this.#dependencies;
    this.#duties = null;
    this.#owesEpoch = false;
    storage.keepSnapshots([]);
    requests.leadershipLost();
  }

  /** This node can no longer write, so it has no duties, whatever its role in Raft is. */
  abandon(): void {
    this.#duties = null;
  }

  /** Proposes records of members, expiries, compactions and snapshot markers. Call it at the deadline. */
  performDuties(now: number): void {
    if (this.#duties === null || this.#duties.postponeAfterPause(now)) return;
    const { raft, applier, members, requests, storage, counters } = this.#dependencies;
    const records = members.takeCommands(raft.membership, applier.store);
    const { commands, marker } = this.#duties.look(this.#view(), now);
    storage.keepSnapshots(raft.snapshotsInUse());
    for (const command of [...records, ...commands]) {
      requests.proposeCommand(command);
      if (command.kind === 'expire-session') counters.sessionsExpired += 1;
      if (command.kind === 'expire-lease') counters.leasesExpired += 1;
    }
    if (marker) requests.propose({ kind: 'snapshot' });
  }

  /** No command of a leader may come before its epoch. Raft may refuse a proposal, so each one begins with it until one is accepted. */
  proposeEpochFirst(): void {
    if (!this.#owesEpoch) return;
    const { requests, ports } = this.#dependencies;
    const { proposals } = requests;
    const [first] = proposals.bodies;
    if (first?.kind === 'command' && first.text.startsWith('"begin-epoch"')) return;
    const id = epochIdFrom(ports.secret?.() ?? 0);
    const clockUs = Math.max(0, ports.wallClockMs?.() ?? 0) * 1_000;
    proposals.bodies.unshift({
      kind: 'command',
      text: encodeCommand({ kind: 'begin-epoch', id, clockUs }),
    });
    proposals.origins.unshift(null);
  }

  /** Raft has appended the pending proposals. */
  proposalsAccepted(): void {
    this.#owesEpoch = false;
    if (this.#duties?.isEnding === true) this.#duties.proposalsAccepted();
  }

  /** Raft has refused the pending proposals, so those of the leader itself must be made again. */
  proposalsRefused(): void {
    this.#duties?.proposalsRefused();
    this.#dependencies.members.proposeAgain();
  }

  #view(): LeaderView {
    const { raft, applier } = this.#dependencies;
    const { store } = applier;
    const { revision, compactedRevision, historyBytes: bytes, memory, quota } = store;
    return {
      lastIndex: raft.lastIndex,
      growth: applier.growth(raft.snapshot?.size ?? 0),
      history: {
        revision,
        compactedRevision,
        bytes,
        compactedBytes: store.compactedBytes,
        revisionLeaving: (left) => store.revisionLeaving(left),
        room: quota - memory + bytes,
        user: store.auth.enabled ? ROOT : undefined,
      },
      expiring: store,
    };
  }
}
