import {
  compaction,
  type Command,
  type LeaseView,
  type Login,
  type SessionView,
} from '../../../core/kv/index.js';
import { CompactionSchedule, type HistoryLimits, type HistoryView } from './compaction-schedule.js';
import { SnapshotSchedule, type SnapshotLimits, type LogGrowth } from './snapshot-schedule.js';
import {
  Expiry,
  leasesFor,
  loginsFor,
  sessionsFor,
  type LeaseTable,
  type Logins,
  type SessionTable,
} from './expiry.js';

export interface LeaderConfig {
  readonly snapshot: SnapshotLimits;
  readonly history: HistoryLimits;
  readonly sessionTimeoutMs: number;
  /** A login ends when it was not used for this time. Default: five minutes, as in etcd. */
  readonly loginTimeoutMs?: number;
}

/**
 * `reportMs`: how often a node tells the leader that a login is in use. `termMs`: how long the login lives after such a
 * report. It is longer than the timeout, because the last use may be that much later than the last report.
 */
export function loginTimesOf({ loginTimeoutMs = 300_000 }: LeaderConfig) {
  const reportMs = loginTimeoutMs / 10;
  return { reportMs, termMs: loginTimeoutMs + reportMs };
}

/** The facts on which the leader bases its decisions. */
export interface LeaderView {
  /** The index of the last entry in the leader's log. */
  readonly lastIndex: number;
  readonly growth: LogGrowth;
  readonly history: HistoryView & {
    /** The user that compacts; undefined while authentication is not enabled. */
    readonly user?: string | undefined;
  };
  readonly expiring: SessionTable & LeaseTable & Logins;
}

export interface LeaderDecision {
  readonly commands: readonly Command[];
  readonly marker: boolean;
}

/** How often the leader checks its duties. */
const LOOK_EVERY_MS = 50;
/** A check that is later than this shows a pause of the process. The next one is this much later. */
const PAUSE_MS = 250;

/**
 * The periodic duties of a leader: it ends idle sessions, leases and logins, compacts the history, and starts snapshots.
 */
export class LeaderDuties {
  readonly sessions: Expiry<SessionTable, SessionView>;
  readonly leases: Expiry<LeaseTable, LeaseView>;
  readonly logins: Expiry<Logins, Login>;
  /** When the next check is due, ms. */
  lookAt: number;
  readonly #snapshots: SnapshotSchedule;
  readonly #compactions: CompactionSchedule;
  /** The last check proposed to end sessions, leases or logins. Then `proposalsAccepted` or `proposalsRefused` must follow. */
  #hasProposedExpiries = false;
  /** The log index of the last such proposal, or a later one. */
  #endedAt = 0;
  #wasPostponed = false;

  /**
   * `leaseTermMs`: how long a lease lives that this leader has just found, by its time to live and the entry that granted
   * it.
   */
  constructor(
    config: LeaderConfig,
    now: number,
    leaseTermMs: (ttlMs: number, granted: number) => number = (ttlMs) => ttlMs,
  ) {
    this.#compactions = new CompactionSchedule(config.history);
    this.sessions = new Expiry(sessionsFor(config.sessionTimeoutMs));
    this.leases = new Expiry(leasesFor(leaseTermMs));
    this.logins = new Expiry(loginsFor(loginTimesOf(config).termMs));
    this.#snapshots = new SnapshotSchedule(config.snapshot, now);
    this.lookAt = now + LOOK_EVERY_MS;
  }

  /**
   * After a pause of this process, keep-alives may wait in its sockets. So the check that is due is postponed, but not twice in a row.
   * Returns whether it is. Call it before `look`.
   */
  postponeAfterPause(now: number): boolean {
    this.#wasPostponed = !this.#wasPostponed && now > this.lookAt + PAUSE_MS;
    if (this.#wasPostponed) this.lookAt = now + PAUSE_MS;
    return this.#wasPostponed;
  }

  /** Returns what to propose now. Call it at `lookAt`. */
  look(view: LeaderView, now: number): LeaderDecision {
    this.lookAt = now + LOOK_EVERY_MS;
    const commands = [...this.#expire(view, now), ...this.#compaction(view, now)];
    const kept = view.history.revision - view.history.compactedRevision;
    const marker = this.#snapshots.due(view.growth, now, kept);
    if (marker) this.#snapshots.proposed(view.growth);
    return { commands, marker };
  }

  /** The last proposals are in the log. */
  proposalsAccepted(): void {
    if (!this.#hasProposedExpiries) return;
    this.sessions.proposalsAccepted();
    this.leases.proposalsAccepted();
    this.logins.proposalsAccepted();
  }

  /** The last proposals were rejected, so they will be due again. */
  proposalsRefused(): void {
    this.#snapshots.refused();
    this.#compactions.refused();
    this.sessions.proposalsRefused();
    this.leases.proposalsRefused();
    this.logins.proposalsRefused();
  }

  /**
   * Waits until the last proposals are applied. Otherwise a cluster that is slower than the leader would get the same
   * proposals again and again, and become even slower.
   */
  #expire(view: LeaderView, now: number): Command[] {
    if (this.#hasProposedExpiries) this.#endedAt = view.lastIndex;
    this.#hasProposedExpiries = false;
    if (view.growth.appliedIndex < this.#endedAt) return [];
    const { expiring } = view;
    const commands = [
      ...this.sessions.due(expiring, now),
      ...this.leases.due(expiring, now),
      ...this.logins.due(expiring, now),
    ];
    this.#hasProposedExpiries = commands.length > 0;
    return commands;
  }

  #compaction({ history }: LeaderView, now: number): Command[] {
    const revision = this.#compactions.due(history, now);
    return revision === null ? [] : [compaction(revision, history.user)];
  }
}
