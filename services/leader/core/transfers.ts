/**
 * Hands the leadership over for an operator (Raft dissertation, section 3.10). A request names the term that it ends, so
 * it moves the leadership at most once. When this node steps down, the request is retried like any other, and the next
 * leader answers it.
 */
import { refused, type ClusterContext, type Refused } from '../../../core/kv/index.js';
import { nodeId, type NodeId, type Raft, type RaftEvent } from '../../../core/raft/index.js';
import type { TransferLeadershipRequest } from '../../../proto/generated/messages.js';
import type { ReplicaConfig } from '../../node/core/replica-config.js';

/** Raft aborts an attempt after an election timeout. If any voter may take over, the next attempt can choose another. */
const ATTEMPTS_MAX = 3;
/** Writes wait during an attempt. This pause before the next one lets them finish. */
const PAUSE_MS = 200;
/** How long a goal lasts without a request, and after its failure. */
const IDLE_MS = 5_000;
const FAILED_MS = 1_000;

/** All requests for one target share their attempts, because a proxy resends a request that takes long. */
interface Goal {
  readonly term: number;
  attempts: number;
  expiresAt: number;
}

interface TransferDependencies {
  readonly config: ReplicaConfig;
  readonly raft: Raft;
  readonly stepRaft: (event: RaftEvent) => void;
}

export class Transfers {
  readonly #dependencies: TransferDependencies;
  readonly #goals = new Map<NodeId | null, Goal>();
  #pauseEnd = -Infinity;

  constructor(dependencies: TransferDependencies) {
    this.#dependencies = dependencies;
  }

  /** Implements `ClusterContext.transfer`. This node must be the leader. */
  answer(
    request: TransferLeadershipRequest,
    now: number,
    onBegin: () => void,
  ): ReturnType<ClusterContext['transfer']> {
    const { config, raft } = this.#dependencies;
    const { nodeId: leader, name } = config;
    const {
      term,
      membership: { voters },
    } = raft;
    const to = request.to === 0 ? null : nodeId(request.to);
    if (to === null ? leader !== request.from : leader === to) return { leader, term };
    if (to !== null && !voters.includes(to))
      return refused(
        'bad-transferee',
        `node ${to} is not a voter; the voters are ${voters.join(', ')}`,
      );
    if (request.term !== term)
      return refused('other-leader', `${name} was elected in term ${term}; try again`);
    return this.handOver(to, now, onBegin);
  }

  /** Hands over to `to`, or to any voter. Call it again until it fails, or this node steps down. */
  handOver(to: NodeId | null, now: number, onBegin?: () => void): Refused | null {
    const { config, raft, stepRaft } = this.#dependencies;
    let goal = this.#goals.get(to);
    if (goal?.term !== raft.term || now >= goal.expiresAt) {
      goal = { term: raft.term, attempts: 0, expiresAt: now };
      this.#goals.set(to, goal);
    }
    if (raft.transferTarget === null) {
      if (goal.attempts === (to === null ? ATTEMPTS_MAX : 1)) {
        goal.expiresAt = Math.min(goal.expiresAt, now + FAILED_MS);
        const message =
          `${config.name} is still the leader: ${to === null ? 'another voter' : `node ${to}`} did not take over in time; ` +
          'check that it is reachable and up to date, and try again in a few seconds';
        return refused('not-handed-over', message);
      }
      if (goal.attempts > 0 && now < this.#pauseEnd) return null;
      goal.attempts += 1;
      onBegin?.();
      stepRaft({ type: 'transfer', to });
    }
    goal.expiresAt = now + IDLE_MS;
    this.#pauseEnd = now + PAUSE_MS;
    return null;
  }
}
