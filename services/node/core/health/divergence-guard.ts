/** Acts on the comparison of states (`state-check.ts`): a node that differs from the majority neither serves nor leads. */
import type { NodeId, Raft } from '../../../../core/raft/index.js';
import type { NodeHealth } from './node-health.js';
import type { Ports } from '../ports.js';
import type { RaftDriver } from '../raft-driver.js';
import type { ReadHandler } from '../reads/read-handler.js';
import { differenceText, type StateCheck } from './state-check.js';

export interface DivergenceDependencies {
  readonly ports: Pick<Ports, 'network' | 'report'>;
  readonly raft: Pick<Raft, 'role' | 'membership' | 'transferTarget' | 'progress'>;
  readonly driver: Pick<RaftDriver, 'step'>;
  readonly stateCheck: StateCheck;
  readonly health: Pick<NodeHealth, 'setDivergence'>;
  readonly reads: Pick<ReadHandler, 'abandonAll'>;
}

export class DivergenceGuard {
  readonly #dependencies: DivergenceDependencies;

  constructor(dependencies: DivergenceDependencies) {
    this.#dependencies = dependencies;
  }

  /** Exchanges and compares the hashes of the state, and acts on the result. Call it at each check of the health. */
  check(now: number): void {
    const { stateCheck, raft, health, ports, reads } = this.#dependencies;
    stateCheck.inform(raft.membership, (to, hashes) =>
      ports.network.send(to, { type: 'state-hashes', hashes }),
    );
    const before = stateCheck.difference;
    stateCheck.compare(raft.membership);
    const { difference } = stateCheck;
    const isNew = difference?.isOutvoted !== before?.isOutvoted;
    if (difference === null) {
      health.setDivergence(null);
      if (isNew) ports.report({ type: 'state-agrees' });
      return;
    }
    const message = differenceText(difference);
    if (isNew) ports.report({ type: 'state-differs', message });
    health.setDivergence(difference.isOutvoted ? message : null);
    if (!difference.isOutvoted) return;
    if (isNew) reads.abandonAll(message);
    if (raft.role === 'leader' && raft.transferTarget === null)
      this.#handOver(difference.others, now);
  }

  /** A leader answers writes from its state, and sends it to other nodes. So one of the majority must lead. */
  #handOver(majority: readonly NodeId[], now: number): void {
    const { raft, driver } = this.#dependencies;
    const { voters } = raft.membership;
    const [newest] = raft
      .progress()
      .filter(({ node }) => majority.includes(node) && voters.includes(node))
      .sort((one, other) => other.lastHeard - one.lastHeard);
    driver.step({ type: 'transfer', to: newest?.node ?? null }, now);
  }
}
