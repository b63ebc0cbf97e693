/**
 * Plans the *pages* in which the proxy reads a long range from etcd: ordinary ranges with a limit, all at the revision
 * of the first page. Any member of any release can answer a page, so a failover repeats only that page.
 * docs/decisions.md#large-responses says why the proxy does not call etcd's RangeStream.
 */
import type { PageOptions } from '../api/machine.js';
import type { ErrorCode } from '#core/api/errors.js';
import { decode, decodeViews, encode, iterateFields } from '#core/protobuf/index.js';
import {
  KeyValue,
  RangeRequest,
  RangeResponse,
  SortOrder,
  SortTarget,
} from '#proto/generated/messages.js';

/** The size of one message to a client. */
export const PART_BYTES = 256 * 1024;
/** etcd limits only the number of pairs. So each limit follows from the size of the page before. */
export const PAGE_BYTES = 2 * 1024 * 1024;
/**
 * After small values, large ones can make a page of any size. The proxy cancels a page above this size, and asks for
 * fewer pairs.
 */
export const PAGE_BYTES_MAX = 8 * PAGE_BYTES;
const PAGE_PAIRS_MAX = 10_000;
/** The memory that is reserved for a page allows for pairs that are this much larger than those before. */
const SIZE_MARGIN = 1.125;
/** The limit grows by at most this factor, and shrinks by this factor if a page is too large. */
const LIMIT_FACTOR = 16;
/** If etcd has counted the keys of more pages than this, the next page gets a nearer end. */
const COUNTED_PAGES_MAX = 8;
/** Reads go to the followers in turn, so this many attempts almost surely reach each of them. */
const TOKEN_RETRIES_MAX = 20;
/** One in this many of those attempts goes to the leader, which otherwise gets no reads. */
const LEADER_TURN = 3;
/** The number of the field `kvs` in RangeResponse. */
const PAIRS_FIELD = 2;
/** As a range end, this means that there is no upper bound. */
const UNBOUNDED = '\0';

/** `pairs` and `summary` are encoded RangeResponses. Together they are a RangeResponse too. */
export interface Page {
  /** Only the key-value pairs. The last page has at least one pair, unless the whole result has none. */
  readonly pairs: Uint8Array;
  /** The header, `more` and `count` of the whole result. */
  readonly summary: Uint8Array;
  readonly isLast: boolean;
}

/**
 * Whether a request is for several pairs in the order of their keys. etcd must read all pairs to sort or filter them.
 */
function isPageable(range: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = range;
  const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  return (
    range.rangeEnd !== '' &&
    !range.countOnly &&
    range.sortTarget === SortTarget.KEY &&
    range.sortOrder !== SortOrder.DESCEND &&
    filters.every((revision) => revision === 0)
  );
}

function commonPrefixLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return length;
}

/** Send `request`, and give its result to `receive` or `retryAfter`, until a page is the last. */
export class RangePages {
  readonly #range: RangeRequest;
  /** The request for the next page. */
  readonly #next: RangeRequest;
  /** What the first page has shown about the whole result. */
  #result: { readonly summary: Uint8Array; pairsLeft: number } | null = null;
  /** The next page ends with the keys that share this many bytes with its first key (`#chooseEnd`). */
  #prefixLength: number;
  #tokenRetries = 0;
  /** The mean size of a pair in the last full page. */
  #pairBytes = 0;
  /**
   * The lowered limit after a page was too large, or null. The limit stays this low for the pairs of that page, or etcd
   * would load the large values again and again.
   */
  #ceiling: { readonly limit: number; pairsLeft: number } | null = null;

  /** The first page has up to `firstLimit` pairs. A request that is not pageable has one page. */
  constructor(range: RangeRequest, firstLimit: number) {
    const { key, rangeEnd, limit } = range;
    this.#range = range;
    this.#next = { ...range };
    // etcd sorts by key anyway, but its older releases load all values of the range if a request names an order.
    if (isPageable(range) && range.sortOrder === SortOrder.ASCEND)
      this.#next.sortOrder = SortOrder.NONE;
    if (isPageable(range) && (limit <= 0 || limit > firstLimit)) this.#next.limit = firstLimit;
    this.#prefixLength = commonPrefixLength(key, rangeEnd);
  }

  /**
   * The encoded RangeRequest for the next page. The first page covers the whole range, so etcd checks all rights at
   * once.
   */
  get request(): Uint8Array {
    // The router repeats a serializable read at a member that is behind, but not a request for the leader.
    const serializable = this.#next.serializable && !this.options.isForLeader;
    return encode(RangeRequest, { ...this.#next, serializable });
  }

  /** How to read the next page. */
  get options(): PageOptions {
    const likelyBytes = Math.ceil(SIZE_MARGIN * this.#pairBytes * this.#next.limit);
    return {
      expectedBytes: Math.min(likelyBytes, 2 * PAGE_BYTES),
      canShrink: this.#next.limit > 1 && isPageable(this.#range),
      isForLeader: this.#tokenRetries % LEADER_TURN === LEADER_TURN - 1,
    };
  }

  /**
   * Takes the encoded RangeResponse. Throws if it is malformed, or if the range has fewer keys than etcd first counted.
   */
  receive(response: Uint8Array): Page {
    const { pairs, pairCount, lastPair, rest } = separatePairs(response);
    const result = (this.#result ??= this.#readFirstPage(rest, pairCount));
    result.pairsLeft -= pairCount;
    this.#tokenRetries = 0;
    const page = { pairs, summary: result.summary, isLast: result.pairsLeft <= 0 };
    if (page.isLast) return page;
    const next = this.#next;
    if (rest.more && lastPair !== null) {
      this.#pairBytes = pairs.length / pairCount;
      const fittingPairs = Math.ceil(PAGE_BYTES / this.#pairBytes);
      next.key = `${decode(KeyValue, lastPair).key}\0`;
      next.limit = Math.min(fittingPairs, LIMIT_FACTOR * pairCount, PAGE_PAIRS_MAX);
      if (rest.count > COUNTED_PAGES_MAX * next.limit) this.#prefixLength += 1;
    } else {
      if (next.rangeEnd === this.#range.rangeEnd)
        throw new Error(`etcd has counted ${result.pairsLeft} more keys than it has sent`);
      // The keys before the nearer end are all read. Continue there, with a wider range.
      next.key = next.rangeEnd;
      this.#prefixLength -= 1;
    }
    if (this.#ceiling !== null) {
      this.#ceiling.pairsLeft -= pairCount;
      if (this.#ceiling.pairsLeft <= 0) this.#ceiling = null;
    }
    next.limit = Math.min(next.limit, result.pairsLeft, this.#ceiling?.limit ?? Infinity);
    next.rangeEnd = this.#chooseEnd();
    return page;
  }

  /** Changes `request` after an error with this code. Returns false if that would not help. */
  retryAfter(code: ErrorCode): boolean {
    const next = this.#next;
    // `too-large` comes from gRPC, in the proxy or in etcd.
    if ((code === 'response-too-large' || code === 'too-large') && this.options.canShrink) {
      this.#ceiling = { limit: Math.ceil(next.limit / LIMIT_FACTOR), pairsLeft: next.limit };
      next.limit = this.#ceiling.limit;
      return true;
    }
    if (this.#result === null) return false;
    // A member that has restarted has forgotten etcd's simple tokens, but the other members still know the tokens.
    return code === 'login-expired' && this.#tokenRetries++ < TOKEN_RETRIES_MAX;
  }

  #readFirstPage(first: RangeResponse<Uint8Array>, pairCount: number) {
    if (!isPageable(this.#range) || !first.more)
      return { summary: encode(RangeResponse, first), pairsLeft: pairCount };
    const { header, count } = first;
    const { limit, revision } = this.#range;
    if (header === undefined) throw new Error('etcd answered without a header');
    if (revision <= 0) this.#next.revision = header.revision;
    const more = limit > 0 && limit < count;
    return {
      summary: encode(RangeResponse, { header, more, count }),
      pairsLeft: more ? limit : count,
    };
  }

  /**
   * etcd counts all keys up to the end of a request, whatever its limit. With the end of the whole range, all pages
   * together would take quadratic time. Any nearer end gives the same result.
   */
  #chooseEnd(): string {
    const { key } = this.#next;
    const { rangeEnd } = this.#range;
    const end = `${key.slice(0, this.#prefixLength)}\xff`;
    // An end from `\xff` on could be among the reserved keys, where no page may begin.
    const isWithin = key < end && end < '\xff' && (rangeEnd === UNBOUNDED || end < rangeEnd);
    return isWithin ? end : rangeEnd;
  }
}

/** Separates the pairs of a RangeResponse from its other fields. It neither decodes nor copies the pairs. */
function separatePairs(response: Uint8Array) {
  const otherBytes: number[] = [];
  let lastPair: Uint8Array | null = null;
  let pairCount = 0;
  let start = 0;
  let pairsBytes = 0;
  for (const { number, whole, content } of iterateFields(response)) {
    if (number !== PAIRS_FIELD) {
      otherBytes.push(...whole);
      continue;
    }
    if (pairCount === 0) start = otherBytes.length;
    if (start !== otherBytes.length)
      throw new Error('etcd has sent another field between its pairs');
    pairCount += 1;
    pairsBytes += whole.length;
    lastPair = content;
  }
  const rest = decodeViews(RangeResponse, Uint8Array.from(otherBytes));
  return { pairs: response.subarray(start, start + pairsBytes), pairCount, lastPair, rest };
}

/** Splits a page into smaller ones of about `PART_BYTES`, each for one message. Only a last page may have no pairs. */
export function* splitPage({ pairs, summary, isLast }: Page): Iterable<Page> {
  let start = 0;
  let end = 0;
  for (const { whole } of iterateFields(pairs)) {
    if (end - start >= PART_BYTES) {
      yield { pairs: pairs.subarray(start, end), summary, isLast: false };
      start = end;
    }
    end += whole.length;
  }
  if (start < end || isLast) yield { pairs: pairs.subarray(start), summary, isLast };
}
