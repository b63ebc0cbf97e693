/** Implements `client.settings`: one typed object, which only valid settings replace. */
import { EventEmitter } from 'node:events';
import { inspect } from 'node:util';
import { RelevoError } from '../error.js';
import type { Subscription } from '../subscription.js';
import type { CallOptions, Keys } from '../types.js';
import type { SettingsError } from './error.js';
import { followSettings, type SettingsListener } from './follow.js';
import {
  haveSameValues,
  mergeLayers,
  readSnapshot,
  toLayers,
  toSources,
  type Layer,
  type Snapshot,
  type Source,
} from './layers.js';
import { applySchema, type SettingsSchema } from './schema.js';

/** The options of {@link Relevo.settings}. */
export interface SettingsOptions extends CallOptions {
  /** Those of the prefixes that may have no keys. Default: none. */
  readonly optional?: readonly string[] | undefined;
  /** Whether errors have the schema's own messages, which may quote a secret. Default: false. */
  readonly showValues?: boolean | undefined;
}

interface Check<Value> {
  readonly schema: SettingsSchema<Value>;
  readonly showValues: boolean;
}

interface Accepted<Value> {
  readonly input: Layer;
  readonly value: Value;
  readonly revision: number;
}

/**
 * The settings of a program, which follow the store. `value` never shows half of a transaction, and never a wrong
 * value. No event ends the program if nobody listens.
 *
 * The event `change` comes with each new `value`. The event `invalid` comes when the stored settings are wrong, or a
 * prefix has lost all its keys. `value` then stays as it is, until all are right again. The event `valid` says so, also
 * if `value` needs no change.
 *
 * The event `stale` comes after 10 s without an answer from a working cluster, or when the cluster refuses the reads,
 * for example after the user has lost a right. The event `fresh` follows when all keys have been read again.
 *
 * {@link Relevo.settings} creates this object.
 */
export class Settings<Value> extends EventEmitter<{
  change: [value: Value, previous: Value];
  invalid: [error: SettingsError];
  valid: [];
  stale: [reason: Error];
  fresh: [];
}> {
  #accepted: Accepted<Value>;
  #isValid = true;
  readonly #check: Check<Value>;
  readonly #subscription: Subscription;

  /** @internal */
  static async open<Value>(
    keys: Keys,
    prefixes: readonly string[],
    schema: SettingsSchema<Value>,
    clientClosing: AbortSignal,
    { optional, showValues = false, ...options }: SettingsOptions,
  ): Promise<Settings<Value>> {
    const sources = toSources(prefixes, optional);
    const check = { schema, showValues };
    const first = await accept(await readSnapshot(keys, sources, options), check, null);
    const signals = options.signal ? [clientClosing, options.signal] : [clientClosing];
    return new Settings(keys, sources, check, first, signals);
  }

  private constructor(
    keys: Keys,
    sources: readonly Source[],
    check: Check<Value>,
    first: Accepted<Value>,
    signals: readonly AbortSignal[],
  ) {
    super();
    this.#accepted = first;
    this.#check = check;
    const listener: SettingsListener = {
      onSnapshot: (snapshot) => this.#onSnapshot(snapshot),
      onStale: () =>
        this.emit('stale', new RelevoError('timeout', 'not-done', 'the cluster does not answer')),
      onFresh: () => this.emit('fresh'),
      onRefused: (error) => this.emit('stale', error),
    };
    this.#subscription = followSettings(keys, sources, listener, signals);
  }

  /** The last valid settings. A change replaces the whole object, so read this property where you use it. */
  get value(): Value {
    return this.#accepted.value;
  }

  /** A revision at which the store had these settings. */
  get revision(): number {
    return this.#accepted.revision;
  }

  /** Whether changes may be missing: from the event `stale` until `fresh`, and after the end. */
  get isStale(): boolean {
    return this.#subscription.isStale;
  }

  /** Stops following the store. So do the option `signal`, and the client's `close`. */
  stop(): void {
    this.#subscription.stop();
  }

  /** @internal */
  [inspect.custom](): object {
    const { value, revision, isStale } = this;
    return { value, revision, isStale };
  }

  /** What a listener throws is the program's own uncaught error, and must not count as a wrong value. */
  async #onSnapshot(snapshot: Snapshot): Promise<void> {
    const previous = this.#accepted;
    try {
      const next = await accept(snapshot, this.#check, previous);
      this.#accepted = next;
      if (next !== previous) queueMicrotask(() => this.emit('change', next.value, previous.value));
      if (!this.#isValid) queueMicrotask(() => this.emit('valid'));
      this.#isValid = true;
    } catch (error) {
      this.#isValid = false;
      queueMicrotask(() => this.emit('invalid', error as SettingsError));
    }
  }
}

/** Returns `previous` itself if the schema would get the same input. */
async function accept<Value>(
  snapshot: Snapshot,
  { schema, showValues }: Check<Value>,
  previous: Accepted<Value> | null,
): Promise<Accepted<Value>> {
  const input = mergeLayers(toLayers(snapshot));
  if (previous !== null && haveSameValues(previous.input, input)) return previous;
  const lastPrefix = String(snapshot.parts.at(-1)?.source.prefix);
  const value = await applySchema(schema, input, { lastPrefix, showValues });
  return { input, value, revision: snapshot.revision };
}
