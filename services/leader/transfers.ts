/**
 * Transfers the leadership for an operator (Raft dissertation, section 3.10). A request names the term that it ends, so
 * the request moves the leadership at most once. When this node steps down, the request is retried like any other, and
 * the next leader answers it.
 *
 * A leader that still replays its log, or whose clock is wrong, uses the same attempts and pauses (`handover.ts`).
 */
import { refused, type ClusterContext, type Refused } from '#core/kv/index.js';
import { nodeId, type NodeId, type RaftView, type RaftEvent } from '#core/raft/index.js';
import type { TransferLeadershipRequest } from '#proto/generated/messages.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';

/**
 * Raft aborts an attempt after an election timeout. If any voter may take over, the next attempt can choose another
 * voter.
 */
const ANY_VOTER_ATTEMPTS_MAX = 3;
/** Writes wait during an attempt. This pause before the next attempt lets the writes finish. */
const PAUSE_MS = 200;
/** A transfer is forgotten when no request has asked for it for this time. */
const IDLE_TIMEOUT_MS = 5_000;
/** Requests get the failure of a transfer for this time. A later request starts a new transfer. */
const FAILURE_RETENTION_MS = 1_000;
/**
 * A target gets this many heartbeats to say that it is ready, because the operator may have seen that before the
 * leader. Writes continue meanwhile.
 */
const READY_WITHIN_HEARTBEATS = 5;

/** The node that should lead next. With null, Raft chooses a voter. */
type Target = NodeId | null;
type Phase = 'due' | 'running' | 'paused' | 'failed' | 'target-unready';

/** All requests for one target share a transfer, because a proxy resends a request that takes long. */
interface Transfer {
  readonly createdAt: number;
  attempts: number;
  expiresAt: number;
}

interface TransferDependencies {
  readonly config: ReplicaConfig;
  readonly raft: RaftView;
  readonly outbox: RaftEvent[];
}

export class Transfers {
  readonly #dependencies: TransferDependencies;
  readonly #transfers = new Map<Target, Transfer>();
  #retryAt = -Infinity;

  constructor(dependencies: TransferDependencies) {
    this.#dependencies = dependencies;
  }

  /** Implements `ClusterContext.transfer`. */
  handleRequest(
    request: TransferLeadershipRequest,
    now: number,
    onAttempt: () => void,
  ): ReturnType<ClusterContext['transfer']> {
    const { config, raft } = this.#dependencies;
    const { nodeId: leader, name } = config;
    const { term } = raft;
    const { voters } = raft.membership;
    const to = request.to === 0 ? null : nodeId(request.to);
    const isAlreadyDone = to === null ? leader !== request.from : leader === to;
    if (isAlreadyDone) return { leader, term };
    if (to !== null && !voters.includes(to))
      return refused(
        'bad-transferee',
        `node ${to} is not a voter; the voters are ${voters.join(', ')}`,
      );
    if (request.term !== term)
      return refused('other-leader', `${name} was elected in term ${term}; try again`);
    return this.transferTo(to, now, onAttempt);
  }

  /**
   * Starts or continues a transfer. Returns null while the transfer is in progress: call this method again until it
   * returns the failure, or this node steps down. `onAttempt` runs before each attempt.
   */
  transferTo(to: Target, now: number, onAttempt?: () => void): Refused | null {
    const transfer = this.#findOrCreate(to, now);
    const phase = this.#phaseOf(transfer, to, now);
    if (phase === 'paused') return null;
    if (phase === 'failed' || phase === 'target-unready') {
      transfer.expiresAt = Math.min(transfer.expiresAt, now + FAILURE_RETENTION_MS);
      const message = `${this.#dependencies.config.name} is still the leader: ${explainFailure(phase, to)}`;
      return refused('not-handed-over', message);
    }
    if (phase === 'due') {
      transfer.attempts += 1;
      onAttempt?.();
      this.#dependencies.outbox.push({ type: 'transfer', to });
    }
    transfer.expiresAt = now + IDLE_TIMEOUT_MS;
    this.#retryAt = now + PAUSE_MS;
    return null;
  }

  #findOrCreate(to: Target, now: number): Transfer {
    const existing = this.#transfers.get(to);
    if (existing !== undefined && now < existing.expiresAt) return existing;
    const transfer = { createdAt: now, attempts: 0, expiresAt: now + IDLE_TIMEOUT_MS };
    this.#transfers.set(to, transfer);
    return transfer;
  }

  /** Raft runs one attempt at a time, so `running` may also mean an attempt for another target. */
  #phaseOf({ attempts, createdAt }: Transfer, to: Target, now: number): Phase {
    const { config, raft, outbox } = this.#dependencies;
    if (raft.transferTarget !== null || outbox.some(({ type }) => type === 'transfer'))
      return 'running';
    const attemptsMax = to === null ? ANY_VOTER_ATTEMPTS_MAX : 1;
    if (attempts === attemptsMax) return 'failed';
    // An unready successor would stop the writes, and then hand the leadership back.
    if (!raft.readyVoters().some((node) => to === null || node === to)) {
      const waitMs = Math.min(READY_WITHIN_HEARTBEATS * config.heartbeatMs, IDLE_TIMEOUT_MS / 2);
      return now < createdAt + waitMs ? 'paused' : 'target-unready';
    }
    return attempts > 0 && now < this.#retryAt ? 'paused' : 'due';
  }
}

function explainFailure(phase: 'failed' | 'target-unready', to: Target): string {
  if (phase === 'failed') {
    const target = to === null ? 'another voter' : `node ${to}`;
    return `${target} did not take over in time; check that it is reachable and up to date, and try again in a few seconds`;
  }
  const problem =
    to === null ? 'no other voter is ready to lead' : `node ${to} is not ready to lead`;
  return `${problem}; a node is ready when \`relevo cluster\` shows it as healthy, unless its disk has just stalled`;
}
