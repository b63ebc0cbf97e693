/**
 * Measures failovers as this proxy sees them, from the states that the nodes report. It decides nothing. A failover
 * ends with a leader in a newer term, so a leader that was only suspected causes none.
 */
import { NodeRole, type NodeState } from '../../../../core/session/frames.js';
import type { Failover } from '../../../../proto/generated/relevo/v1/status.js';

/** Nodes report every 100 ms, and members of etcd are asked every 150 ms. After a longer gap, reports were missed. */
const GAP_MS_MAX = 500;
/** After a pause of the proxy, old reports arrive together. They say nothing about times. */
const BACKLOG_MS = 100;
/**
 * If a follower has been content for this time with a leader that the proxy does not hear, only the proxy has lost it.
 * Members of etcd stay content for their election timeout, which is 1 to 2 s.
 */
const OUT_OF_TOUCH_MS = 3_000;

/** `electedAt`: when the new leader was reported, on the router's clock, ms. */
export type MeasuredFailover = Readonly<Omit<Failover, 'agoMs'>> & { readonly electedAt: number };

/** The newest term with a known leader. Times are on the router's clock, ms. */
interface Leadership {
  leader: number;
  readonly term: number;
  /** The last sign that the leader worked; null: the proxy can't tell. */
  workedAt: number | null;
  /** When the leader's connection broke, if that was the first sign of trouble. */
  closedAt: number | null;
  /** The first problem that the leader has reported since it worked. */
  problem: string;
  /** By node: its first report without this leader. */
  readonly departures: Map<number, Departure>;
}

interface Departure {
  readonly at: number;
  /** The node was still in the leader's term. A transfer of the leadership skips the pre-vote. */
  readonly isPreVote: boolean;
}

/** A series of reports of one node without a gap. */
interface Contact {
  readonly since: number;
  until: number;
}

export class FailoverMeter {
  readonly #writesWait: () => boolean;
  readonly #contacts = new Map<number, Contact>();
  #leadership: Leadership | null = null;
  #last: MeasuredFailover | null = null;
  #count = 0;
  /** Writes have waited for the new leader, and none is answered yet. */
  #isResuming = false;

  /** `writesWait`: whether any write is in the queue or in flight. */
  constructor(writesWait: () => boolean) {
    this.#writesWait = writesWait;
  }

  /** Null: there was none, or the proxy was cut off during the last one. */
  get last(): MeasuredFailover | null {
    return this.#last;
  }

  /** How many failovers were measured. */
  get count(): number {
    return this.#count;
  }

  /** A node has reported its state. `writesOwedSince`: since when it has answered no write; Infinity: it has none. */
  heard(node: number, state: NodeState, writesOwedSince: number, now: number): void {
    const contact = this.#contacts.get(node);
    if (contact !== undefined && now - contact.until <= GAP_MS_MAX) contact.until = now;
    else this.#contacts.set(node, { since: now, until: now });
    this.#isResuming &&= this.#writesWait();
    if (state.leader !== 0 && state.term > (this.#leadership?.term ?? 0)) this.#elected(state, now);
    const leadership = this.#leadership;
    if (leadership === null || state.term < leadership.term) return;
    // A member of etcd may name a leader whose id the proxy does not know yet.
    if (state.leader === node && node !== leadership.leader) {
      leadership.leader = node;
      this.#last &&= { ...this.#last, to: node };
    }
    if (node === leadership.leader) noteLeader(leadership, state, writesOwedSince, now);
    noteFollowing(leadership, node, state, now);
  }

  /** A node has answered at least one write. */
  wrote(node: number, now: number): void {
    const last = this.#last;
    // The old leader may still answer what it had committed.
    if (last !== null && node === last.from && node !== last.to && this.#isResuming) return;
    if (this.#leadership !== null) noteWork(this.#leadership, now, now);
    if (last === null || !this.#isResuming) return;
    this.#isResuming = false;
    this.#last = { ...last, resumptionMs: Math.round(now - last.electedAt) };
  }

  /** The connection to a node broke. */
  lost(node: number, now: number): void {
    const heardAt = this.#contacts.get(node)?.until ?? -Infinity;
    this.#contacts.delete(node);
    // The connection to a silent host also ends, but much later.
    if (node === this.#leadership?.leader && now - heardAt <= GAP_MS_MAX) {
      this.#leadership.closedAt ??= now;
    }
  }

  #elected({ leader, term }: NodeState, now: number): void {
    const old = this.#leadership;
    const departures = new Map<number, Departure>();
    this.#leadership = { leader, term, workedAt: now, closedAt: null, problem: '', departures };
    this.#last = null;
    this.#isResuming = false;
    const workedAt = old?.workedAt ?? null;
    if (old === null || workedAt === null || !this.#wasInTouch(workedAt, now)) return;
    const phases = phasesOf(old, workedAt, now);
    this.#last = { from: old.leader, to: leader, term, ...phases, electedAt: now };
    this.#count += 1;
    this.#isResuming = this.#writesWait();
  }

  /** Whether some node has reported all the time. If not, the outage may have been that of this proxy. */
  #wasInTouch(from: number, now: number): boolean {
    return [...this.#contacts.values()].some(
      ({ since, until }) => since <= from - BACKLOG_MS && now - until <= GAP_MS_MAX,
    );
  }
}

/** The failover for `relevo cluster` and the dashboard. `now`: the router's clock, ms. */
export function failoverStatus(
  { electedAt, ...failover }: MeasuredFailover,
  now: number,
): Failover {
  return { ...failover, agoMs: Math.round(now - electedAt) };
}

/** While an election may be running, a leader that comes back does not change when the failover began. */
function isContested({ departures }: Leadership, now: number): boolean {
  for (const { at } of departures.values()) if (now - at <= GAP_MS_MAX) return true;
  return false;
}

function noteWork(leadership: Leadership, at: number, now: number): void {
  if (isContested(leadership, now)) return;
  leadership.workedAt = Math.max(at, leadership.workedAt ?? at);
  leadership.closedAt = null;
  leadership.problem = '';
}

function noteLeader(
  leadership: Leadership,
  state: NodeState,
  owedSince: number,
  now: number,
): void {
  if (state.role !== NodeRole.leader || isContested(leadership, now)) return;
  // A leader that stops works until it has handed over.
  if (state.problem === '' || state.problem === 'stopping')
    noteWork(leadership, Math.min(now, owedSince), now);
  else leadership.problem ||= state.problem;
}

function noteFollowing(leadership: Leadership, node: number, state: NodeState, now: number): void {
  const { departures, workedAt } = leadership;
  if (state.leader === 0) {
    const isPreVote = state.term === leadership.term;
    if (!departures.has(node)) departures.set(node, { at: now, isPreVote });
    return;
  }
  departures.delete(node);
  const isContent = node !== leadership.leader && state.problem === '';
  if (isContent && workedAt !== null && now - workedAt > OUT_OF_TOUCH_MS)
    leadership.workedAt = null;
}

function phasesOf(
  old: Leadership,
  workedAt: number,
  now: number,
): Pick<Failover, 'cause' | 'detectionMs' | 'electionMs'> {
  // A node that left long before the leader failed had a problem of its own.
  const departures = [...old.departures.values()].filter(({ at }) => at >= workedAt - GAP_MS_MAX);
  const detectedAt = Math.min(now, ...departures.map(({ at }) => at));
  const phases = (cause: string, failedAt: number) => ({
    cause,
    detectionMs: Math.round(Math.max(0, detectedAt - failedAt)),
    electionMs: Math.round(now - detectedAt),
  });
  if (old.problem !== '') return phases(old.problem, workedAt);
  const isSuspected = departures.some(({ isPreVote }) => isPreVote);
  if (old.closedAt !== null && (isSuspected || old.closedAt <= detectedAt)) {
    return phases('connection-closed', old.closedAt);
  }
  const isHandover = !isSuspected && detectedAt - workedAt <= GAP_MS_MAX;
  return isHandover ? phases('handover', detectedAt) : phases('silence', workedAt);
}
