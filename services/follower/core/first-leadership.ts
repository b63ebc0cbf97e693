import type { NodeId, Raft } from '../../../core/raft/index.js';

/**
 * Whether a node that was started with `npm run leader` asks for the leadership now. It does so once, on its first
 * start. Without a leader, it campaigns when it can reach a majority. Otherwise it asks the leader to hand over when it
 * has applied all committed entries. If it leads already, it need not ask.
 */
export function isTimeToLead(
  raft: Raft,
  self: NodeId,
  appliedIndex: number,
  reached: Pick<ReadonlySet<NodeId>, 'has'>,
): boolean {
  const { role, leader, commitIndex } = raft;
  if (role === 'leader') return true;
  if (leader !== null) return commitIndex > 0 && appliedIndex >= commitIndex;
  const { voters } = raft.membership;
  const others = voters.filter((id) => id !== self && reached.has(id));
  return others.length + 1 > voters.length / 2;
}

const RETRIES_MAX = 3;
const RETRY_MS = 500;

/**
 * The first request can fail: the others refuse a campaign if they have a leader that this node has not heard yet, and a message is
 * lost if the connection to the leader is not open yet. So the node asks a known leader again, a few times, until it has led.
 */
export class LeadershipRetries {
  #left = RETRIES_MAX;
  #askedAt: number;

  /** `now`: the time of the first request, ms. */
  constructor(now: number) {
    this.#askedAt = now;
  }

  /** Call it after each event. Returns whether to ask now. */
  isDue({ role, leader }: Pick<Raft, 'role' | 'leader'>, now: number): boolean {
    if (role === 'leader') this.#left = 0;
    if (this.#left === 0 || leader === null || now < this.#askedAt + RETRY_MS) return false;
    this.#left -= 1;
    this.#askedAt = now;
    return true;
  }
}
