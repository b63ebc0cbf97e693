/**
 * Decides whether the leader's snapshot may replace a replay that has not ended. The replay would only build a state
 * that the snapshot discards.
 *
 * But a snapshot must never replace committed writes that it lacks, which can happen if a node ran on an older copy of
 * its disk. `SnapshotInstall` normally compares the revisions, and only the replay tells this node its own revision.
 * There is one proof without it: the snapshot is from the same leader as this node's last committed entry. A leader
 * only appends, so its later snapshot has all entries up to that one. An older disk also forgets votes, so the term
 * does not identify a leader. The epoch does (`core/kv/epoch.ts`).
 *
 * A snapshot of a later leader waits for the end of the replay.
 */
import { binarySearch } from '#core/collections/binary-search.js';
import { CommandMalformed, decodeCommand, isCommand, type Store } from '#core/kv/index.js';
import {
  LeaderLacksEntries,
  logIndex,
  type Raft,
  type SnapshotMeta,
  type Term,
} from '#core/raft/index.js';

/** The replay resumes if no chunk has arrived for this time, in ms: the transfer has ended, or the link is slow. */
const PAUSE_MS = 1_000;

type Log = Pick<
  Raft,
  | 'role'
  | 'leader'
  | 'isInstallingSnapshot'
  | 'commitIndex'
  | 'snapshot'
  | 'entryTerm'
  | 'entriesBetween'
>;

export class ReplayShortcut {
  readonly #raft: Log;
  readonly #applier: { readonly store: Store };
  /** The last entry of the replay, and the epoch of the leader that wrote it. The epoch is null if it is unknown. */
  readonly #end: {
    readonly index: number;
    readonly term: Term | null;
    readonly epoch: number | null;
  };
  #pausedUntil = -Infinity;

  /** Call it at the start of the node, before any entry is applied. */
  constructor(raft: Log, applier: { readonly store: Store }) {
    this.#raft = raft;
    this.#applier = applier;
    const index = raft.commitIndex;
    this.#end = { index, term: raft.entryTerm(index), epoch: findLastEpoch(raft, applier.store) };
  }

  /** Returns whether the node may take a chunk of this snapshot now. If not, the leader sends the chunk again later. */
  admitChunk({ term }: SnapshotMeta, now: number): boolean {
    if (!this.#isReplaying) return true;
    if (term !== this.#end.term || this.#end.epoch === null) return false;
    this.#pausedUntil = now + PAUSE_MS;
    return true;
  }

  /** Whether the replay leaves the processor to the snapshot. Without a leader, this node may need its own state. */
  pausesReplay(now: number): boolean {
    if (!this.#isReplaying) return false;
    const { role, leader, isInstallingSnapshot } = this.#raft;
    const isReceiving = role === 'follower' && leader !== null && now < this.#pausedUntil;
    return isReceiving || isInstallingSnapshot;
  }

  /** Throws `LeaderLacksEntries` if a snapshot with these epochs may lack entries that are not replayed yet. */
  checkEpochs({ recent }: Store['epochs']): void {
    if (!this.#isReplaying || recent.at(-1)?.[0] === this.#end.epoch) return;
    throw new LeaderLacksEntries(`its snapshot is from another leader of term ${this.#end.term}`);
  }

  get #isReplaying(): boolean {
    return this.#applier.store.appliedIndex < this.#end.index;
  }
}

/** Returns the epoch of the leader that wrote the last committed entry, or null. `store` must be as at the start. */
function findLastEpoch(raft: Log, store: Store): number | null {
  const { commitIndex, snapshot } = raft;
  const term = raft.entryTerm(commitIndex);
  if (snapshot?.term === term) return store.epochs.recent.at(-1)?.[0] ?? null;

  // A leader's first entry is a no-op, and the second begins its epoch.
  const isOfTerm = (index: number): boolean => raft.entryTerm(logIndex(index)) === term;
  const noOp = binarySearch(store.appliedIndex + 1, commitIndex, isOfTerm);
  if (noOp >= commitIndex) return null;
  const body = raft.entriesBetween(logIndex(noOp), logIndex(noOp + 1))[0]?.body;
  if (body?.kind !== 'command' || !isCommand(body, 'begin-epoch')) return null;

  try {
    const command = decodeCommand(body.text);
    return command.kind === 'begin-epoch' ? command.id : null;
  } catch (error) {
    // The replay reports a malformed command when it gets there.
    if (error instanceof CommandMalformed) return null;
    throw error;
  }
}
