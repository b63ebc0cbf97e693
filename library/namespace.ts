/**
 * Implements `client.namespace`, a view of the keys with one prefix, so that applications can share a cluster without
 * name clashes. A namespace adds the prefix to requests, and removes it from results.
 */
import { checkArguments } from './argument-checks.js';
import { fullKeys, fullPrefixes, toFullKey } from './full-keys.js';
import { Keyspace } from './keyspace.js';
import type { Leases } from './leases.js';
import type { ClientLocks } from './client-locks.js';
import { toWireBytes, endOfPrefix, toKeyRange, toSelector } from './requests.js';
import { toDeleteChange, toPutChange, withKey } from './pairs.js';
import { KEYS_SIGNATURES } from './signatures.js';
import type {
  Change,
  Changes,
  Data,
  DeleteOptions,
  DeleteResult,
  GetResult,
  HistoryOptions,
  KeyHistory,
  Keys,
  KeySelector,
  Pair,
  PutOptions,
  PutResult,
  RangeOptions,
  RangePart,
  RangeResult,
  ReadOptions,
  Txn,
  TxnOperation,
  TxnOperationResult,
  TxnOptions,
  TxnResult,
  Value,
  Watcher,
  WatchOptions,
} from './types.js';
import type { Updates } from './updates.js';

/**
 * A view of the keys with one prefix, from {@link Relevo.namespace}. It has the same methods on keys as `Relevo`. It
 * adds the prefix to requests, and removes it from results.
 */
export class Namespace extends Keyspace implements Keys {
  static {
    checkArguments(this.prototype, KEYS_SIGNATURES);
  }

  /** Leases belong to the whole cluster, so these methods return keys with their prefix. */
  readonly lease: Leases;
  /** @internal */
  readonly updates: Updates;
  /** @internal */
  readonly locks: ClientLocks;
  readonly #parent: Keys;
  readonly #prefix: Uint8Array;

  /** @internal */
  constructor(parent: Keys & Keyspace, prefix: Data) {
    super();
    this.lease = parent.lease;
    this.updates = parent.updates;
    this.locks = parent.locks;
    this.#parent = parent;
    this.#prefix = Buffer.from(asBytes(toWireBytes(prefix)));
    fullPrefixes.set(this, toFullKey(parent, this.#prefix));
  }

  /**
   * Returns a namespace inside this one, whose prefix follows this prefix.
   *
   * @throws A `TypeError` for an empty prefix.
   */
  namespace(prefix: Data): Namespace {
    return new Namespace(this, prefix);
  }

  async put(key: Data, value: Value, options?: PutOptions): Promise<PutResult> {
    const result = await this.#parent.put(this.#prefixKey(key), value, options);
    return result.previous ? { ...result, previous: this.#stripPair(result.previous) } : result;
  }

  async get(key: Data, options?: ReadOptions): Promise<Pair | null> {
    return (await this.getWithMeta(key, options)).pair;
  }

  async getWithMeta(key: Data, options?: ReadOptions): Promise<GetResult> {
    const result = await this.#parent.getWithMeta(this.#prefixKey(key), options);
    return { ...result, pair: result.pair && this.#stripPair(result.pair) };
  }

  async range(selector: KeySelector, options: RangeOptions = {}): Promise<RangeResult> {
    const { onPart } = options;
    const onPartOption = onPart && {
      onPart: (part: RangePart) => onPart({ ...part, pairs: part.pairs.map(this.#stripPair) }),
    };
    const result = await this.#parent.range(this.#prefixSelector(selector), {
      ...options,
      ...onPartOption,
    });
    return { ...result, pairs: result.pairs.map(this.#stripPair) };
  }

  async delete(selector: Data | KeySelector, options?: DeleteOptions): Promise<DeleteResult> {
    const result = await this.#parent.delete(this.#prefixSelector(toSelector(selector)), options);
    return { ...result, previous: result.previous.map(this.#stripPair) };
  }

  async txn(txn: Txn, options?: TxnOptions): Promise<TxnResult> {
    const result = await this.#parent.txn(this.#prefixTxn(txn), options);
    return { ...result, results: result.results.map(this.#stripResult) };
  }

  watch(selector: Data | KeySelector, options?: WatchOptions): Watcher {
    const inner = this.#parent.watch(this.#prefixSelector(toSelector(selector)), options);
    const watcher: Watcher = {
      next: async (): Promise<IteratorResult<Changes, undefined>> => {
        const step = await inner.next();
        if (step.done === true) return step;
        return { value: { ...step.value, changes: step.value.changes.map(this.#stripChange) } };
      },
      return: () => inner.return(),
      [Symbol.asyncIterator]: () => watcher,
      [Symbol.asyncDispose]: () => inner[Symbol.asyncDispose](),
    };
    return watcher;
  }

  async history(key: Data, options?: HistoryOptions): Promise<KeyHistory> {
    const history = await this.#parent.history(this.#prefixKey(key), options);
    return { ...history, changes: history.changes.map(this.#stripChange) };
  }

  #prefixKey(key: Data): Uint8Array {
    return Buffer.concat([this.#prefix, asBytes(toWireBytes(key))]);
  }

  #prefixSelector(selector: KeySelector): KeySelector {
    if ('all' in selector) return { prefix: this.#prefix };
    if ('prefix' in selector) return { prefix: this.#prefixKey(selector.prefix) };
    const key = this.#prefixKey(selector.key);
    if (selector.end === undefined) return { key };
    const end = asBytes(toKeyRange(selector).rangeEnd);
    // As in etcd, a zero byte means no upper bound. The range must still end with the namespace.
    const isUnbounded = end.length === 1 && end[0] === 0;
    return { key, end: isUnbounded ? endOfPrefix(this.#prefix) : this.#prefixKey(end) };
  }

  /** Replaces all fields that select keys, because a leftover field could override the prefixed fields. */
  #replaceSelector<Selection extends KeySelector>(original: Selection): Selection {
    const rest = Object.entries(original).filter(([name]) => !SELECTOR_FIELDS.has(name));
    return { ...Object.fromEntries(rest), ...this.#prefixSelector(original) } as Selection;
  }

  #prefixTxn({ compares = [], success = [], failure = [] }: Txn): Txn {
    const prefixOperation = (original: TxnOperation): TxnOperation => {
      if (original.kind === 'txn') return { kind: 'txn', ...this.#prefixTxn(original) };
      return original.kind === 'put'
        ? { ...original, key: this.#prefixKey(original.key) }
        : this.#replaceSelector(original);
    };
    return {
      compares: compares.map((compare) =>
        fullKeys.has(compare) ? compare : this.#replaceSelector(compare),
      ),
      success: success.map(prefixOperation),
      failure: failure.map(prefixOperation),
    };
  }

  readonly #stripPair = (pair: Pair): Pair => withKey(pair, pair.key.subarray(this.#prefix.length));

  readonly #stripChange = (change: Change): Change => {
    const previous = change.previous && this.#stripPair(change.previous);
    if (change.kind === 'put') return toPutChange(this.#stripPair(change.pair), previous);
    return toDeleteChange(change.key.subarray(this.#prefix.length), change.revision, previous);
  };

  readonly #stripResult = (result: TxnOperationResult): TxnOperationResult => {
    switch (result.kind) {
      case 'put':
        return result.previous ? { ...result, previous: this.#stripPair(result.previous) } : result;
      case 'range':
        return { ...result, pairs: result.pairs.map(this.#stripPair) };
      case 'delete':
        return { ...result, previous: result.previous.map(this.#stripPair) };
      case 'txn':
        return { ...result, results: result.results.map(this.#stripResult) };
    }
  };
}

const SELECTOR_FIELDS: ReadonlySet<string> = new Set(['all', 'prefix', 'key', 'end']);

const asBytes = (data: Data): Uint8Array => (typeof data === 'string' ? Buffer.from(data) : data);
