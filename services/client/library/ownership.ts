/**
 * What locks and elections share. Each candidate puts the key `NAME/LEASE` with a lease of its own, and the oldest key wins. These are
 * the keys of etcd's recipes (client/v3/concurrency), so the clients of both exclude each other.
 */
import { inspect } from 'node:util';
import { KEY_IN_USE } from '../../../core/api/errors.js';
import { checkArguments } from './checks.js';
import { RelevoError } from './error.js';
import type { Leases } from './leases.js';
import { OWNERSHIP_SIGNATURES } from './signatures.js';
import type { CallOptions, Compare, Data, KeptAlive, Keys, KeySelector, LeaseId } from './types.js';

export interface LockOptions {
  /** In seconds: if this program dies, the next candidate wins after this time. Default 10. */
  readonly ttl?: number;
  /** The longest wait, in milliseconds. Default: no limit. */
  readonly timeoutMs?: number;
  /** Ends the wait. It has no effect once the call has returned. */
  readonly signal?: AbortSignal;
}

/** A lock that this program holds, or an election that it has won. */
export interface Ownership extends AsyncDisposable {
  /** It exists as long as the ownership lasts. */
  readonly key: string;
  /** The fencing revision. Each later owner has a higher one, so another system can refuse the requests of an earlier owner. */
  readonly revision: number;
  /** Keys with this lease are deleted when the owner releases, or dies. */
  readonly lease: LeaseId;
  /** For a transaction that must happen only while the ownership lasts. It must be in the namespace of the lock. */
  readonly isOwner: Compare;
  /**
   * Aborted when the ownership ends or may have ended; the reason is a `RelevoError`. A process that is paused learns that too late, so
   * guard what must not go wrong with `isOwner` or `revision`.
   */
  readonly signal: AbortSignal;
  /** Lets the next candidate win. It may be called again. If it rejects, the ownership ends after its time to live. */
  release(options?: CallOptions): Promise<void>;
}

/** What a candidate needs of a client. */
export interface Candidacy {
  readonly keys: Pick<Keys, 'txn' | 'range' | 'watch'>;
  readonly leases: Leases;
  readonly name: string;
  readonly value: Data;
}

const TTL = 10;
/** For a candidate that gives up. If the cluster takes longer, its key ends with its lease. */
const WITHDRAW_MS = 1_000;

/** Resolves when all older candidates are gone. */
export async function win(candidacy: Candidacy, options: LockOptions): Promise<Candidate> {
  const candidate = await Candidate.enter(candidacy, options);
  await candidate.waitForTurn(true);
  return candidate;
}

/** Null: there is an older candidate. */
export async function tryToWin(
  candidacy: Candidacy,
  options: LockOptions,
): Promise<Candidate | null> {
  const candidate = await Candidate.enter(candidacy, options);
  return (await candidate.waitForTurn(false)) ? candidate : null;
}

/** The keys of all candidates. Throws a `TypeError` for a wrong name. */
export function candidatesOf(name: string): { readonly prefix: string } {
  const given: unknown = name;
  if (typeof given === 'string' && given !== '') return { prefix: `${given}/` };
  throw new TypeError('the name of a lock or an election has to be text, and not empty');
}

/** Resolves when one of these keys has changed after this revision, or may have, and when the signal is aborted. */
export async function untilChanged(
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
    if (!(error instanceof RelevoError) || error.code !== 'revision-compacted') throw error;
  }
}

export class Candidate implements Ownership {
  static {
    checkArguments<Ownership>(this.prototype, OWNERSHIP_SIGNATURES);
  }

  readonly key: string;
  readonly lease: LeaseId;
  readonly #candidacy: Candidacy;
  readonly #wait: Wait;
  readonly #kept: KeptAlive;
  readonly #lost = new AbortController();
  #revision = 0;

  private constructor(candidacy: Candidacy, wait: Wait, lease: LeaseId, leftMs: number) {
    this.key = candidatesOf(candidacy.name).prefix + lease.toString(16);
    this.lease = lease;
    this.#candidacy = candidacy;
    this.#wait = wait;
    this.#kept = candidacy.leases.keepAlive(lease, leftMs);
    void this.#kept.ended.then(
      (error) => error && this.#lose(`its lease is lost: ${error.message}`),
    );
  }

  /** @internal */
  static async enter(candidacy: Candidacy, options: LockOptions): Promise<Candidate> {
    const { keys, leases, name, value } = candidacy;
    candidatesOf(name);
    const wait = new Wait(name, options);
    const askedAt = performance.now();
    const { lease, ttl } = await leases
      .grant(options.ttl ?? TTL, wait.options())
      .catch(wait.explain);
    const leftMs = askedAt + 1_000 * ttl - performance.now();
    const candidate = new Candidate(candidacy, wait, lease, leftMs);
    await candidate.#orWithdraw(async () => {
      const { key } = candidate;
      const { succeeded, revision } = await keys.txn(
        {
          compares: [{ key, target: 'create', result: 'equal', number: 0 }],
          success: [{ kind: 'put', key, value, lease }],
        },
        wait.options(),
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
    return this.#lost.signal;
  }

  get isOwner(): Compare {
    return { key: this.key, target: 'create', result: 'equal', number: this.#revision };
  }

  toJSON(): object {
    const { key, revision, lease, signal } = this;
    return { key, revision, lease: String(lease), isHeld: !signal.aborted };
  }

  [inspect.custom](): object {
    return this.toJSON();
  }

  /** @internal */
  async waitForTurn(waits: boolean): Promise<boolean> {
    const isFirst = await this.#orWithdraw(() => this.#becomeOldest(waits));
    if (isFirst) this.#guardKey().catch((error: unknown) => this.#lose((error as Error).message));
    else await this.release(this.#wait.options());
    return isFirst;
  }

  async release(options: CallOptions = {}): Promise<void> {
    this.#lose('it was released');
    try {
      await this.#candidacy.leases.revoke(this.lease, options);
    } catch (error) {
      if (!(error instanceof RelevoError) || error.code !== 'lease-not-found') throw error;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** It reads only two keys, and watches one, because thousands of candidates may wait. */
  async #becomeOldest(waits: boolean): Promise<boolean> {
    const { keys, name } = this.#candidacy;
    const view = { sortBy: 'create', descending: true, limit: 2, keysOnly: true } as const;
    for (;;) {
      const options = this.#wait.options(this.signal);
      const { pairs, revision } = await keys.range(candidatesOf(name), {
        ...options,
        ...view,
        maxCreateRevision: this.#revision,
      });
      const [own, before] = pairs;
      if (own?.keyText !== this.key) this.#lose('its key was deleted');
      this.signal.throwIfAborted();
      if (before === undefined || !waits) return before === undefined;
      await untilChanged(keys, { key: before.key }, revision, options.signal);
    }
  }

  /** An operator may delete the key, and so pass the lock on. */
  async #guardKey(): Promise<void> {
    const { keys } = this.#candidacy;
    const { key, signal } = this;
    for (let revision = this.#revision; !signal.aborted;) {
      await untilChanged(keys, { key }, revision, signal);
      const read = await keys.range({ key }, { keysOnly: true, signal });
      if (read.pairs[0]?.createRevision !== this.#revision) this.#lose('its key was deleted');
      revision = read.revision;
    }
  }

  async #orWithdraw<Result>(step: () => Promise<Result>): Promise<Result> {
    try {
      return await step();
    } catch (error) {
      const cause: unknown = this.signal.aborted ? this.signal.reason : error;
      await this.release({ timeoutMs: WITHDRAW_MS }).catch(() => undefined);
      return this.#wait.explain(cause);
    }
  }

  #lose(why: string): void {
    this.#kept.stop();
    const message = `this client does not own ${this.#candidacy.name}: ${why}`;
    this.#lost.abort(new RelevoError('not-owner', 'refused', message));
  }
}

/** The limits of one wait, which consists of many calls. */
class Wait {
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

  options(also?: AbortSignal): CallOptions & { readonly signal: AbortSignal } {
    const signals = [this.#timeout, this.#signal, also].filter((signal) => signal !== undefined);
    const timeoutMs = this.#timeoutMs;
    return { signal: AbortSignal.any(signals), ...(timeoutMs !== undefined && { timeoutMs }) };
  }

  /** A candidate that has failed owns nothing, whatever became of its last call. */
  readonly explain = (error: unknown): never => {
    if (!(error instanceof RelevoError)) throw error;
    if (this.#timeout?.aborted === true) {
      const message = `${this.#name} was not won within ${this.#timeoutMs} ms`;
      throw new RelevoError('timeout', 'not-done', message);
    }
    throw error.outcome === 'unknown'
      ? new RelevoError(error.code, 'not-done', error.message)
      : error;
  };
}
