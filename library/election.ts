/**
 * Implements `client.election`, with which applications elect a leader among themselves. It has nothing to do with
 * Raft's elections: it is a lock (`ownership.ts`) whose owner publishes a value, such as its address.
 */
import { quoteText } from '#core/text/safe-text.js';
import { checkArguments } from './argument-checks.js';
import { RelevoError } from './error.js';
import type { Leases } from './leases.js';
import { waitForChange, type Ownership } from './candidate.js';
import { isInQueue, OLDEST, readQueue, selectCandidates } from './candidate-queue.js';
import type { ClientLocks } from './client-locks.js';
import { acquire, type LockOptions } from './ownership.js';
import { copyData } from './requests.js';
import { ELECTION_SIGNATURES } from './signatures.js';
import type { CallOptions, Data, Keys, Pair } from './types.js';

/** An election that this program has won, from {@link Election.campaign}. */
export interface Leadership extends Ownership {
  /**
   * Publishes another value.
   *
   * @throws `not-owner` if the leadership has ended. It can also fail like {@link Relevo.put | put}.
   */
  proclaim(value: Data, options?: CallOptions): Promise<void>;
}

/**
 * Elects a leader among your programs; see {@link Relevo.election}. Candidates win in the order in which they
 * campaigned. Clients of etcd can take part in the same election.
 */
export class Election {
  static {
    checkArguments(this.prototype, ELECTION_SIGNATURES);
  }

  /** The keys of the candidates begin with this name and a slash, and have no further slash. */
  readonly name: string;
  readonly #keys: Keys;
  readonly #leases: Leases;
  readonly #locks: ClientLocks;

  /** @internal */
  constructor(keys: Keys, leases: Leases, locks: ClientLocks, name: string) {
    // This throws for an invalid name.
    selectCandidates(name);
    this.name = name;
    this.#keys = keys;
    this.#leases = leases;
    this.#locks = locks;
  }

  /**
   * Resolves when this candidate leads, and so publishes `value`. By default, the wait has no limit. To resign, call
   * `release` on the result. If this program dies, the next candidate wins after `ttl` seconds (default 10).
   *
   * @throws The errors of {@link Relevo.lock | lock}.
   * @example
   * ```ts
   * const leadership = await relevo.election('scheduler').campaign('10.0.0.7:80');
   * leadership.signal.addEventListener('abort', () => console.log('no longer the leader'));
   * await leadership.release();
   * ```
   */
  async campaign(value: Data, options: LockOptions = {}): Promise<Leadership> {
    const { name } = this;
    const ownership = await acquire(
      { keys: this.#keys, leases: this.#leases, locks: this.#locks, name, value: copyData(value) },
      options,
    );
    const proclaim: Leadership['proclaim'] = async (newValue, callOptions) => {
      const put = {
        kind: 'put',
        key: ownership.key,
        value: newValue,
        lease: ownership.lease,
      } as const;
      const txn = { compares: [ownership.isOwner], success: [put] };
      if ((await this.#keys.txn(txn, callOptions)).succeeded) return;
      throw new RelevoError(
        'not-owner',
        'refused',
        `this client no longer leads ${quoteText(name)}`,
      );
    };
    return Object.assign(ownership, { proclaim });
  }

  /**
   * Reads the leader's pair, or null if there is no leader. The pair's `createRevision` is the leader's fencing token.
   *
   * @throws Only the {@link RelevoError | errors of every call}.
   */
  async leader(options: CallOptions = {}): Promise<Pair | null> {
    const { timeoutMs = this.#locks.calls.timeoutMs } = options;
    const { pairs } = await readQueue(this.#keys, this.name, OLDEST, { ...options, timeoutMs });
    return pairs[0] ?? null;
  }

  /**
   * Yields the current leader and then each new leader, or null while there is no leader. A leader or a value that is
   * soon replaced may be skipped. The iteration ends with `break`, with the signal, or when the client closes.
   *
   * @throws The loop throws `cluster-replaced` after a restore. It reads the leader after each change, and that read
   * can fail like any call.
   * @example
   * ```ts
   * for await (const leader of relevo.election('scheduler').observe()) {
   *   console.log(leader?.text ?? 'no leader');
   * }
   * ```
   */
  async *observe(options: Pick<CallOptions, 'signal'> = {}): AsyncGenerator<Pair | null, void> {
    const { signal = new AbortController().signal } = options;
    const candidates = selectCandidates(this.name);
    const isCandidate = (key: Buffer): boolean => isInQueue(this.name, key);
    // After `close`, a new observer must throw, like a new watch.
    const wasOpenAtStart = !this.#locks.isClosed;
    try {
      let lastFingerprint: string | null = null;
      while (true) {
        const { pairs, revision } = await readQueue(this.#keys, this.name, OLDEST, { signal });
        const [leader = null] = pairs;
        const fingerprint = leader === null ? 'nobody' : `${leader.lease} ${leader.modRevision}`;
        const selector = leader === null ? candidates : { key: leader.key };
        // After a yield the loop reads again before it watches: the caller may have paused for so long that `revision`
        // is no longer valid, for example across a restore of the cluster.
        if (fingerprint !== lastFingerprint) yield leader;
        else await waitForChange(this.#keys, selector, revision, signal, isCandidate);
        lastFingerprint = fingerprint;
      }
    } catch (error) {
      const isStopped = signal.aborted || (wasOpenAtStart && this.#locks.isClosed);
      if (!isStopped) throw error;
    }
  }
}
