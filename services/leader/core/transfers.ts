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

interface TransferDependencies {
  readonly config: ReplicaConfig;
  readonly raft: Raft;
  readonly stepRaft: (event: RaftEvent) => void;
}

export class Transfers {
  readonly #dependencies: TransferDependencies;
  readonly #attemptsByRequest = new WeakMap<object, number>();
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
    return this.handOver(request, to, now, onBegin);
  }

  /** Hands over to `to`, or to any voter. Call it with the same `request` until it fails, or this node steps down. */
  handOver(request: object, to: NodeId | null, now: number, onBegin?: () => void): Refused | null {
    const { config, raft, stepRaft } = this.#dependencies;
    if (raft.transferTarget === null) {
      const attempts = this.#attemptsByRequest.get(request) ?? 0;
      if (attempts === (to === null ? ATTEMPTS_MAX : 1)) {
        const message =
          `${config.name} is still the leader: ${to === null ? 'another voter' : `node ${to}`} did not take over in time; ` +
          'check that it is reachable and up to date, and try again';
        return refused('not-handed-over', message);
      }
      if (attempts > 0 && now < this.#pauseEnd) return null;
      this.#attemptsByRequest.set(request, attempts + 1);
      onBegin?.();
      stepRaft({ type: 'transfer', to });
    }
    this.#pauseEnd = now + PAUSE_MS;
    return null;
  }
}
