/**
 * The algorithm behind the library's locks and elections. Each candidate puts the key `NAME/LEASE` with a lease of its
 * own, and the oldest key wins. These are the keys of etcd's recipes (client/v3/concurrency), so our clients and etcd's
 * exclude each other.
 */
import { inspect } from 'node:util';
import { KEY_IN_USE } from '#core/api/errors.js';
import { asNotDone, hasCode, RelevoError } from './error.js';
import { fullKeys, toFullKey } from './full-keys.js';
import type { Leases } from './leases.js';
import type { CallOptions, Compare, Data, KeptAlive, Keys, KeySelector, LeaseId } from './types.js';

export interface LockOptions {
  /** If this program dies, the next candidate wins after this many seconds. The default is 10. */
  readonly ttl?: number | undefined;
  /** The timeout for the wait, in milliseconds. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. It has no effect once the call has returned. */
  readonly signal?: AbortSignal | undefined;
}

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
   * This signal is aborted with a `RelevoError` when the ownership ends or may have ended. A paused process learns that
   * too late, so guard critical writes with `isOwner` or `revision`.
   */
  readonly signal: AbortSignal;
  /**
   * Lets the next candidate win. It is idempotent, and does nothing after the client's `close`. If it rejects, the
   * ownership ends after its time to live.
   */
  release(options?: CallOptions): Promise<void>;
}

/** The argument of the function `work` in `lock(name, work)`. The lock is released when `work` has ended. */
export type HeldLock = Omit<Ownership, 'release' | keyof AsyncDisposable>;

/** The client to use, the name of the lock or election, and the value of the candidate's key. */
export interface Candidacy {
  readonly keys: Pick<Keys, 'txn' | 'range' | 'watch'>;
  readonly leases: Leases;
  readonly name: string;
  readonly value: Data;
}

const DEFAULT_TTL_SECONDS = 10;
/** A candidate that gives up waits this long for its lease to be revoked. After that, the lease is left to expire. */
const WITHDRAW_TIMEOUT_MS = 1_000;

/** The candidates of each client that wait for a lock or hold one. A client and its namespaces share one `Leases`. */
const activeCandidates = new WeakMap<Leases, Set<Candidate>>();
const closedClients = new WeakSet<Leases>();

/**
 * Ends all candidacies of a client that closes. Returns a function that revokes their leases.
 * Call that function after the writes in flight have ended, so that they still happen under their locks. Until then,
 * the leases are renewed.
 */
export function endCandidacies(leases: Leases): () => Promise<unknown> {
  closedClients.add(leases);
  const candidates = [...(activeCandidates.get(leases) ?? [])];
  const revocations = candidates.map((candidate) => Candidate.handleClose(candidate));
  return () => Promise.allSettled(revocations.map((revoke) => revoke()));
}

/** Whether the client of these leases closes, or has closed. */
export const isClientClosed = (leases: Leases): boolean => closedClients.has(leases);

function throwIfClosed({ leases, name }: Candidacy): void {
  if (!closedClients.has(leases)) return;
  throw new RelevoError('closed', 'not-done', `the client was closed before it won ${name}`);
}

/** Enters as a candidate, and resolves when all older candidates are gone. */
export async function acquire(candidacy: Candidacy, options: LockOptions): Promise<Candidate> {
  const candidate = await Candidate.enter(candidacy, options);
  await candidate.waitForTurn(/* shouldWait */ true);
  return candidate;
}

/** Like `acquire`, but withdraws and resolves with null if there is an older candidate. */
export async function tryAcquire(
  candidacy: Candidacy,
  options: LockOptions,
): Promise<Candidate | null> {
  const candidate = await Candidate.enter(candidacy, options);
  return (await candidate.waitForTurn(/* shouldWait */ false)) ? candidate : null;
}

/** Runs `work` between `acquire` and the release. It resolves only if the lock was held all the time. */
export async function runAsOwner(
  candidacy: Candidacy,
  work: (lock: HeldLock) => unknown,
  options: LockOptions,
): Promise<unknown> {
  const lock = await acquire(candidacy, options);
  try {
    const result = await work(lock);
    // The signal is not enough: if `work` has blocked the event loop, the signal is not aborted yet.
    const check = await candidacy.keys
      .txn({ compares: [lock.isOwner] }, { signal: lock.signal })
      .catch(() => null);
    if (check?.succeeded === true) return result;
    const text = `the lock ${candidacy.name} may have been lost while its function ran; check what the function did`;
    throw new RelevoError('not-owner', 'unknown', text);
  } finally {
    // A failure must not hide the result of `work`. The lock then ends with its lease.
    const limit = lock.signal.aborted ? { timeoutMs: WITHDRAW_TIMEOUT_MS } : {};
    await lock.release(limit).catch(() => undefined);
  }
}

/** Selects the keys of all candidates. Throws a `TypeError` for an invalid name. */
export function selectCandidates(name: string): { readonly prefix: string } {
  const given: unknown = name;
  if (typeof given === 'string' && given !== '') return { prefix: `${given}/` };
  throw new TypeError('the name of a lock or an election has to be text, and not empty');
}

/** Resolves when a selected key changes after `revision`, that revision is compacted, or the watch is ended. */
export async function waitForChange(
  keys: Pick<Keys, 'watch'>,
  selector: KeySelector,
  revision: number,
  signal: AbortSignal,
): Promise<void> {
  try {
    for await (const { changes } of keys.watch(selector, { from: revision + 1, signal })) {
      if (changes.length > 0) return;
    }
  } catch (error) {
    if (!hasCode(error, 'revision-compacted')) throw error;
  }
}

class Candidate implements Ownership {
  readonly key: string;
  readonly lease: LeaseId;
  readonly #candidacy: Candidacy;
  readonly #limits: WaitLimits;
  readonly #keepAlive: KeptAlive;
  readonly #ownershipEnded = new AbortController();
  /** The revision that created this candidate's key; 0 until `enter` has written the key. */
  #revision = 0;

  private constructor(candidacy: Candidacy, limits: WaitLimits, lease: LeaseId, leftMs: number) {
    this.key = selectCandidates(candidacy.name).prefix + lease.toString(16);
    this.lease = lease;
    this.#candidacy = candidacy;
    this.#limits = limits;
    const { leases } = candidacy;
    const candidates = activeCandidates.get(leases) ?? new Set<Candidate>();
    activeCandidates.set(leases, candidates.add(this));
    this.#keepAlive = leases.keepAlive(lease, leftMs);
    void this.#keepAlive.ended.then(
      // The advice at the end of the message concerns the keep-alive, not the lock.
      (error) =>
        error && this.#endOwnership(`its lease is lost: ${error.message.replace(/;.*/, '')}`),
    );
  }

  /** @internal */
  static async enter(candidacy: Candidacy, options: LockOptions): Promise<Candidate> {
    const { keys, leases, name, value } = candidacy;
    // This throws for an invalid name, before a lease is granted.
    selectCandidates(name);
    const limits = new WaitLimits(name, options);
    const requestedAt = performance.now();
    const { lease, ttl } = await leases
      .grant(options.ttl ?? DEFAULT_TTL_SECONDS, limits.options())
      .catch(limits.rethrow);
    throwIfClosed(candidacy);
    const leftMs = requestedAt + 1_000 * ttl - performance.now();
    const candidate = new Candidate(candidacy, limits, lease, leftMs);
    await candidate.#withdrawOnError(async () => {
      const { key } = candidate;
      const { succeeded, revision } = await keys.txn(
        {
          // A create revision of 0 means that the key does not exist.
          compares: [{ key, target: 'createRevision', result: 'equal', value: 0 }],
          success: [{ kind: 'put', key, value, lease }],
        },
        limits.options(),
      );
      if (!succeeded) throw new RelevoError('key-in-use', 'refused', KEY_IN_USE);
      candidate.#revision = revision;
    });
    return candidate;
  }

  get revision(): number {
    return this.#revision;
  }

  get signal(): AbortSignal {
    return this.#ownershipEnded.signal;
  }

  get isOwner(): Compare {
    const { key, revision } = this;
    const compare: Compare = { key, target: 'createRevision', result: 'equal', value: revision };
    fullKeys.set(compare, toFullKey(this.#candidacy.keys, Buffer.from(key)));
    return compare;
  }

  toJSON(): object {
    const { key, revision, lease, signal } = this;
    return { key, revision, lease: String(lease), isHeld: !signal.aborted };
  }

  [inspect.custom](): object {
    return this.toJSON();
  }

  /** @internal */
  async waitForTurn(shouldWait: boolean): Promise<boolean> {
    const isOldest = await this.#withdrawOnError(() => this.#becomeOldest(shouldWait));
    if (isOldest)
      this.#watchOwnKey().catch((error: unknown) => this.#endOwnership((error as Error).message));
    else await this.release(this.#limits.options());
    return isOldest;
  }

  /** @internal */
  static handleClose(candidate: Candidate): () => Promise<unknown> {
    candidate.#endOwnership('the client was closed');
    return () => {
      candidate.#keepAlive.stop();
      return candidate.#candidacy.leases.revoke(candidate.lease);
    };
  }

  async release(options: CallOptions = {}): Promise<void> {
    this.#endOwnership('it was released');
    if (closedClients.has(this.#candidacy.leases)) return;
    try {
      await this.#candidacy.leases.revoke(this.lease, options);
    } catch (error) {
      if (!hasCode(error, 'lease-not-found')) throw error;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /**
   * Returns whether this candidate is the oldest. With `shouldWait`, it first waits until all older candidates are
   * gone. It watches only its direct predecessor, so that a release does not wake thousands of candidates.
   */
  async #becomeOldest(shouldWait: boolean): Promise<boolean> {
    const { keys, name } = this.#candidacy;
    const newestTwo = {
      sortBy: 'createRevision',
      descending: true,
      limit: 2,
      keysOnly: true,
    } as const;
    for (;;) {
      const options = this.#limits.options(this.signal);
      const { pairs, revision } = await keys.range(selectCandidates(name), {
        ...options,
        ...newestTwo,
        maxCreateRevision: this.#revision,
      });
      // The range goes backwards from this candidate's revision, so its own key comes first.
      const [own, predecessor] = pairs;
      if (own?.keyText !== this.key) this.#endOwnership('its key was deleted');
      this.signal.throwIfAborted();
      if (predecessor === undefined) return true;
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

  async #withdrawOnError<Result>(step: () => Promise<Result>): Promise<Result> {
    try {
      return await step();
    } catch (error) {
      throwIfClosed(this.#candidacy);
      // A candidate that has lost its place owns nothing, and may enter again.
      const cause = this.signal.aborted
        ? new RelevoError('not-owner', 'not-done', (this.signal.reason as Error).message)
        : error;
      await this.release({ timeoutMs: WITHDRAW_TIMEOUT_MS }).catch(() => undefined);
      return this.#limits.rethrow(cause);
    }
  }

  #endOwnership(reason: string): void {
    activeCandidates.get(this.#candidacy.leases)?.delete(this);
    if (!closedClients.has(this.#candidacy.leases)) this.#keepAlive.stop();
    const message = `this client does not own ${this.#candidacy.name}: ${reason}`;
    this.#ownershipEnded.abort(new RelevoError('not-owner', 'refused', message));
  }
}

/** Applies the user's timeout and signal to a whole wait, which consists of many calls. */
class WaitLimits {
  readonly #name: string;
  readonly #timeoutMs: number | undefined;
  readonly #timeout: AbortSignal | undefined;
  readonly #signal: AbortSignal | undefined;

  constructor(name: string, options: LockOptions) {
    const { timeoutMs, signal } = options;
    this.#name = name;
    this.#timeoutMs = timeoutMs;
    this.#timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(Math.ceil(timeoutMs));
    this.#signal = signal;
  }

  options(extraSignal?: AbortSignal): CallOptions & { readonly signal: AbortSignal } {
    const signals = [this.#timeout, this.#signal, extraSignal].filter(
      (signal) => signal !== undefined,
    );
    return { signal: AbortSignal.any(signals), timeoutMs: this.#timeoutMs };
  }

  /** Rethrows an error, but never with the outcome `unknown`: a candidate that has failed owns nothing. */
  readonly rethrow = (error: unknown): never => {
    if (!(error instanceof RelevoError)) throw error;
    if (this.#timeout?.aborted === true) {
      const message = `${this.#name} was not won within ${this.#timeoutMs} ms`;
      throw new RelevoError('timeout', 'not-done', message);
    }
    throw asNotDone(error, `${this.#name} was not won`);
  };
}
