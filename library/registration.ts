/** Implements `client.register`: it carries out what `session/presence.ts` decides, with one lease and one key. */
import { EventEmitter, once } from 'node:events';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { inspect } from 'node:util';
import type { ClientLocks } from './client-locks.js';
import { asNotDone, hasCode, RelevoError } from './error.js';
import { toFullKey } from './full-keys.js';
import { runCheck } from './health-check.js';
import type { Leases } from './leases.js';
import { permitCommand } from './permit-command.js';
import { Presence, type PresenceEvent } from './session/presence.js';
import type { CallOptions, Data, Keys, LeaseId, Value } from './types.js';
import { describeKey } from './utf8.js';

const DEFAULT_TTL_SECONDS = 10;
/** It outlasts a failover, and leaves most of a supervisor's grace to the program. */
const WITHDRAW_TIMEOUT_MS = 3_000;

type Client = Keys & { readonly lease: Leases; readonly locks: ClientLocks };

/** @internal */
export const missingRightText = (key: Uint8Array, command: string): string =>
  `this user may not read ${describeKey(Buffer.from(key))}, so the registration cannot notice a deletion; run this, and then restart the service: ${command}`;

/** The options of {@link Relevo.register}. */
export interface RegisterOptions extends CallOptions {
  /** If this program dies, the key ends after these whole seconds. Default 10. */
  readonly ttl?: number | undefined;
  /**
   * Says whether the service is healthy. It is called once a second. It fails if it returns false, throws, or takes
   * more than 3 s, which aborts its `signal`. The key goes after three failures in a row. Default: always healthy.
   */
  readonly check?: ((signal: AbortSignal) => boolean | Promise<boolean>) | undefined;
}

/**
 * A key that announces a service while it runs and is healthy. The key comes back after an outage, a restore or a
 * deletion. No event ends the program if nobody listens.
 *
 * The event `announced` comes when the key has been written. The event `absent` says why the key is gone, or may be
 * gone. It comes again only for another reason.
 *
 * The event `warning` comes once if the user may not read the key, so that a deletion would go unnoticed. Without a
 * listener, it is a warning of the process.
 *
 * {@link Relevo.register} creates a registration.
 */
export class Registration
  extends EventEmitter<{ announced: []; absent: [reason: Error]; warning: [warning: Error] }>
  implements AsyncDisposable
{
  readonly #keys: Client;
  readonly #key: Data;
  readonly #value: Value;
  readonly #options: RegisterOptions;
  readonly #presence: Presence;
  readonly #finished = new AbortController();
  /** Ends the current announcement. */
  #attempt = new AbortController();
  /** The only lease that the key can have from us. It is replaced only after its end, so revoking it is enough. */
  #lease: LeaseId | null = null;
  #timer: NodeJS.Timeout | undefined;
  #isAnnounced = false;
  #hasWarned = false;
  /** The message of the last `absent` since the last `announced`. */
  #reported: string | null = null;
  /** Gets the outcome of each check that fails and of each announcement. Only a failed announcement has an error. */
  #onOutcome: (error: Error | null) => void = () => undefined;

  /** @internal */
  static async open(
    keys: Client,
    key: Data,
    value: Value,
    options: RegisterOptions,
  ): Promise<Registration> {
    if (keys.locks.isClosed)
      throw new RelevoError('closed', 'not-done', 'this client is closed; connect again');
    const cancelled = new RelevoError('cancelled', 'not-done', 'the registration was cancelled');
    if (options.signal?.aborted === true) throw cancelled;

    const registration = new Registration(keys, key, value, options);
    const error = await new Promise<Error | null>((resolve) => {
      registration.#onOutcome = resolve;
      registration.#finished.signal.addEventListener('abort', () => resolve(cancelled));
    });
    if (error === null) return registration;
    await registration.stop();
    throw asNotDone(error, 'the service is not registered');
  }

  /**
   * Begins at once, and retries after any error.
   *
   * @internal
   */
  constructor(keys: Client, key: Data, value: Value, options: RegisterOptions) {
    super();
    this.#keys = keys;
    this.#key = Buffer.from(key);
    this.#value = typeof value === 'object' ? Buffer.from(value) : value;
    this.#options = options;
    this.#presence = new Presence(options.check !== undefined);
    keys.locks.candidates.add(this.#handleClose);
    options.signal?.addEventListener('abort', this.#handleClose, { signal: this.#finished.signal });
    this.#handle({ type: 'tick' });
  }

  /** Whether the key exists, as far as this program knows. */
  get isAnnounced(): boolean {
    return this.#isAnnounced;
  }

  /**
   * Removes the key for good. So do the option `signal`, and the client's `close`. It never rejects: during an outage,
   * it gives up after 3 s, and the key ends with its time to live.
   */
  async stop(): Promise<void> {
    this.#handle({ type: 'stop' });
    if (!this.#finished.signal.aborted) await once(this.#finished.signal, 'abort');
  }

  /** Calls {@link stop} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** @internal */
  [inspect.custom](): object {
    return { key: this.#key.toString(), isAnnounced: this.#isAnnounced };
  }

  readonly #handleClose = (): (() => Promise<void>) => {
    const stopped = this.stop();
    return () => stopped;
  };

  #handle(event: PresenceEvent): void {
    for (const action of this.#presence.handle(event, performance.now())) {
      if (action === 'check') void this.#check();
      else if (action === 'announce') void this.#announce();
      else if (action === 'withdraw') void this.#withdraw();
      else {
        this.#keys.locks.candidates.delete(this.#handleClose);
        this.#finished.abort();
      }
    }
    clearTimeout(this.#timer);
    const waitMs = Math.ceil(this.#presence.deadline - performance.now());
    if (waitMs < Infinity)
      this.#timer = setTimeout(() => this.#handle({ type: 'tick' }), Math.max(0, waitMs));
  }

  async #check(): Promise<void> {
    const problem = await runCheck(this.#options.check, this.#finished.signal);
    if (this.#finished.signal.aborted) return;
    this.#handle({ type: 'checked', isHealthy: problem === null });
    if (problem === null || this.#presence.isHealthy) return;
    this.#onOutcome(null);
    this.#reportAbsent(new Error(`the check fails: ${problem}`));
  }

  async #announce(): Promise<void> {
    const attempt = (this.#attempt = new AbortController());
    const { signal } = attempt;
    const reason = await this.#writeAndKeep(signal).catch((error: unknown) => error as Error);
    if (signal.aborted) return;
    attempt.abort();
    const isRefused = reason instanceof RelevoError && reason.outcome === 'refused';
    this.#handle({ type: 'lost', isRefused: isRefused && !this.#isAnnounced });
    this.#onOutcome(reason);
    this.#reportAbsent(reason);
  }

  /** Settles with the reason why the key may be gone. */
  async #writeAndKeep(signal: AbortSignal): Promise<Error> {
    const { ttl = DEFAULT_TTL_SECONDS, timeoutMs } = this.#options;
    const lease = await this.#renewOrGrant(ttl, { signal, timeoutMs });
    const { revision } = await this.#keys.put(this.#key, this.#value, { lease, signal, timeoutMs });
    signal.throwIfAborted();

    const kept = this.#keys.lease.keepAlive(lease);
    signal.addEventListener('abort', () => kept.stop());
    [this.#isAnnounced, this.#reported] = [true, null];
    this.#onOutcome(null);
    // The caller of `register` must be able to add its listeners first.
    setImmediate(() => this.emit('announced'));
    const leaseLost = kept.ended.then((error) => new Error(`its lease is lost: ${error?.reason}`));
    return Promise.race([leaseLost, this.#waitForDeletion(revision, signal, leaseLost)]);
  }

  async #renewOrGrant(ttl: number, options: CallOptions): Promise<LeaseId> {
    try {
      const known = this.#lease;
      if (known !== null)
        return await this.#keys.lease.keepAliveOnce(known, options).then(() => known);
    } catch (error) {
      if (!hasCode(error, 'lease-not-found')) throw error;
    }
    const { lease } = await this.#keys.lease.grant(ttl, options);
    options.signal?.throwIfAborted();
    return (this.#lease = lease);
  }

  /** A put does not count. If two programs announce one key, as in a rolling restart, the later one keeps it. */
  async #waitForDeletion(
    revision: number,
    signal: AbortSignal,
    otherwise: Promise<Error>,
  ): Promise<Error> {
    const options = { from: revision + 1, only: 'deletes', signal } as const;
    try {
      for await (const { changes } of this.#keys.watch({ key: this.#key }, options))
        if (changes.length > 0) return new Error('the key was deleted');
    } catch (error) {
      if (!hasCode(error, 'permission-denied')) throw error;
      this.#warnOfMissingRight();
    }
    return otherwise;
  }

  #warnOfMissingRight(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const key = toFullKey(this.#keys, this.#key);
    const text = missingRightText(key, permitCommand({ access: 'read-write', key }));
    setImmediate(() => {
      if (!this.emit('warning', new Error(text))) process.emitWarning(text, 'RelevoWarning');
    });
  }

  async #withdraw(): Promise<void> {
    const lease = this.#lease;
    this.#attempt.abort();
    [this.#lease, this.#isAnnounced] = [null, false];
    const options = { timeoutMs: WITHDRAW_TIMEOUT_MS };
    await Promise.allSettled([lease !== null && this.#keys.lease.revoke(lease, options)]);
    this.#handle({ type: 'withdrawn' });
  }

  #reportAbsent(reason: Error): void {
    this.#isAnnounced = false;
    if (reason.message === this.#reported) return;
    this.#reported = reason.message;
    setImmediate(() => this.emit('absent', reason));
  }
}
