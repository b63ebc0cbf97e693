/**
 * A candidate for a lock or an election. Each candidate puts the key `NAME/LEASE` with a lease of its own, and the
 * oldest key wins. These are the keys of etcd's recipes (client/v3/concurrency), so our clients and etcd's exclude each
 * other.
 */
import { inspect } from 'node:util';
import { KEY_IN_USE } from '#core/api/errors.js';
import { quoteText } from '#core/text/safe-text.js';
import { readQueue, selectCandidates } from './candidate-queue.js';
import type { ClientLocks } from './client-locks.js';
import type { Deadline } from './deadline.js';
import { hasCode, RelevoError } from './error.js';
import { fullKeys, toFullKey } from './full-keys.js';
import { describeHolder, isCandidate } from './holder.js';
import { leftMsAfter } from './lease-times.js';
import type { Leases } from './leases.js';
import type { CallOptions, Compare, Data, KeptAlive, Keys, KeySelector, LeaseId } from './types.js';

/** A lock that this program holds, or an election that it has won. */
export interface Ownership extends AsyncDisposable {
  /** The owner's key, which exists as long as the ownership lasts. */
  readonly key: string;
  /**
   * The fencing token. Each later owner has a higher token, so another system can reject an earlier owner's requests.
   */
  readonly revision: number;
  /** Keys with this lease are deleted when the owner releases, or dies. */
  readonly lease: LeaseId;
  /**
   * A compare that lets a transaction succeed only while the ownership lasts. This object works in any namespace; a
   * copy of it works only in the lock's namespace.
   */
  readonly isOwner: Compare;
  /**
   * This signal is aborted with a `RelevoError` when the client closes, or when the ownership ends or may have ended.
   * A paused process learns that too late, so guard critical writes with `isOwner` or `revision`.
   */
  readonly signal: AbortSignal;
  /**
   * Lets the next candidate win. It is idempotent, and does nothing after the client's `close`. If it rejects, the
   * ownership ends after its time to live.
   *
   * @throws Only the {@link RelevoError | errors of every call}.
   */
  release(options?: CallOptions): Promise<void>;
}

/** The client to use, the name of the lock or election, and the value of the candidate's key. */
export interface Candidacy {
  readonly keys: Pick<Keys, 'txn' | 'range' | 'watch'>;
  readonly leases: Leases;
  readonly locks: ClientLocks;
  readonly name: string;
  readonly value: Data;
}

const DEFAULT_TTL_SECONDS = 10;
/** The revision of a candidate that has not written its key yet. */
export const NOT_ENTERED = 0;

export function throwIfClosed({ locks, name }: Candidacy): void {
  if (!locks.isClosed) return;
  throw new RelevoError(
    'closed',
    'not-done',
    `the client was closed before it won ${quoteText(name)}`,
  );
}

export const isTransient = (error: unknown): boolean =>
  error instanceof RelevoError &&
  error.outcome !== 'refused' &&
  !['not-owner', 'malformed'].includes(error.code);

/**
 * Resolves when a selected key that `matters` changes after `revision`, that revision is compacted, or the watch is
 * ended.
 */
export async function waitForChange(
  keys: Pick<Keys, 'watch'>,
  selector: KeySelector,
  revision: number,
  signal: AbortSignal,
  matters: (key: Buffer) => boolean = () => true,
): Promise<void> {
  try {
    for await (const { changes } of keys.watch(selector, { from: revision + 1, signal })) {
      if (changes.some(({ key }) => matters(key))) return;
    }
  } catch (error) {
    if (!hasCode(error, 'revision-compacted')) throw error;
  }
}

/**
 * One attempt to win, with one lease and one key. It goes through these phases, and can end in any of them:
 *
 *   entering  It has a lease, and writes its key.
 *   waiting   The key has its `#revision`. Older candidates may stand before it.
 *   owning    It is the oldest (`#hasWon`), and watches its own key.
 *   stopping  The client closes (`#mustStop`). The owner's work must end, but the lease is still renewed.
 *   ended     It was released, or has lost its lease or its key (`#ownershipEnded`). Nothing renews the lease.
 *
 * The last two phases are abort signals, because they must cancel calls in flight.
 */
export class Candidate implements Ownership {
  readonly key: string;
  readonly lease: LeaseId;
  readonly #candidacy: Candidacy;
  readonly #deadline: Deadline;
  readonly #keepAlive: KeptAlive;
  readonly #ownershipEnded = new AbortController();
  /** It is aborted with `#ownershipEnded`, or earlier by `close`. */
  readonly #mustStop = new AbortController();
  #hasWon = false;
  /** The revision that created this candidate's key. */
  #revision = NOT_ENTERED;

  private constructor(candidacy: Candidacy, deadline: Deadline, lease: LeaseId, leftMs: number) {
    this.key = selectCandidates(candidacy.name).prefix + lease.toString(16);
    this.lease = lease;
    this.#candidacy = candidacy;
    this.#deadline = deadline;

    const { leases, locks } = candidacy;
    locks.candidates.add(this.#handleClose);
    this.#keepAlive = leases.keepAlive(lease, leftMs);
    void this.#keepAlive.ended.then((error) => {
      if (error !== null) this.#onLeaseLost(error);
    });
  }

  /** @internal */
  static async create(
    candidacy: Candidacy,
    wantedTtl: number | undefined,
    deadline: Deadline,
  ): Promise<Candidate> {
    const requestedAt = performance.now();
    const { lease, ttl } = await candidacy.leases.grant(
      wantedTtl ?? DEFAULT_TTL_SECONDS,
      deadline.cancellingOptions(),
    );
    throwIfClosed(candidacy);

    const leftMs = leftMsAfter(performance.now() - requestedAt, 1_000 * ttl);
    return new Candidate(candidacy, deadline, lease, leftMs);
  }

  get revision(): number {
    return this.#revision;
  }

  get signal(): AbortSignal {
    return this.#mustStop.signal;
  }

  get isOwner(): Compare {
    const { key, revision } = this;
    const compare: Compare = { key, target: 'createRevision', result: 'equal', value: revision };
    fullKeys.set(compare, toFullKey(this.#candidacy.keys, Buffer.from(key)));
    return compare;
  }

  toJSON(): object {
    const { key, revision, lease } = this;
    return { key, revision, lease: String(lease), isHeld: !this.#ownershipEnded.signal.aborted };
  }

  [inspect.custom](): object {
    const { key, revision, lease, signal } = this;
    return { key, revision, lease, signal };
  }

  /**
   * Resolves with whether this candidate has won. If not, it has withdrawn.
   *
   * @internal
   */
  async compete(shouldWait: boolean): Promise<boolean> {
    try {
      await this.#enter();
      this.#hasWon = await this.#becomeOldest(shouldWait);
    } catch (error) {
      if (!this.signal.aborted) throw error;
      // The abort has only cancelled a call. Its reason says why this candidate has ended.
      const { code, message } = this.signal.reason as RelevoError;
      throw new RelevoError(code, 'not-done', message);
    }

    if (!this.#hasWon) {
      await this.release(this.#deadline.cancellingOptions());
      return false;
    }

    this.#watchOwnKey().catch((error: unknown) => {
      if (!this.signal.aborted) this.#endOwnership((error as Error).message);
    });
    return true;
  }

  /**
   * Asks the cluster. The signal is not enough: if the program has blocked the event loop,
   * the signal is not aborted yet.
   *
   * @internal
   */
  isStillOwner(): Promise<boolean> {
    const { signal } = this.#ownershipEnded;
    return this.#candidacy.keys.txn({ compares: [this.isOwner] }, { signal }).then(
      ({ succeeded }) => succeeded,
      () => false,
    );
  }

  /** A waiter leaves the queue at once. An owner is only told to stop, and the returned function releases it. */
  readonly #handleClose = (): (() => Promise<unknown>) => {
    const { leases, name } = this.#candidacy;
    const revoke = () => {
      this.#endOwnership('the client was closed');
      return leases.revoke(this.lease).catch(() => undefined);
    };

    this.#mustStop.abort(
      new RelevoError('closed', 'not-done', `the client closes, and gives up ${quoteText(name)}`),
    );
    if (this.#hasWon) return revoke;
    const revoked = revoke();
    return () => revoked;
  };

  async release(options: CallOptions = {}): Promise<void> {
    if (this.#candidacy.locks.isClosed) return;
    this.#endOwnership('it was released');
    try {
      await this.#candidacy.leases.revoke(this.lease, options);
    } catch (error) {
      if (!hasCode(error, 'lease-not-found')) throw error;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  async #enter(): Promise<void> {
    const { keys, value } = this.#candidacy;
    const { key, lease } = this;
    const { succeeded, revision } = await keys.txn(
      {
        // A create revision of 0 means that the key does not exist.
        compares: [{ key, target: 'createRevision', result: 'equal', value: 0 }],
        success: [{ kind: 'put', key, value, lease }],
      },
      this.#deadline.cancellingOptions(),
    );
    if (!succeeded) throw new RelevoError('key-in-use', 'refused', KEY_IN_USE);
    this.#revision = revision;
  }

  /**
   * Returns whether this candidate is the oldest. With `shouldWait`, it first waits until all older candidates are
   * gone. It watches only its direct predecessor, so that a release does not wake thousands of candidates.
   */
  async #becomeOldest(shouldWait: boolean): Promise<boolean> {
    const { keys, name } = this.#candidacy;
    const newestTwo = { descending: true, limit: 2, maxCreateRevision: this.#revision };
    for (;;) {
      const options = this.#deadline.cancellingOptions(this.signal);
      const { pairs, revision } = await readQueue(keys, name, newestTwo, options);

      // The range goes backwards from this candidate's revision, so its own key comes first.
      const [own, predecessor] = pairs;
      if (own?.keyText !== this.key) this.#endOwnership('its key was deleted');
      this.signal.throwIfAborted();

      if (predecessor === undefined) return true;
      if (!isCandidate(predecessor))
        throw new RelevoError('key-in-use', 'refused', describeHolder(name, predecessor));
      if (!shouldWait) return false;
      await waitForChange(keys, { key: predecessor.key }, revision, options.signal);
    }
  }

  /** Ends the ownership when the owner's key disappears, because an operator may delete the key to pass the lock on. */
  async #watchOwnKey(): Promise<void> {
    const { keys } = this.#candidacy;
    const { key, signal } = this;
    for (let revision = this.#revision; !signal.aborted;) {
      await waitForChange(keys, { key }, revision, signal);
      const read = await keys.range({ key }, { keysOnly: true, signal });
      if (read.pairs[0]?.createRevision !== this.#revision)
        this.#endOwnership('its key was deleted');
      revision = read.revision;
    }
  }

  #onLeaseLost(error: RelevoError): void {
    // The error's advice concerns the keep-alive, not the lock.
    const cause = new RelevoError(error.code, error.outcome, error.reason);
    const reason = `its lease is lost: ${this.#candidacy.locks.calls.explainTimeout(cause).message}`;

    // `shouldRetry` accepts `lease-not-found`, but never `not-owner`.
    const hasExpired = isTransient(error) || error.code === 'lease-not-found';
    const mayEnterAgain = hasExpired && !this.#hasWon;
    this.#endOwnership(reason, mayEnterAgain ? 'lease-not-found' : 'not-owner');
  }

  #endOwnership(reason: string, code = 'not-owner'): void {
    const { locks, name } = this.#candidacy;
    locks.candidates.delete(this.#handleClose);
    this.#keepAlive.stop();

    const error = new RelevoError(
      code,
      'refused',
      `this client does not own ${quoteText(name)}: ${reason}`,
    );
    this.#ownershipEnded.abort(error);
    this.#mustStop.abort(error);
  }
}
