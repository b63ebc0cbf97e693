/**
 * The periodic duties of a leader: it expires keys, sessions, leases and logins, compacts the history, and starts
 * snapshots. The replicated state has no clock, because all nodes must compute the same state. So the leader watches
 * the time, and turns its decisions into log entries.
 */
import {
  compaction,
  ROOT,
  type Command,
  type LeaseDeadlines,
  type LeaseView,
  type Login,
  type SessionView,
  type Store,
} from '#core/kv/index.js';
import { check } from '#core/invariants/checks.js';
import { CompactionSchedule, type HistoryView } from './compaction-schedule.js';
import { SnapshotSchedule, type LogGrowth } from './snapshot-schedule.js';
import { deriveLoginTimes, type LeaderConfig } from '#services/replica/leader-config.js';
import {
  Expiry,
  leaseExpiry,
  loginExpiry,
  sessionExpiry,
  type LeaseTable,
  type Logins,
  type SessionTable,
} from './expiry.js';
import { KeyExpiry, type DueKeys } from './key-expiry.js';

/** The facts on which the leader bases its decisions. */
export interface LeaderView {
  readonly lastIndex: number;
  readonly growth: LogGrowth;
  readonly history: HistoryView & {
    /** The user in whose name the compaction runs, or undefined if authentication is disabled. */
    readonly user?: string | undefined;
  };
  /** The part of the replicated state that has the sessions, leases, logins and deadlines. */
  readonly expiring: SessionTable & LeaseTable & Logins & DueKeys;
  /** In ms since 1970. Only the deadlines of keys depend on it. */
  readonly wallClockMs: number;
  /** Whether the cluster is read-only, or may be. Keys and leases then stay, but sessions and logins expire. */
  readonly isReadOnly?: boolean;
}

export function createView(
  store: Store,
  lastIndex: number,
  growth: LogGrowth,
  wallClockMs: number,
): LeaderView {
  const { revision, compactedRevision, memory, quota, sizes } = store;
  const history = {
    revision,
    compactedRevision,
    bytes: sizes.historyBytes,
    compactedBytes: sizes.compactedBytes,
    deletedBytes: sizes.deletedBytes,
    revisionLeaving: (remainingBytes: number): number => sizes.revisionLeaving(remainingBytes),
    room: quota - memory + sizes.historyBytes,
    user: store.auth.enabled ? ROOT : undefined,
  };
  return { lastIndex, growth, history, expiring: store, wallClockMs };
}

export interface LeaderDecision {
  readonly commands: readonly Command[];
  /** Whether to propose a snapshot marker: the entry at which every node writes a snapshot. */
  readonly marker: boolean;
}

const CHECK_EVERY_MS = 50;
/** An idle leader may wait this long between checks, to align them with its heartbeats. */
const IDLE_CHECK_MS_MAX = 100;
/** If a check is late by more than this, the process was paused, for example by a long garbage collection. */
const PAUSE_THRESHOLD_MS = 250;
const DELAY_AFTER_PAUSE_MS = 250;

export class LeaderDuties {
  readonly sessions: Expiry<SessionTable, SessionView>;
  readonly leases: Expiry<LeaseTable, LeaseView>;
  readonly logins: Expiry<Logins, Login>;
  readonly keys: KeyExpiry;
  #nextCheckAt: number;
  readonly #snapshots: SnapshotSchedule;
  readonly #compactions: CompactionSchedule;
  /** Whether the last check returned expiries: commands that end a session, a lease or a login. */
  #hasProposedExpiries = false;
  /** Nothing expires until this log index is applied. */
  #expiriesHeldUntilIndex = 0;
  #wasPostponed = false;

  constructor(config: LeaderConfig, now: number, keys = new KeyExpiry()) {
    this.keys = keys;
    this.#compactions = new CompactionSchedule(config.history);
    this.sessions = new Expiry(sessionExpiry(config.sessionTimeoutMs));
    this.leases = new Expiry(leaseExpiry);
    this.logins = new Expiry(loginExpiry(deriveLoginTimes(config).lifetimeMs));
    this.#snapshots = new SnapshotSchedule(config.snapshot, now);
    this.#nextCheckAt = now + CHECK_EVERY_MS;
  }

  get deadline(): number {
    return this.#nextCheckAt;
  }

  /**
   * Lets the queries about leases read and renew the deadlines, so that keep-alives and TimeToLive need no log entry.
   * Use the result only if a majority has confirmed this leader since the request arrived. Otherwise another leader
   * might end a lease that was kept alive here.
   */
  leaseDeadlines(now: number): LeaseDeadlines {
    const { leases } = this;
    return {
      renew({ lease, ttl }) {
        // A lease can't be kept alive any more once its expiry has been proposed.
        if (leases.isEnding(lease)) return false;
        leases.renew(lease, ttl * 1_000, now);
        return true;
      },
      leftMs(view) {
        // Until the next check, the timer may be that of an earlier lease with this id.
        const hasTimer = leases.itemOf(view.lease)?.granted === view.granted;
        return (hasTimer ? leases.leftMs(view.lease, now) : null) ?? view.ttl * 1_000;
      },
    };
  }

  /**
   * Postpones the check if the process was paused: unread keep-alives may wait in the sockets, and their leases must
   * not expire. It never postpones twice in a row. Returns true if the caller must skip `check` this time.
   */
  postponeAfterPause(now: number): boolean {
    this.#wasPostponed = !this.#wasPostponed && now > this.#nextCheckAt + PAUSE_THRESHOLD_MS;
    if (this.#wasPostponed) this.#nextCheckAt = now + DELAY_AFTER_PAUSE_MS;
    return this.#wasPostponed;
  }

  /** Lets nothing expire until this index is applied. Call it while applying pauses, because keep-alives then wait. */
  holdExpiries(index: number): void {
    this.#expiriesHeldUntilIndex = index;
  }

  /** Returns what to propose now. Call it at `deadline`. */
  check(view: LeaderView, now: number): LeaderDecision {
    this.#nextCheckAt = now + CHECK_EVERY_MS;
    const commands = [
      ...this.#collectExpiries(view, now),
      ...(view.isReadOnly === true
        ? []
        : this.keys.poll(view.expiring, view.lastIndex, view.wallClockMs)),
      ...this.#planCompaction(view, now),
    ];
    const revisions = view.history.revision - view.history.compactedRevision;
    const marker = this.#snapshots.poll(view.growth, now, revisions);
    if (marker) this.#snapshots.onProposed(view.growth);
    return { commands, marker };
  }

  /**
   * Delays the next check until this heartbeat if the heartbeat is due soon, so that an idle leader wakes once for
   * both.
   */
  alignWithHeartbeat(heartbeatAt: number, now: number): void {
    if (heartbeatAt <= now + IDLE_CHECK_MS_MAX)
      this.#nextCheckAt = Math.max(this.#nextCheckAt, heartbeatAt);
  }

  onProposalsAccepted(): void {
    if (!this.#hasProposedExpiries) return;
    this.sessions.onProposalsAccepted();
    this.leases.onProposalsAccepted();
    this.logins.onProposalsAccepted();
  }

  /** Call it when Raft has refused the proposals, so that they become due again. */
  onProposalsRefused(): void {
    this.#snapshots.onRefused();
    this.#compactions.onRefused();
    this.sessions.onProposalsRefused();
    this.leases.onProposalsRefused();
    this.logins.onProposalsRefused();
  }

  /**
   * Returns the commands that end idle sessions, leases and logins. Returns no commands until the previous expiries are
   * applied. Otherwise a slow cluster would get the same commands again and again, and become even slower.
   */
  #collectExpiries(view: LeaderView, now: number): Command[] {
    // Raft appended the previous expiries after the last check. Their indexes are unknown, but at most `lastIndex`.
    if (this.#hasProposedExpiries) this.#expiriesHeldUntilIndex = view.lastIndex;
    this.#hasProposedExpiries = false;
    if (view.growth.appliedIndex < this.#expiriesHeldUntilIndex) return [];
    const { expiring } = view;
    const commands = [
      ...this.sessions.poll(expiring, now),
      ...(view.isReadOnly === true ? [] : this.leases.poll(expiring, now)),
      ...this.logins.poll(expiring, now),
    ];
    this.#hasProposedExpiries = commands.length > 0;
    return commands;
  }

  #planCompaction({ history }: LeaderView, now: number): Command[] {
    const revision = this.#compactions.poll(history, now);
    return revision === null ? [] : [compaction(revision, history.user)];
  }

  checkInvariants({ expiring, growth, history, lastIndex }: LeaderView): void {
    for (const expiry of [this.sessions, this.leases, this.logins])
      expiry.checkInvariants(expiring);
    check('expiries wait only for an entry of the log', this.#expiriesHeldUntilIndex <= lastIndex);
    if (growth.appliedIndex < lastIndex) return;

    this.leases.checkNoneIsAwaited(expiring);
    this.#snapshots.checkNoneIsAwaited(growth);
    // The store refuses a compaction without a user if an entry before it enables authentication.
    if (history.user === undefined) this.#compactions.checkNoneIsAwaited(history);
  }

  checkAtRest(state: LeaderView['expiring']): void {
    for (const expiry of [this.sessions, this.leases, this.logins]) expiry.checkAtRest(state);
  }
}
