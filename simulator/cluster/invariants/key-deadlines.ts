/**
 * A key's deadline is the wall clock of the leader that wrote it, plus its time to live. The key does not end before
 * that time by the clock of the leader that ends it, and it ends soon after. No write builds on a due key, or hides
 * its expiry from watchers. No call sees a key that was due on the leader's clock for as long as the call took.
 * The check reads the clocks of the hosts, and does not trust the times in the entries. For an outvoted leader, it
 * takes the time that this leader uses; `OneWrongClock` compares that with the true time.
 */
import { deadlineOf, isDeadline } from '#core/api/reserved.js';
import {
  decodeCommand,
  inRange,
  NO_LEASE,
  startOf,
  type HistoryChange,
  type KeyRange,
} from '#core/kv/index.js';
import type { Entry } from '#core/raft/index.js';
import type { ReferenceStore } from '../oracle/index.js';
import type { Replica } from '../state-machines.js';
import { PropertyBroken } from './broken.js';

/**
 * A leader that is frozen, or that cannot commit, deletes nothing. So "soon" is counted in rounds: a round takes at
 * least `ROUND_MS`, and ends when the leader has applied what it had appended before the round.
 */
const ROUND_MS = 100;
const ROUNDS_MAX = 8;

/** The keys of `TokenClient`. */
export const TOKENS = { key: 'leased-token/', end: 'leased-token0' };

export interface ClockWatch {
  /** Returns the earliest time that the clock of any leader has shown since the watch began. */
  end(): number;
}

interface Leader {
  lastIndex: number;
  /** The wall clock at this leader's last event, and at the earlier ones while a long command holds its queue. */
  lastClocksMs: readonly number[];
  /**
   * The wall clocks at which this leader may have made each entry that is not committed yet. A write that leaves the
   * throttle gets its time in one event, and is appended in the next one.
   */
  readonly madeAt: Map<number, readonly number[]>;
  round: { readonly endsAt: number; readonly index: number; earliestClockMs: number };
  /** For each due key, the number of whole rounds in which it was due. */
  roundsDue: ReadonlyMap<string, number>;
}

export class KeyDeadlines {
  readonly #leadersByTerm = new Map<number, Leader>();
  readonly #deadlines = new Map<string, number>();
  /** The deadline of each token from each of its changes on, oldest first. */
  readonly #tokens = new Map<string, { revision: number; deadlineMs: number }[]>();
  readonly #clockWatches = new Set<{ earliestMs: number }>();
  /** The nodes that led after their last event. */
  readonly #leading = new WeakSet<object>();
  #revision = 1;

  constructor(private readonly reference: ReferenceStore) {}

  /** Whether a key has a deadline up to this time. */
  hasDueBy(wallClockMs: number): boolean {
    return [...this.#deadlines.values()].some((deadlineMs) => deadlineMs <= wallClockMs);
  }

  watchClocks(): ClockWatch {
    const watch = { earliestMs: Infinity };
    this.#clockWatches.add(watch);
    return {
      end: () => {
        this.#clockWatches.delete(watch);
        return watch.earliestMs;
      },
    };
  }

  /** A call has seen these tokens as they were at `revision`. `clockMs` is the result of its `ClockWatch`. */
  checkSeen(call: string, range: KeyRange, revision: number, clockMs: number): void {
    for (const [key, changes] of this.#tokens) {
      const seen = changes.findLast((change) => change.revision <= revision);
      const lateMs = clockMs - (seen?.deadlineMs ?? Infinity);
      if (lateMs >= 0 && inRange(key, range))
        broken(`${call} has seen ${key}, and began ${lateMs} ms after its deadline`);
    }
  }

  /** Call it after each event of a node, and before `committed`. */
  stepped({ raft, store, failure, clock, monitor }: Replica, clockMs: number, now: number): void {
    const hasLed = this.#leading.delete(raft);
    // A leader in doubt has no time, and lets no call see a key with a deadline.
    if ((hasLed || raft.role === 'leader') && !clock.isInDoubt)
      for (const watch of this.#clockWatches)
        watch.earliestMs = Math.min(watch.earliestMs, clockMs);
    if (raft.role !== 'leader') return;
    this.#leading.add(raft);
    const { term, lastIndex } = raft;
    const round = { endsAt: now + ROUND_MS, index: lastIndex, earliestClockMs: clockMs };
    let leader = this.#leadersByTerm.get(term);
    if (leader === undefined) {
      leader = {
        lastIndex,
        lastClocksMs: [],
        madeAt: new Map(),
        round,
        roundsDue: new Map(),
      };
      this.#leadersByTerm.set(term, leader);
    }
    const clocksMs = [clockMs, ...leader.lastClocksMs];
    while (leader.lastIndex < lastIndex) leader.madeAt.set(++leader.lastIndex, clocksMs);
    leader.lastClocksMs = monitor.isHoldingBatch ? clocksMs : [clockMs];
    const isPaused = store.isReadOnly || clock.isInDoubt;
    const mayPropose = failure === null && raft.transferTarget === null && !isPaused;
    leader.round.earliestClockMs = mayPropose ? Math.min(leader.round.earliestClockMs, clockMs) : 0;
    if (now < leader.round.endsAt || store.appliedIndex < leader.round.index) return;
    // A deposed leader does not know the newest keys.
    if (store.revision >= this.#revision) this.#countRound(leader);
    leader.round = round;
  }

  #countRound(leader: Leader): void {
    const roundsDue = new Map<string, number>();
    for (const [key, deadlineMs] of this.#deadlines) {
      const lateMs = leader.round.earliestClockMs - deadlineMs;
      if (lateMs < 0) continue;
      const version = `${key} ${deadlineMs}`;
      const rounds = (leader.roundsDue.get(version) ?? 0) + 1;
      if (rounds > ROUNDS_MAX) broken(`${key} still exists ${lateMs} ms after its deadline`);
      roundsDue.set(version, rounds);
    }
    leader.roundsDue = roundsDue;
  }

  /** Call it after the reference store has applied the entry. */
  committed({ term, index, body }: Entry): void {
    const leader = this.#leadersByTerm.get(term);
    const clocksMs = leader?.madeAt.get(index);
    leader?.madeAt.delete(index);
    const { revision } = this.reference;
    if (revision === this.#revision || body.kind !== 'command') return;
    this.#revision = revision;
    for (const change of this.reference.changes(startOf(revision), revision)) {
      const { key, lease } = change.pair;
      if (clocksMs !== undefined && /^"(modify|expire-keys?)"/.test(body.text)) {
        const [problem, ...others] = clocksMs.map((ms) => findProblem(change, body.text, ms));
        if (problem && !others.includes(null)) broken(problem);
      }
      if (hidesExpiry(change, body.text)) broken(`${key} has expired without a deletion`);

      const deadlineMs = deadlineOf(lease);
      if (isDeadline(lease)) this.#deadlines.set(key, deadlineMs);
      else this.#deadlines.delete(key);

      if (!inRange(key, TOKENS)) continue;
      if (!this.#tokens.has(key)) this.#tokens.set(key, []);
      this.#tokens.get(key)?.push({ revision, deadlineMs });
    }
  }
}

/** Whether a write has overwritten a key that was due at the time of its entry. */
function hidesExpiry({ pair, previous }: HistoryChange, text: string): boolean {
  const deadlineMs = deadlineOf(previous?.lease ?? NO_LEASE);
  if (pair.version === 0 || deadlineMs === Infinity) return false;
  const command = decodeCommand(text);
  return command.kind === 'write' && deadlineMs <= (command.timeMs ?? 0);
}

function findProblem(
  { pair, previous }: HistoryChange,
  text: string,
  clockMs: number,
): string | null {
  const command = decodeCommand(text);
  const oldDeadlineMs = deadlineOf(previous?.lease ?? NO_LEASE);
  const wasDue = oldDeadlineMs <= clockMs;
  const isDeletion = pair.version === 0;
  if (isDeletion)
    return wasDue
      ? null
      : `${pair.key} has ended ${oldDeadlineMs - clockMs} ms before its deadline`;

  if (command.kind !== 'write' || command.operation.kind !== 'modify') return null;
  const { value, add, ttlMs, compares } = command.operation;
  const keepsValue = add === undefined ? value === null : pair.value !== String(add);
  const hasMatchedValue = compares.some(
    ({ key, target }) => key === pair.key && target === 'value',
  );
  if (wasDue && (keepsValue || hasMatchedValue))
    return `${pair.key} was renewed although it was due`;

  const liveDeadlineMs = wasDue ? Infinity : oldDeadlineMs;
  const keepsTime = ttlMs === 0 || (add !== undefined && liveDeadlineMs < Infinity);
  const expectedMs = keepsTime ? liveDeadlineMs : clockMs + ttlMs;
  if (deadlineOf(pair.lease) !== expectedMs)
    return `${pair.key} has the deadline ${deadlineOf(pair.lease)}, and not ${expectedMs}`;
  return null;
}

function broken(text: string): never {
  throw new PropertyBroken('deadline', text);
}
