/** Wins a lock or an election with as many candidates as it takes (`candidate.ts`), and runs work under a lock. */
import { quoteText } from '#core/text/safe-text.js';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import {
  Candidate,
  isTransient,
  NOT_ENTERED,
  throwIfClosed,
  type Candidacy,
  type Ownership,
} from './candidate.js';
import { OLDEST, readQueue, selectCandidates } from './candidate-queue.js';
import type { ClientLocks } from './client-locks.js';
import { Deadline } from './deadline.js';
import { hasCode, RelevoError } from './error.js';
import { describeHolder } from './holder.js';

/** The options of `lock`, `tryLock` and `campaign`. */
export interface LockOptions {
  /** If this program dies, the next candidate wins after this many whole seconds. The default is 10. */
  readonly ttl?: number | undefined;
  /** The timeout for the wait, in milliseconds. Default: no limit, once the client has connected. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. It has no effect once the call has returned. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The argument of the function `work` in `lock(name, work)`. The lock is released when `work` has ended.
 *
 * @interface
 */
export type HeldLock = Omit<Ownership, 'release' | keyof AsyncDisposable>;

/** A candidate that gives up waits this long for its lease to be revoked. After that, the lease is left to expire. */
const WITHDRAW_TIMEOUT_MS = 1_000;
/** The pause before a waiter enters again. */
const RETRY_MS = 200;

/** Enters as a candidate, and resolves when all older candidates are gone. */
export async function acquire(candidacy: Candidacy, options: LockOptions): Promise<Candidate> {
  return (await competeWithRetries(candidacy, options, /* shouldWait */ true)).candidate;
}

/** Like `acquire`, but withdraws and resolves with null if there is an older candidate. */
export async function tryAcquire(
  candidacy: Candidacy,
  options: LockOptions,
): Promise<Candidate | null> {
  const { candidate, hasWon } = await competeWithRetries(
    candidacy,
    options,
    /* shouldWait */ false,
  );
  return hasWon ? candidate : null;
}

/**
 * A waiter owns nothing yet, so it can safely enter again after an outage:
 * 1. A candidate waits behind the owner, and cannot reach the cluster for longer than its time to live.
 * 2. Its keep-alive gives up, so `Candidate.compete` rejects with `lease-not-found`.
 * 3. When the cluster answers again, this loop revokes the old lease. A new candidate enters at the end of the queue.
 */
async function competeWithRetries(candidacy: Candidacy, options: LockOptions, shouldWait: boolean) {
  const { locks, name } = candidacy;
  // This throws for an invalid name, before a lease is granted.
  selectCandidates(name);
  throwIfClosed(candidacy);

  const wait = new AbortController();
  const deadline = new Deadline(
    locks.calls,
    options.timeoutMs,
    options.signal,
    wait.signal,
    () => `${quoteText(name)} was not won`,
  );
  locks.waits.add(wait);

  let candidate: Candidate | undefined;
  let readOnlyError: RelevoError | undefined;
  try {
    for (;;) {
      try {
        // The key of the previous attempt would stand before the new one, until its lease expires.
        await candidate?.release(deadline.cancellingOptions());
        candidate = await Candidate.create(candidacy, options.ttl, deadline);
        readOnlyError = undefined;
        return { candidate, hasWon: await candidate.compete(shouldWait) };
      } catch (error) {
        if (hasCode(error, 'read-only')) readOnlyError = error;
        const { signal } = deadline.cancellingOptions();
        if (!shouldRetry(error, locks, shouldWait) || signal.aborted) throw error;
        await sleepUnlessAborted(RETRY_MS, signal);
      }
    }
  } catch (error) {
    throwIfClosed(candidacy);
    const [explained] = await Promise.all([
      withHolder(deadline.explain(error), candidacy, candidate?.revision ?? NOT_ENTERED),
      candidate?.release({ timeoutMs: WITHDRAW_TIMEOUT_MS }).catch(() => undefined),
    ]);
    throw readOnlyError === undefined ? explained : withReason(explained, readOnlyError.reason);
  } finally {
    locks.waits.delete(wait);
  }
}

function shouldRetry(error: unknown, locks: ClientLocks, shouldWait: boolean): boolean {
  if (hasCode(error, 'lease-not-found')) return true;

  // A client that has never connected may have a wrong address. An endless wait would hide that.
  const outlivesOutage = shouldWait && locks.calls.hasEverConnected;
  return outlivesOutage && isTransient(error);
}

/**
 * Adds the holder to the timeout of a candidate that has entered at `revision`. This needs a read,
 * because a waiter knows only its predecessor. The error stays as it is if the read fails, or finds no older key.
 */
async function withHolder(
  error: unknown,
  { keys, locks, name }: Candidacy,
  revision: number,
): Promise<unknown> {
  if (!hasCode(error, 'timeout') || revision === NOT_ENTERED || locks.calls.peer === null)
    return error;

  const view = { ...OLDEST, maxCreateRevision: revision - 1 };
  const read = await readQueue(keys, name, view, { timeoutMs: WITHDRAW_TIMEOUT_MS }).catch(
    () => null,
  );
  const holder = read?.pairs[0];
  return holder === undefined ? error : withReason(error, describeHolder(name, holder));
}

/** Says why a wait has timed out. Any other error stays as it is. */
function withReason(error: unknown, reason: string): unknown {
  if (!hasCode(error, 'timeout')) return error;
  return new RelevoError('timeout', 'not-done', `${error.message}: ${reason}`);
}

/** Runs `work`, and releases the lock. It resolves only if the lock was held all the time. */
export async function runAsOwner(
  candidacy: Candidacy,
  lock: Candidate,
  work: (lock: HeldLock) => unknown,
): Promise<unknown> {
  throwIfClosed(candidacy);
  const { runningWork } = candidacy.locks;

  // `work` begins only when it is listed, because it may call `close` at once.
  const running = Promise.resolve().then(async () => {
    const result = await work(lock);
    if (await lock.isStillOwner()) return result;
    const text = `the lock ${quoteText(candidacy.name)} may have been lost while its function ran; check what the function did`;
    throw new RelevoError('not-owner', 'unknown', text);
  });

  runningWork.add(running);
  try {
    return await running;
  } finally {
    runningWork.delete(running);
    // A failure must not hide the result of `work`. The lock then ends with its lease.
    const limit = lock.signal.aborted ? { timeoutMs: WITHDRAW_TIMEOUT_MS } : {};
    await lock.release(limit).catch(() => undefined);
  }
}
