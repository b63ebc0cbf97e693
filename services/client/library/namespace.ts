/**
 * Implements `client.namespace`, a view of the keys with one prefix, so that applications can share a cluster without
 * name clashes. It adds the prefix to requests, and removes it from results.
 */
import { checkArguments } from './checks.js';
import { Keyspace } from './keyspace.js';
import type { Leases } from './leases.js';
import { bytesOf, endOfPrefix, keysOf, selectorOf } from './requests.js';
import { deletedKey, withKey } from './results.js';
import { NAMESPACE_SIGNATURES } from './signatures.js';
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
  Watcher,
  WatchOptions,
} from './types.js';

/**
 * A namespace has the same methods on keys as `Relevo`. Leases belong to the whole cluster, so `lease` returns keys
 * with their prefix.
 */
export class Namespace extends Keyspace implements Keys {
  static {
    checkArguments<Omit<Namespace, keyof Keyspace>>(this.prototype, NAMESPACE_SIGNATURES);
  }

  readonly lease: Leases;
  readonly #parent: Keys;
  readonly #prefix: Uint8Array;

  /** @internal */
  constructor(parent: Keys & Keyspace, prefix: Data) {
    super();
    this.lease = parent.lease;
    this.#parent = parent;
    this.#prefix = Buffer.from(asBytes(bytesOf(prefix)));
  }

  namespace(prefix: Data): Namespace {
    return new Namespace(this, prefix);
  }

  async put(key: Data, value: Data, options?: PutOptions): Promise<PutResult> {
    const result = await this.#parent.put(this.#key(key), value, options);
    return result.previous ? { ...result, previous: this.#pair(result.previous) } : result;
  }

  async get(key: Data, options?: ReadOptions): Promise<Pair | null> {
    return (await this.getWithMeta(key, options)).pair;
  }

  async getWithMeta(key: Data, options?: ReadOptions): Promise<GetResult> {
    const result = await this.#parent.getWithMeta(this.#key(key), options);
    return { ...result, pair: result.pair && this.#pair(result.pair) };
  }

  async range(selector: KeySelector, options: RangeOptions = {}): Promise<RangeResult> {
    const { onPart } = options;
    const parts = onPart && {
      onPart: (part: RangePart) => onPart({ ...part, pairs: part.pairs.map(this.#pair) }),
    };
    const result = await this.#parent.range(this.#selector(selector), { ...options, ...parts });
    return { ...result, pairs: result.pairs.map(this.#pair) };
  }

  async delete(selector: Data | KeySelector, options?: DeleteOptions): Promise<DeleteResult> {
    const result = await this.#parent.delete(this.#selector(selectorOf(selector)), options);
    return { ...result, previous: result.previous.map(this.#pair) };
  }

  async txn(txn: Txn, options?: TxnOptions): Promise<TxnResult> {
    const result = await this.#parent.txn(this.#txn(txn), options);
    return { ...result, results: result.results.map(this.#result) };
  }

  watch(selector: Data | KeySelector, options?: WatchOptions): Watcher {
    const inner = this.#parent.watch(this.#selector(selectorOf(selector)), options);
    const watcher: Watcher = {
      next: async (): Promise<IteratorResult<Changes, undefined>> => {
        const step = await inner.next();
        if (step.done === true) return step;
        return { value: { ...step.value, changes: step.value.changes.map(this.#change) } };
      },
      return: () => inner.return(),
      [Symbol.asyncIterator]: () => watcher,
      [Symbol.asyncDispose]: () => inner[Symbol.asyncDispose](),
    };
    return watcher;
  }

  async history(key: Data, options?: HistoryOptions): Promise<KeyHistory> {
    const history = await this.#parent.history(this.#key(key), options);
    return { ...history, changes: history.changes.map(this.#change) };
  }

  #key(key: Data): Uint8Array {
    return Buffer.concat([this.#prefix, asBytes(bytesOf(key))]);
  }

  #selector(selector: KeySelector): KeySelector {
    if ('all' in selector) return { prefix: this.#prefix };
    if ('prefix' in selector) return { prefix: this.#key(selector.prefix) };
    const key = this.#key(selector.key);
    if (selector.end === undefined) return { key };
    const end = asBytes(keysOf(selector).rangeEnd);
    // As in etcd, a zero byte means no upper bound. It must not reach beyond the namespace.
    const isOpen = end.length === 1 && end[0] === 0;
    return { key, end: isOpen ? endOfPrefix(this.#prefix) : this.#key(end) };
  }

  /** Replaces all fields that select keys, because a leftover one could override the prefixed ones. */
  #within<Given extends KeySelector>(given: Given): Given {
    const rest = Object.entries(given).filter(([name]) => !SELECTING.has(name));
    return { ...Object.fromEntries(rest), ...this.#selector(given) } as Given;
  }

  #txn({ compares = [], success = [], failure = [] }: Txn): Txn {
    const operation = (given: TxnOperation): TxnOperation => {
      if (given.kind === 'txn') return { kind: 'txn', ...this.#txn(given) };
      return given.kind === 'put' ? { ...given, key: this.#key(given.key) } : this.#within(given);
    };
    return {
      compares: compares.map((compare) => this.#within(compare)),
      success: success.map(operation),
      failure: failure.map(operation),
    };
  }

  readonly #pair = (pair: Pair): Pair => withKey(pair, pair.key.slice(this.#prefix.length));

  readonly #change = (change: Change): Change => {
    const previous = change.previous && this.#pair(change.previous);
    if (change.kind === 'put') return { kind: 'put', pair: this.#pair(change.pair), previous };
    return deletedKey(change.key.slice(this.#prefix.length), change.revision, previous);
  };

  readonly #result = (result: TxnOperationResult): TxnOperationResult => {
    switch (result.kind) {
      case 'put':
        return result.previous ? { ...result, previous: this.#pair(result.previous) } : result;
      case 'range':
        return { ...result, pairs: result.pairs.map(this.#pair) };
      case 'delete':
        return { ...result, previous: result.previous.map(this.#pair) };
      case 'txn':
        return { ...result, results: result.results.map(this.#result) };
    }
  };
}

const SELECTING: ReadonlySet<string> = new Set(['all', 'prefix', 'key', 'end']);

const asBytes = (data: Data): Uint8Array => (typeof data === 'string' ? Buffer.from(data) : data);
