/**
 * Measures each failover as this proxy sees it, for the metrics, `relevo cluster` and the dashboard. The router feeds
 * the meter with the states that the nodes report. The meter has no effect on routing.
 *
 * A failover has three phases: *detection* until the first node drops the old leader, *election* until a node names a
 * leader in a newer term, and *resumption* until the first write is answered. Times are milliseconds on the router's
 * clock.
 */
import { NodeRole, type NodeState } from '#core/envelope/frames.js';
import type { Failover } from '#proto/generated/relevo/v1/status.js';

/** Nodes report every 100 ms, and members of etcd are asked every 150 ms. After a longer gap, reports were missed. */
const REPORT_GAP_MS_MAX = 500;
/** After a pause of the proxy, buffered reports arrive in a burst. So a shorter streak of reports proves nothing. */
const STREAK_MS_MIN = 100;
/**
 * If a follower is healthy this long after the proxy last saw the leader work, only the proxy has lost the leader. The
 * time must exceed etcd's election timeout of 1 to 2 s.
 */
const CONTACT_LOST_MS = 3_000;

/** A failover, with the time at which its new leader was first reported. */
export type MeasuredFailover = Readonly<Omit<Failover, 'agoMs'>> & { readonly electedAt: number };

/** What the proxy knows about the newest term that has a leader. */
interface Leadership {
  leader: number;
  readonly term: number;
  /** The time of the last sign that the leader worked. It is null if the proxy can't tell. */
  healthyAt: number | null;
  /** When the leader's connection broke, if that was the first sign of trouble. */
  closedAt: number | null;
  /** The first problem that the leader has reported since `healthyAt`, or an empty string. */
  problem: string;
  /** The nodes that no longer follow this leader, by their id. */
  readonly departures: Map<number, Departure>;
}

/** The first report in which a node names no leader (the id 0). */
interface Departure {
  readonly at: number;
  /**
   * True if the node kept the old term, which means that it suspected a failure. A planned transfer would have raised
   * the term.
   */
  readonly isPreVote: boolean;
}

/** A series of reports of one node without a gap. */
interface ReportStreak {
  readonly since: number;
  until: number;
}

export class FailoverMeter {
  readonly #hasOpenWrites: () => boolean;
  readonly #streaks = new Map<number, ReportStreak>();
  #leadership: Leadership | null = null;
  #last: MeasuredFailover | null = null;
  #count = 0;
  /** True if writes have waited for the new leader, and none of them is answered yet. */
  #isResuming = false;

  /** `hasOpenWrites` tells whether any write is in the queue or in flight. */
  constructor(hasOpenWrites: () => boolean) {
    this.#hasOpenWrites = hasOpenWrites;
  }

  /** The last failover. It is null if there was none, or if the proxy was cut off during it. */
  get last(): MeasuredFailover | null {
    return this.#last;
  }

  get count(): number {
    return this.#count;
  }

  /** Records a node's state. `writesWaitingSince` is Infinity if the node has no unanswered write. */
  recordState(node: number, state: NodeState, writesWaitingSince: number, now: number): void {
    const streak = this.#streaks.get(node);
    if (streak !== undefined && now - streak.until <= REPORT_GAP_MS_MAX) streak.until = now;
    else this.#streaks.set(node, { since: now, until: now });
    this.#isResuming &&= this.#hasOpenWrites();
    if (state.leader !== 0 && state.term > (this.#leadership?.term ?? 0))
      this.#recordElection(state, now);
    const leadership = this.#leadership;
    if (leadership === null || state.term < leadership.term) return;
    // A member of etcd may name a leader whose id the proxy does not know yet.
    if (state.leader === node && node !== leadership.leader) {
      leadership.leader = node;
      this.#last &&= { ...this.#last, to: node };
    }
    if (node === leadership.leader) recordLeaderState(leadership, state, writesWaitingSince, now);
    trackDeparture(leadership, node, state, now);
  }

  /** Records that a node has answered at least one write. */
  recordWrite(node: number, now: number): void {
    const last = this.#last;
    // The old leader may still answer what it had committed.
    const isOldLeader = last !== null && node === last.from && node !== last.to;
    if (isOldLeader && this.#isResuming) return;
    if (this.#leadership !== null) markLeaderHealthy(this.#leadership, now, now);
    if (last === null || !this.#isResuming) return;
    this.#isResuming = false;
    this.#last = { ...last, resumptionMs: Math.round(now - last.electedAt) };
  }

  recordDisconnect(node: number, now: number): void {
    const lastReportAt = this.#streaks.get(node)?.until ?? -Infinity;
    this.#streaks.delete(node);
    // Ignore a disconnect long after the last report: the cause of that failover is the silence.
    if (node === this.#leadership?.leader && now - lastReportAt <= REPORT_GAP_MS_MAX) {
      this.#leadership.closedAt ??= now;
    }
  }

  #recordElection({ leader, term }: NodeState, now: number): void {
    const old = this.#leadership;
    const departures = new Map<number, Departure>();
    this.#leadership = { leader, term, healthyAt: now, closedAt: null, problem: '', departures };
    this.#last = null;
    this.#isResuming = false;
    const healthyAt = old?.healthyAt ?? null;
    if (old === null || healthyAt === null || !this.#hasReportsSince(healthyAt, now)) return;
    const phases = measurePhases(old, healthyAt, now);
    this.#last = { from: old.leader, to: leader, term, ...phases, electedAt: now };
    this.#count += 1;
    this.#isResuming = this.#hasOpenWrites();
  }

  /** Whether some node has reported without a gap since `from`. Otherwise the proxy itself may have been cut off. */
  #hasReportsSince(from: number, now: number): boolean {
    return [...this.#streaks.values()].some(
      ({ since, until }) => since <= from - STREAK_MS_MIN && now - until <= REPORT_GAP_MS_MAX,
    );
  }
}

/** Converts a failover to its message in the status of the cluster. */
export function failoverStatus(
  { electedAt, ...failover }: MeasuredFailover,
  now: number,
): Failover {
  return { ...failover, agoMs: Math.round(now - electedAt) };
}

/** Whether an election may be running. Signs of life from the old leader then do not move the start of the failover. */
function mayBeInElection({ departures }: Leadership, now: number): boolean {
  for (const { at } of departures.values()) if (now - at <= REPORT_GAP_MS_MAX) return true;
  return false;
}

function markLeaderHealthy(leadership: Leadership, at: number, now: number): void {
  if (mayBeInElection(leadership, now)) return;
  leadership.healthyAt = Math.max(at, leadership.healthyAt ?? at);
  leadership.closedAt = null;
  leadership.problem = '';
}

function recordLeaderState(
  leadership: Leadership,
  state: NodeState,
  writesWaitingSince: number,
  now: number,
): void {
  if (state.role !== NodeRole.leader || mayBeInElection(leadership, now)) return;
  // A leader that is stopping still works until it has transferred the leadership.
  if (state.problem === '' || state.problem === 'stopping')
    markLeaderHealthy(leadership, Math.min(now, writesWaitingSince), now);
  else leadership.problem ||= state.problem;
}

function trackDeparture(leadership: Leadership, node: number, state: NodeState, now: number): void {
  const { departures, healthyAt } = leadership;
  if (state.leader === 0) {
    const isPreVote = state.term === leadership.term;
    if (!departures.has(node)) departures.set(node, { at: now, isPreVote });
    return;
  }
  departures.delete(node);
  const isHealthyFollower = node !== leadership.leader && state.problem === '';
  if (isHealthyFollower && healthyAt !== null && now - healthyAt > CONTACT_LOST_MS)
    leadership.healthyAt = null;
}

/** Finds the cause of a failover that ends now, and the length of its first two phases. */
function measurePhases(
  old: Leadership,
  healthyAt: number,
  now: number,
): Pick<Failover, 'cause' | 'detectionMs' | 'electionMs'> {
  // A node that left long before the leader failed had a problem of its own.
  const departures = [...old.departures.values()].filter(
    ({ at }) => at >= healthyAt - REPORT_GAP_MS_MAX,
  );
  const detectedAt = Math.min(now, ...departures.map(({ at }) => at));
  const phases = (cause: string, failedAt: number) => ({
    cause,
    detectionMs: Math.round(Math.max(0, detectedAt - failedAt)),
    electionMs: Math.round(now - detectedAt),
  });
  if (old.problem !== '') return phases(old.problem, healthyAt);
  const isSuspected = departures.some(({ isPreVote }) => isPreVote);
  if (old.closedAt !== null && (isSuspected || old.closedAt <= detectedAt)) {
    return phases('connection-closed', old.closedAt);
  }
  const isHandover = !isSuspected && detectedAt - healthyAt <= REPORT_GAP_MS_MAX;
  return isHandover ? phases('handover', detectedAt) : phases('silence', healthyAt);
}
