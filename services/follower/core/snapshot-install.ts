/**
 * Installs the leader's snapshot on a follower that needs entries which the leader no longer has (Raft paper, section 7).
 *
 * While the chunks arrive, the storage writes them to a file, and builds a second state from their lines. When it has
 * verified the complete file, `Replica` calls `install`, and the second state replaces the node's own.
 */
import type { SnapshotRestorer } from '../../../core/kv/index.js';
import type { LogIndex, RaftEvent, SnapshotMeta } from '../../../core/raft/index.js';
import { checkFormatLevel, type Failure } from '../../node/core/health/problems.js';
import type { Ports } from '../../node/core/ports.js';
import type { ReplicaConfig } from '../../node/core/replica-config.js';
import type { ReplicaCounters } from '../../node/core/replica-counters.js';
import { phrase } from '../../../core/events/phrase.js';

interface InstallDependencies {
  readonly config: Pick<ReplicaConfig, 'name' | 'program'>;
  readonly ports: Pick<Ports, 'report'>;
  readonly counters: ReplicaCounters;
  readonly stepRaft: (event: RaftEvent) => void;
  readonly applier: { install(snapshot: SnapshotMeta, state: SnapshotRestorer): void };
}

export class SnapshotInstall {
  readonly #dependencies: InstallDependencies;
  readonly #incoming: SnapshotRestorer;

  /** `incoming` is the second state. The storage must pass the received lines to it. */
  constructor(dependencies: InstallDependencies, incoming: SnapshotRestorer) {
    this.#dependencies = dependencies;
    this.#incoming = incoming;
  }

  /** Whether a part of the leader's state is in memory, beside that of this node. */
  get hasSecondState(): boolean {
    return !this.#incoming.isEmpty;
  }

  /** Replaces the state, and lets Raft acknowledge the snapshot. Returns a failure if its format needs a newer release. */
  install(snapshot: SnapshotMeta): Failure | null {
    const { config, stepRaft, applier, counters, ports } = this.#dependencies;
    const failure = checkFormatLevel(config, this.#incoming.formatLevel);
    if (failure !== null) return failure;
    counters.snapshotsInstalled++;
    applier.install(snapshot, this.#incoming);
    stepRaft({ type: 'snapshot-installed', snapshot });
    const { index, size: bytes } = snapshot;
    ports.report({ type: 'snapshot', index, bytes, how: 'installed' });
    return null;
  }

  /** Rejects a snapshot that arrived damaged, so that the leader sends it again. */
  reject(index: LogIndex, reason: string): void {
    const { stepRaft, ports } = this.#dependencies;
    stepRaft({ type: 'snapshot-rejected', index });
    ports.report({
      type: 'decision',
      phrase: phrase('snapshot-damaged', { index, detail: reason }),
    });
  }
}
