/**
 * Implements `client.mirror`: it opens a watch, reads the keys, and applies the later changes. `subscription.ts`
 * starts over if that watch can't continue.
 */
import { EventEmitter } from 'node:events';
import { inspect, type InspectOptions } from 'node:util';
import { RelevoError } from './error.js';
import { toDeleteChange, toPutChange } from './pairs.js';
import { PROBE_KEY, Subscription, type Subscriber } from './subscription.js';
import type { CallOptions, Change, Data, Keys, Pair, RangeResult } from './types.js';
import { decodeUtf8 } from './utf8.js';

/** An administrator can end each of these errors, by granting a right, adding the user, or disabling logins. */
const LOST_RIGHTS_CODES: ReadonlySet<string> = new Set([
  'permission-denied',
  'not-authenticated',
  'login-expired',
  'login-failed',
]);

/** As text, different binary keys could be equal. */
const idOf = (key: Data): string => Buffer.from(key).toString('latin1');

/**
 * A live copy of the keys below a prefix, named without that prefix. It always equals the store at `revision`, so it
 * never shows half of a transaction. It follows a write after a moment, and keeps its values during an outage and after
 * its end.
 *
 * The event `change` comes when the copy has the changes. When it reads all keys again, these are only the differences.
 * The event `error` comes once when the user has lost the right to read. The copy is then stale until that right
 * returns. Any other `error` ends the copy. As always in Node, this event ends the process if nobody listens.
 *
 * The event `stale` comes after 10 s without an answer from a working cluster. The event `fresh` follows when the copy
 * has read all keys again.
 *
 * {@link Relevo.mirror} creates a mirror. Its methods send no request.
 */
export class Mirror extends EventEmitter<{
  change: [changes: readonly Change[]];
  stale: [];
  fresh: [];
  error: [Error];
}> {
  readonly #keys: Keys;
  readonly #pairs: Map<string, Pair>;
  #revision: number;
  readonly #subscription: Subscription;

  /** @internal */
  static async open(keys: Keys, clientClosing: AbortSignal, options: CallOptions): Promise<Mirror> {
    const signals = options.signal ? [clientClosing, options.signal] : [clientClosing];
    return new Mirror(keys, await keys.range({ all: true }, options), signals);
  }

  private constructor(keys: Keys, { pairs, revision }: RangeResult, signals: AbortSignal[]) {
    super();
    this.#keys = keys;
    this.#pairs = new Map(pairs.map((pair) => [idOf(pair.key), pair]));
    this.#revision = revision;
    const subscriber: Subscriber = {
      follow: (signal, onRead) => this.#follow(signal, onRead),
      probe: (signal) => keys.range({ key: PROBE_KEY }, { countOnly: true, signal }),
      canRecover: (error) => error instanceof RelevoError && LOST_RIGHTS_CODES.has(error.code),
      onStale: () => this.emit('stale'),
      onFresh: () => this.emit('fresh'),
      onRefused: (error) => this.emit('error', error),
    };
    this.#subscription = new Subscription(subscriber, signals);
  }

  /** Whether the copy may be out of date: from the event `stale` or `error` until `fresh`, and after its end. */
  get isStale(): boolean {
    return this.#subscription.isStale;
  }

  /** The revision of the store that the copy shows. */
  get revision(): number {
    return this.#revision;
  }

  /** Returns the value as text, or undefined if the key does not exist. */
  get(key: Data): string | undefined {
    return this.#pairs.get(idOf(key))?.text;
  }

  /**
   * Like `get`, for JSON. Nothing checks the type `Type`.
   *
   * @throws A `SyntaxError` if the value is not valid JSON.
   */
  getJson<Type = unknown>(key: Data): NoInfer<Type> | undefined {
    return this.#pairs.get(idOf(key))?.json() as Type | undefined;
  }

  /** Returns all pairs, with their bytes and revisions, in the order of their keys. */
  pairs(): Pair[] {
    return [...this.#pairs.values()].sort((a, b) => a.key.compare(b.key));
  }

  /** Returns all keys and values as text, in a plain object. */
  toJSON(): Record<string, string> {
    return Object.fromEntries(this.pairs().map((pair) => [pair.keyText, pair.text]));
  }

  /**
   * Prints like a Map, because a program reads it with `get`. A plain object would suggest `mirror.port`.
   *
   * @internal
   */
  [inspect.custom](_depth: number, options: InspectOptions): string {
    const entries = this.pairs().map(({ key, text }) => [decodeUtf8(key) ?? key, text] as const);
    return inspect(new Map(entries), options).replace(/^Map\(\d+\)/, 'Mirror');
  }

  /** Stops following the store. So do the option `signal`, and the client's `close`. */
  stop(): void {
    this.#subscription.stop();
  }

  /**
   * A watch notices a replaced cluster only from its first message on, so the keys are read after that message.
   * This repeats the read of `open`, which can't wait for a watch, because a watch has no timeout.
   */
  async #follow(signal: AbortSignal, onRead: () => void): Promise<void> {
    let hasRead = false;
    const parts: Change[][] = [];
    for await (const message of this.#keys.watch({ all: true }, { signal })) {
      if (!hasRead) {
        this.#replace(await this.#keys.range({ all: true }, { signal }));
        onRead();
        hasRead = true;
      }
      parts.push(message.changes.filter(({ revision }) => revision > this.#revision));
      if (message.isPartial) continue;
      this.#apply(parts.splice(0).flat(), Math.max(this.#revision, message.revision));
    }
  }

  #replace({ pairs, revision }: RangeResult): void {
    const missing = new Map(this.#pairs);
    const changes: Change[] = [];
    for (const pair of pairs) {
      const id = idOf(pair.key);
      // After a restore, equal revisions do not mean equal values.
      if (missing.get(id)?.value.equals(pair.value)) this.#pairs.set(id, pair);
      else changes.push(toPutChange(pair, null));
      missing.delete(id);
    }
    for (const { key } of missing.values()) changes.push(toDeleteChange(key, revision, null));
    this.#apply(changes, revision);
  }

  #apply(changes: readonly Change[], revision: number): void {
    const applied = changes.map((change) => this.#applyOne(change));
    this.#revision = revision;
    // What a listener throws is the program's own uncaught error, and must not end the copy.
    if (applied.length > 0) queueMicrotask(() => this.emit('change', applied));
  }

  /** Returns the change with the pair that it has replaced. */
  #applyOne(change: Change): Change {
    const id = idOf(change.key);
    const previous = this.#pairs.get(id) ?? null;
    if (change.kind === 'put') {
      this.#pairs.set(id, change.pair);
      return toPutChange(change.pair, previous);
    }
    this.#pairs.delete(id);
    return toDeleteChange(change.key, change.revision, previous);
  }
}
