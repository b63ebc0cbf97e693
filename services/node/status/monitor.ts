/** What a node shows of itself: its state for proxies, its status for the dashboard, and the values of its metrics. */
import type { NodeState } from '#core/envelope/frames.js';
import { phrase } from '#core/events/phrase.js';
import type { MemoryBudget } from '#core/memory/budget.js';
import type { RaftView } from '#core/raft/index.js';
import type { Storage } from '#core/storage/index.js';
import type { NodeStatus } from '#proto/generated/relevo/v1/status.js';
import type { WriteThrottle } from '#services/leader/write-throttle.js';
import type { Ports } from '#services/replica/ports.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';
import type { ReplicaLoad } from '#services/replica/replica-counters.js';
import type { Applier } from '../apply/applier.js';
import type { NodeHealth } from '../health/node-health.js';
import type { StateCheck } from '../health/state-check.js';
import type { RaftDriver } from '../raft-driver.js';
import type { RequestHandler } from '../requests/request-handler.js';
import type { CatchUpEvents } from './catch-up-events.js';
import type { EntryEvents } from './entry-events.js';
import { buildState, buildStatus, type StatusView } from './status.js';

interface MonitorDependencies {
  readonly config: ReplicaConfig;
  readonly ports: Pick<Ports, 'network' | 'report'>;
  readonly raft: RaftView;
  readonly storage: Storage;
  readonly driver: Pick<RaftDriver, 'leader'>;
  readonly applier: Pick<Applier, 'store' | 'memory'>;
  readonly members: StatusView['members'];
  readonly requests: Pick<RequestHandler, 'reads' | 'replies'>;
  readonly health: NodeHealth;
  readonly stateCheck: Pick<StateCheck, 'difference'>;
  readonly entryEvents: EntryEvents;
  readonly catchUpEvents: CatchUpEvents;
}

/**
 * A gap between two events that is longer than this time means that the process was paused: a running node handles at
 * least ten events per second. The node logs such a pause, to explain why the following log lines are late.
 */
const PAUSE_MS_MIN = 2_000;

export class Monitor {
  readonly #dependencies: MonitorDependencies;
  #hasPublishedAuthOn = false;

  constructor(dependencies: MonitorDependencies) {
    this.#dependencies = dependencies;
  }

  /** Returns the summary that proxies get: role, indexes and health. */
  state(): NodeState {
    return buildState(this.#createView());
  }

  /** Returns the complete status for the dashboard, with at most `entriesMax` of the newest log entries. */
  status(now: number, entriesMax: number): NodeStatus {
    const { raft, storage } = this.#dependencies;
    // Older entries would have to be read from the disk.
    const entriesInMemory = raft.lastIndex - storage.evictedIndex;
    return buildStatus(this.#createView(), now, Math.min(entriesMax, entriesInMemory));
  }

  get load(): ReplicaLoad {
    const { requests, applier } = this.#dependencies;
    const { waiting, openRanges, watches } = requests.reads;
    const sessions = applier.store.sessionCount;
    const clientBytes = requests.replies.open.memory.bytes;
    return { sessions, waitingReads: waiting, openRanges, watches: watches.size, clientBytes };
  }

  /** The used bytes in the parts `data`, `snapshots` and `log` of the memory budget. */
  get memoryUsed(): Pick<MemoryBudget, 'data' | 'snapshots' | 'log'> {
    const { storage, driver } = this.#dependencies;
    const { store, memory } = this.#dependencies.applier;
    const snapshots = memory.excessBytes(store);
    const log = storage.cachedLogBytes + (driver.leader?.load.proposedBytes ?? 0);
    return { data: store.memory + store.history.overheadBytes - snapshots, snapshots, log };
  }

  /** A follower shows the limit that it would have as the leader. */
  get throttle(): Pick<WriteThrottle, 'size' | 'rates'> {
    const { store, memory } = this.#dependencies.applier;
    const rates = { snapshot: memory.writeRate(store), follower: Infinity };
    return this.#dependencies.driver.leader?.load.throttle ?? { size: 0, rates };
  }

  /** The number of commands that this node has proposed for clients, and that are in the log but not applied yet. */
  get pendingProposals(): number {
    return this.#dependencies.driver.leader?.load.countInLog ?? 0;
  }

  /** Whether this leader is between the steps of a very long command. */
  get isHoldingBatch(): boolean {
    return this.#dependencies.driver.leader?.load.isHeld === true;
  }

  /** `gapMs` is the time since the last event. */
  reportPause(gapMs: number): void {
    if (gapMs <= PAUSE_MS_MIN) return;
    const seconds = Math.round(gapMs / 1_000);
    this.#dependencies.ports.report({
      type: 'decision',
      phrase: phrase('was-paused', { seconds }),
    });
  }

  /**
   * Proxies log keys, and let every node answer stale reads, while authentication is disabled. So the proxies must
   * learn that authentication is enabled before they get the next reply.
   */
  publishIfLoginsBegin(): void {
    const { completeness } = this.#dependencies.health;
    if (!this.#hasPublishedAuthOn && completeness.isAuthEnabled === true) this.#publish();
  }

  /**
   * Runs the periodic checks if they are due. Publishes `state()` after them, and as soon as the node has caught up. No
   * acknowledgement and no reply depends on these checks.
   */
  checkHealth(hasAppliedOwnTerm: boolean, now: number): void {
    const { health, applier, storage, entryEvents, catchUpEvents } = this.#dependencies;
    const { appliedIndex } = applier.store;
    const isDue = now >= health.checkAt;
    if (isDue) {
      catchUpEvents.tick(health.contact.isConfirmed && !health.isCatchingUp, appliedIndex, now);
      entryEvents.tick(appliedIndex, now);
      health.check(storage.oldestRequest, now);
    }

    const hasAdvanced =
      health.isCatchingUp && health.checkCatchUp(appliedIndex, hasAppliedOwnTerm, now);
    if (isDue || hasAdvanced) this.#publish();
  }

  #publish(): void {
    const state = this.state();
    this.#hasPublishedAuthOn = state.authEnabled === true;
    this.#dependencies.ports.network.publish(state);
  }

  #createView(): StatusView {
    const { config, raft, applier, health, members, stateCheck, driver } = this.#dependencies;
    const { difference } = stateCheck;
    const isThrottling = driver.leader?.load.throttle.isDelaying === true || raft.hasSlowTransfer;
    return { config, raft, store: applier.store, health, members, difference, isThrottling };
  }
}
