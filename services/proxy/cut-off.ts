/**
 * Decides whether the proxy is *cut off*: it reaches no node, or sees no leader for longer than an election takes. Its
 * clients should then try another proxy.
 *
 * All times are milliseconds on the router's clock. Pauses of this process do not count.
 */
import { Stopwatch } from '#core/failure-detector/stopwatch.js';
import type { CutOffReason, Report, RouterNodeView } from './types.js';

/**
 * The proxy is cut off after this time without a live node. Clients renew a lease of 10 s while it has more than 6 s
 * left, so the clients have time to move to another proxy.
 */
const NO_NODE_TIMEOUT_MS = 1_500;
/**
 * The proxy is also cut off after this many election timeouts without a leader, as in etcd (`maxNoLeaderCnt` in
 * v3rpc/interceptor.go), but never before `NO_LEADER_MS_MIN`.
 */
const NO_LEADER_ELECTION_TIMEOUTS = 3;
const NO_LEADER_MS_MIN = 3_000;

export class CutOffDetector {
  readonly #report: Report;
  /** Why the proxy is cut off, or null while it is not. */
  #reason: CutOffReason | null = null;
  /**
   * The time without a reachable node, and the time without a leader. Each timer is null while there is no such outage.
   * The two outages may overlap.
   */
  #noNodeTimer: Stopwatch | null = null;
  #noLeaderTimer: Stopwatch | null = null;

  constructor(report: Report) {
    this.#report = report;
  }

  get isCutOff(): boolean {
    return this.#reason !== null;
  }

  /** Whether a node was reachable at the last `update`. */
  get reachesNode(): boolean {
    return this.#noNodeTimer === null;
  }

  /** Updates `isCutOff`, and reports a change of the reason. */
  update(reachable: readonly RouterNodeView[], seesLeader: boolean, now: number): void {
    this.#noNodeTimer = reachable.length > 0 ? null : startOrAdvance(this.#noNodeTimer, now);
    this.#noLeaderTimer = seesLeader ? null : startOrAdvance(this.#noLeaderTimer, now);

    const reason = this.#findReason(reachable);
    if (reason === this.#reason) return;
    this.#reason = reason;
    this.#report({ type: 'cut-off', reason });
  }

  /** Returns when the next `update` is due, or Infinity if time alone does not call for one. */
  deadline(): number {
    if (this.#noNodeTimer !== null) {
      return this.#reason === 'no-node' ? Infinity : this.#noNodeTimer.nextStepAt;
    }
    return this.isCutOff ? Infinity : (this.#noLeaderTimer?.nextStepAt ?? Infinity);
  }

  #findReason(reachable: readonly RouterNodeView[]): CutOffReason | null {
    // A node is reachable, so only a missing leader counts.
    if (this.#noNodeTimer === null) {
      return this.#noLeaderTimer?.hasReached(noLeaderTimeoutMs(reachable)) ? 'no-leader' : null;
    }

    if (this.#noNodeTimer.hasReached(NO_NODE_TIMEOUT_MS)) return 'no-node';

    // A short silence of all nodes changes nothing. If the time without a leader still decided:
    // 1. The nodes have an election timeout of 10 s, so the proxy waits 30 s for a leader.
    // 2. After 8 s of an election, all nodes are silent for a second. No reachable node reports its election timeout.
    // 3. The limit falls to `NO_LEADER_MS_MIN`, and the proxy is cut off far too early.
    return this.#reason;
  }
}

function startOrAdvance(stopwatch: Stopwatch | null, now: number): Stopwatch {
  stopwatch?.step(now);
  return stopwatch ?? new Stopwatch(now);
}

function noLeaderTimeoutMs(nodes: readonly RouterNodeView[]): number {
  const electionTimeoutMs = Math.max(...nodes.map(({ state }) => state?.electionTimeoutMs ?? 0));
  return Math.max(NO_LEADER_MS_MIN, NO_LEADER_ELECTION_TIMEOUTS * electionTimeoutMs);
}
