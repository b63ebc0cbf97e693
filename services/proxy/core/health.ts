/**
 * Decides whether this proxy is cut off from the cluster, so that its clients should try another one. An election does not count,
 * however long its timers are.
 */
import { NodeRole } from '../../../core/session/frames.js';
import { Stopwatch } from '../../../core/failure-detector/stopwatch.js';
import type { NodeConnection } from './requests/in-flight.js';
import type { Routes } from './routes.js';
import type { CutOffReason } from './types.js';

/** It begins when the last node counts as silent. A lease of 10 s has more than 6 s left at any time. */
const NO_NODE_MS = 1_500;
const NO_LEADER_MS_MIN = 3_000;
/** As in etcd (`maxNoLeaderCnt` in v3rpc/interceptor.go). */
const ELECTION_TIMEOUTS = 3;

export class CutOff {
  #reason: CutOffReason | null = null;
  /** Null while the proxy reaches a node, or sees a leader. */
  #withoutNode: Stopwatch | null = null;
  #withoutLeader: Stopwatch | null = null;

  /** Null: the proxy is not cut off. */
  get reason(): CutOffReason | null {
    return this.#reason;
  }

  /** When `update` is due at the latest. */
  get deadline(): number {
    if (this.#withoutNode !== null)
      return this.#reason === 'no-node' ? Infinity : this.#withoutNode.nextStepAt;
    return this.#reason === null ? (this.#withoutLeader?.nextStepAt ?? Infinity) : Infinity;
  }

  /** Due whenever the routes were found again. */
  update(nodes: readonly NodeConnection[], routes: Routes, now: number): void {
    this.#withoutNode = nodes.some(isReached) ? null : running(this.#withoutNode, now);
    this.#withoutLeader = seesLeader(routes) ? null : running(this.#withoutLeader, now);
    if (this.#withoutNode === null) {
      this.#reason = this.#withoutLeader?.hasReached(noLeaderMs(nodes)) ? 'no-leader' : null;
    } else if (this.#withoutNode.hasReached(NO_NODE_MS)) {
      this.#reason = 'no-node';
    }
  }
}

function running(stopwatch: Stopwatch | null, now: number): Stopwatch {
  stopwatch?.step(now);
  return stopwatch ?? new Stopwatch(now);
}

function isReached({ fresh, state }: NodeConnection): boolean {
  return fresh && state !== null;
}

/** A follower that is in touch with the leader will soon forward the writes. A learner never does. */
function seesLeader({ writer, readers }: Routes): boolean {
  return writer !== null || readers.some(({ state }) => state?.role === NodeRole.follower);
}

function noLeaderMs(nodes: readonly NodeConnection[]): number {
  const timeouts = nodes.filter(isReached).map(({ state }) => state?.electionTimeoutMs ?? 0);
  return Math.max(NO_LEADER_MS_MIN, ELECTION_TIMEOUTS * Math.max(...timeouts));
}
