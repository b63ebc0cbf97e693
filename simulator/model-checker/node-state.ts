/** The state of one node between two steps: the complete state of the real core, and the disk. */
import type { Entry, RaftConfig, RaftStart, RaftState, Term } from '#core/raft/index.js';
import { logIndex, nodeId, Raft, term } from '#core/raft/index.js';
import { momentTime, timeless } from './clock.js';
import type { Disk } from './disk.js';

export interface NodeState {
  readonly id: number;
  readonly core: RaftState;
  readonly disk: Disk;
}

const VOTERS = [1, 2, 3].map(nodeId);

/** A command contains the id of the node that received it. So the entries of different leaders always differ. */
export const commandOf = (node: number) => ({ kind: 'command', text: String(node) }) as const;

/** Creates the initial entries of a disk. Their commands belong to no node. */
function firstEntries(terms: readonly number[]): Entry[] {
  return terms.map((of, at) => ({ index: logIndex(at + 1), term: term(of), body: commandOf(0) }));
}

/** How many ReadIndex requests a process may number before its next restart. In production, the ids are random. */
const QUESTIONS_OF_A_LIFE = 64;

/** Returns the id of the first ReadIndex request after a restart. `next`: the next id before it. */
export function questionsAfter(next: number): number {
  const lives = Math.ceil((next - 1) / QUESTIONS_OF_A_LIFE);
  return lives * QUESTIONS_OF_A_LIFE + 1;
}

/**
 * Starts a process from this disk. It knows that the entries up to `commit` are committed. Its ReadIndex requests are
 * numbered from `question` on.
 */
export function started(
  config: RaftConfig,
  disk: Disk,
  commit: number,
  question = questionsAfter(1),
): NodeState {
  const start: RaftStart = {
    vote: disk.vote,
    base: { index: logIndex(0), term: term(0) },
    entries: disk.entries,
    commitIndex: logIndex(commit),
    membership: { voters: VOTERS, learners: [] },
    snapshot: null,
    mayCampaign: true,
  };
  const raft = new Raft(config, start);
  raft.step({ type: 'tick' }, momentTime('at-once'));
  const core = timeless(raft.dump());
  const readIndexRequests = { ...core.readIndexRequests, nextId: question };
  return { id: config.id, core: { ...core, readIndexRequests }, disk };
}

export function blankDisk(terms: readonly number[], current: Term): Disk {
  return {
    vote: { term: current, votedFor: null },
    entries: firstEntries(terms),
    writingVote: null,
    writingLog: [],
  };
}
