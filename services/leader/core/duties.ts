import {
  compaction,
  type Command,
  type LeaseView,
  type Login,
  type SessionView,
} from '../../../core/kv/index.js';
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
  readonly history: {
    /** The number of past revisions that stay readable. */
    readonly revisions: number;
    /** The maximum size of old versions, in bytes. */
    readonly bytesMax: number;
    /**
     * The revisions of this time always stay readable, unless there is no room for new data. So a watch whose node was lost
     * can go on at another.
     */
    readonly sparedMs: number;
  };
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
  readonly history: {
    readonly revision: number;
    readonly compactedRevision: number;
    /** The size of old versions, in bytes. */
    readonly bytes: number;
    /** How much the old versions and new data may take together, in bytes; Infinity: any amount. */
    readonly room: number;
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
/** How many times in `sparedMs` the leader notes the newest revision. */
const MARKS = 10;
/** How far the history may exceed `revisions` before a compaction is worth a log entry. */
const SLACK = 1.25;

/**
 * The periodic duties of a leader: it ends idle sessions, leases and logins, compacts the history, and starts snapshots.
 */
export class LeaderDuties {
  readonly sessions: Expiry<SessionTable, SessionView>;
  readonly leases: Expiry<LeaseTable, LeaseView>;
  readonly logins: Expiry<Logins, Login>;
  /** When the next check is due, ms. */
  lookAt: number;
  readonly #config: LeaderConfig;
  readonly #snapshots: SnapshotSchedule;
  /** The revision of the last proposed compaction, so that it is not proposed twice. */
  #compactingTo = 0;
  /** The newest revision at some times, the oldest first. */
  #marks: { readonly at: number; readonly revision: number }[] = [];
  /** The last check proposed to end sessions, leases or logins. Then `proposalsAccepted` or `proposalsRefused` must follow. */
  isEnding = false;
  /** The log index of the last such proposal, or a later one. */
  #endedAt = 0;

  /**
   * `leaseTermMs`: how long a lease lives that this leader has just found, by its time to live and the entry that granted
   * it.
   */
  constructor(
    config: LeaderConfig,
    now: number,
    leaseTermMs: (ttlMs: number, granted: number) => number = (ttlMs) => ttlMs,
  ) {
    this.#config = config;
    this.sessions = new Expiry(sessionsFor(config.sessionTimeoutMs));
    this.leases = new Expiry(leasesFor(leaseTermMs));
    this.logins = new Expiry(loginsFor(loginTimesOf(config).termMs));
    this.#snapshots = new SnapshotSchedule(config.snapshot, now);
    this.lookAt = now + LOOK_EVERY_MS;
  }

  /** Returns what to propose now. Call it at `lookAt`. */
  look(view: LeaderView, now: number): LeaderDecision {
    this.lookAt = now + LOOK_EVERY_MS;
    const commands = [...this.#expire(view, now), ...this.#compaction(view, now)];
    const { revisions, sparedMs } = this.#config.history;
    const kept = view.history.revision - view.history.compactedRevision;
    const spared = sparedMs === 0 ? 0 : kept - revisions * SLACK;
    const marker = this.#snapshots.due(view.growth, now, spared);
    if (marker) this.#snapshots.proposed(view.growth);
    return { commands, marker };
  }

  /** The last proposals are in the log. */
  proposalsAccepted(): void {
    this.sessions.proposalsAccepted();
    this.leases.proposalsAccepted();
    this.logins.proposalsAccepted();
  }

  /** The last proposals were rejected, so they will be due again. */
  proposalsRefused(): void {
    this.#snapshots.refused();
    this.#compactingTo = 0;
    this.sessions.proposalsRefused();
    this.leases.proposalsRefused();
    this.logins.proposalsRefused();
  }

  /**
   * Waits until the last proposals are applied. Otherwise a cluster that is slower than the leader would get the same
   * proposals again and again, and become even slower.
   */
  #expire(view: LeaderView, now: number): Command[] {
    if (this.isEnding) this.#endedAt = view.lastIndex;
    this.isEnding = false;
    if (view.growth.appliedIndex < this.#endedAt) return [];
    const { expiring } = view;
    const commands = [
      ...this.sessions.due(expiring, now),
      ...this.leases.due(expiring, now),
      ...this.logins.due(expiring, now),
    ];
    this.isEnding = commands.length > 0;
    return commands;
  }

  #compaction({ history }: LeaderView, now: number): Command[] {
    const { revision, compactedRevision, bytes, room, user } = history;
    const { revisions, bytesMax } = this.#config.history;
    const spared = this.#sparedFrom(revision, now);
    const isTooLong = revision - compactedRevision > revisions * SLACK;
    let to = isTooLong ? Math.min(revision - revisions, spared) : 0;
    if (bytes > bytesMax) to = spared;
    // The fuller the state is, the less history it keeps. So deletes always make room.
    if (bytes > room / 2) to = revision;
    if (to <= Math.max(this.#compactingTo, compactedRevision)) return [];
    this.#compactingTo = to;
    return [compaction(to, user)];
  }

  /** The newest revision that may be compacted: all later ones are younger than `sparedMs`. */
  #sparedFrom(revision: number, now: number): number {
    const { sparedMs } = this.#config.history;
    if (sparedMs === 0) return revision;
    const last = this.#marks.at(-1);
    if (last === undefined || now >= last.at + sparedMs / MARKS) {
      this.#marks.push({ at: now, revision });
    }
    while ((this.#marks[1]?.at ?? Infinity) <= now - sparedMs) this.#marks.shift();
    const [oldest] = this.#marks;
    return oldest !== undefined && oldest.at <= now - sparedMs ? oldest.revision : 0;
  }
}
