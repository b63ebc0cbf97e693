/**
 * Sorts and filters ranges as etcd does. The nodes know only ranges in the order of the keys. For any other order, and
 * for filters, the proxy requests the whole range and takes the pairs from it.
 */
import { NO_BYTES } from '../../../core/call/frames.js';
import type { KeyValue } from '../../../proto/generated/etcd/kv.js';
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type RangeRequest,
} from '../../../proto/generated/etcd/rpc.js';
import type { RangeRequest as OurRange } from '../../../proto/generated/relevo/v1/kv.js';

export function rangeOf(request: RangeRequest): OurRange {
  const { key, rangeEnd, countOnly } = request;
  return {
    key,
    rangeEnd,
    countOnly,
    stale: false,
    limit: limitFor(request),
    revision: Math.max(0, request.revision),
    // The values are also needed to sort by them.
    keysOnly: request.keysOnly && request.sortTarget !== SortTarget.VALUE,
  };
}

function limitFor(request: RangeRequest): number {
  const { limit, sortOrder, sortTarget } = request;
  if (limit <= 0 || sortOrder === SortOrder.DESCEND || hasFilters(request)) return 0;
  if (sortTarget === SortTarget.KEY) return limit;
  // etcd has this quirk: without an order, it sorts only the first pairs by key, and one more.
  return sortOrder === SortOrder.NONE ? limit + 1 : 0;
}

/** Whether the answer is not simply the first pairs of the range. */
export function isRearranged(request: RangeRequest): boolean {
  const { sortOrder, sortTarget } = request;
  const isSorted = sortTarget !== SortTarget.KEY || sortOrder === SortOrder.DESCEND;
  return isSorted || hasFilters(request);
}

function hasFilters(request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
    (revision) => revision !== 0,
  );
}

/**
 * The pairs to show, which come in parts: filtered, then sorted, then cut. It keeps few pairs more than the limit, so
 * that a short answer needs little memory, whatever the size of the range.
 */
export class ShownPairs {
  readonly #request: RangeRequest;
  #kept: KeyValue[] = [];
  #isCut = false;
  /** Approximately what the pairs take in the answer. */
  bytes = 0;

  constructor(request: RangeRequest) {
    this.#request = request;
  }

  /** `isFirst`: all earlier pairs are discarded. */
  add(pairs: readonly KeyValue[], isFirst: boolean): void {
    if (isFirst) {
      this.#keep([]);
      this.#isCut = false;
    }
    const request = this.#request;
    for (const pair of pairs) {
      if (!passes(pair, request)) continue;
      this.#kept.push(pair);
      this.bytes += bytesOf(pair);
    }
    const { limit } = request;
    if (limit > 0 && this.#kept.length > 2 * limit + SLACK) this.#cut();
  }

  /** `more`: from the answer to `rangeOf(request)`. */
  result(more: boolean): { readonly kvs: KeyValue[]; readonly more: boolean } {
    this.#cut();
    const { limit, keysOnly, sortTarget } = this.#request;
    // Since 3.7, etcd reads the leases only together with the values.
    const hasLease = sortTarget === SortTarget.VALUE;
    const kvs = keysOnly
      ? this.#kept.map((pair) => ({ ...pair, value: NO_BYTES, lease: hasLease ? pair.lease : 0 }))
      : this.#kept;
    return { kvs, more: this.#isCut || (limitFor(this.#request) === limit && more) };
  }

  #cut(): void {
    const sorted = inOrder(this.#kept, this.#request);
    const { limit } = this.#request;
    const isTooLong = limit > 0 && sorted.length > limit;
    if (isTooLong) this.#isCut = true;
    this.#keep(isTooLong ? sorted.slice(0, limit) : sorted);
  }

  #keep(pairs: KeyValue[]): void {
    this.#kept = pairs;
    this.bytes = pairs.reduce((sum, pair) => sum + bytesOf(pair), 0);
  }
}

/** Pairs beyond twice the limit, before they are sorted and cut. */
const SLACK = 1_000;
/** The numbers of a pair, and the beginnings of its fields. */
const PAIR_BYTES = 32;

const bytesOf = ({ key, value }: KeyValue): number => key.length + value.length + PAIR_BYTES;

function passes({ modRevision, createRevision }: KeyValue, request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return (
    (maxModRevision === 0 || modRevision <= maxModRevision) &&
    (minModRevision === 0 || modRevision >= minModRevision) &&
    (maxCreateRevision === 0 || createRevision <= maxCreateRevision) &&
    (minCreateRevision === 0 || createRevision >= minCreateRevision)
  );
}

/** `pairs` are in the order of their keys, or of an earlier call. */
function inOrder(pairs: KeyValue[], { sortOrder, sortTarget }: RangeRequest): KeyValue[] {
  const isDescending = sortOrder === SortOrder.DESCEND;
  const compare = COMPARISONS[sortTarget];
  if (compare === undefined || (sortTarget === SortTarget.KEY && !isDescending)) return pairs;
  return pairs.sort(isDescending ? (a, b) => compare(b, a) : compare);
}

const COMPARISONS: Readonly<Record<number, (a: KeyValue, b: KeyValue) => number>> = {
  [SortTarget.KEY]: (a, b) => Buffer.compare(a.key, b.key),
  [SortTarget.VERSION]: (a, b) => a.version - b.version,
  [SortTarget.CREATE]: (a, b) => a.createRevision - b.createRevision,
  [SortTarget.MOD]: (a, b) => a.modRevision - b.modRevision,
  [SortTarget.VALUE]: (a, b) => Buffer.compare(a.value, b.value),
};
