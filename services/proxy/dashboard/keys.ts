/** The keys that a page shows: through the proxy or from one node, and the history of one key. */
import {
  RelevoError,
  type Change,
  type Consistency,
  type Pair,
  type RangeResult,
  type Relevo,
} from '../../client/index.js';

const KEYS_MAX = 200;
/** If large values make the answer too long, the limit is divided by this, down to one key. */
const FEWER = 8;
/** How many characters of a value are shown. */
const VALUE_MAX = 1_000;
/** How many changes of a key are shown. */
const CHANGES_MAX = 20;

export interface ShownPair {
  /** Null: the bytes are not text. */
  readonly key: string | null;
  readonly value: string | null;
  readonly createRevision: number;
  readonly modRevision: number;
  /** 0: the key was deleted. */
  readonly version: number;
}

export interface ShownKeys {
  readonly revision: number;
  readonly servedBy: number;
  readonly count: number;
  readonly more: boolean;
  readonly pairs: readonly ShownPair[];
}

/** `stale`: the state of the node that answers. */
export async function shownKeys(
  relevo: Relevo,
  prefix: string,
  stale: boolean,
): Promise<ShownKeys> {
  const consistency = stale ? 'stale' : 'linearizable';
  const { revision, servedBy, count, more, pairs } = await firstPairs(relevo, prefix, consistency);
  return { revision, servedBy, count, more, pairs: pairs.map(shownPair) };
}

async function firstPairs(
  relevo: Relevo,
  prefix: string,
  consistency: Consistency,
): Promise<RangeResult> {
  for (let limit = KEYS_MAX; ; limit = Math.ceil(limit / FEWER)) {
    try {
      return await relevo.range({ prefix }, { consistency, limit });
    } catch (error) {
      const isTooLong = error instanceof RelevoError && error.code === 'response-too-large';
      if (!isTooLong || limit === 1) throw error;
    }
  }
}

export interface ShownHistory {
  /** It is complete from `from` up to `revision`. Older changes are compacted. */
  readonly revision: number;
  readonly from: number;
  /** The newest first. */
  readonly versions: readonly ShownPair[];
  /** Null: the key has no lease. Times are in seconds. */
  readonly lease: {
    /** In decimal, because a number in JSON cannot hold 64 bits. */
    readonly lease: string;
    readonly ttl: number;
    readonly grantedTtl: number;
  } | null;
}

/** `from`: the first revision whose changes the page does not know yet. */
export async function shownHistory(
  relevo: Relevo,
  key: string,
  from: number,
): Promise<ShownHistory> {
  const history = await relevo.history(key, { from, limit: CHANGES_MAX });
  const versions = history.changes.map((change) => shownChange(change, key)).reverse();
  const id = (await relevo.get(key))?.lease ?? 0;
  const status = id === 0 ? null : await relevo.lease.timeToLive(id);
  const lease = status && { lease: String(id), ttl: status.ttl, grantedTtl: status.grantedTtl };
  return { revision: history.revision, from: history.from, versions, lease };
}

function shownChange(change: Change, key: string): ShownPair {
  if (change.kind === 'put') return shownPair(change.pair);
  return { key, value: null, createRevision: 0, modRevision: change.revision, version: 0 };
}

function shownPair({ keyText, text, createRevision, modRevision, version }: Pair): ShownPair {
  const value = text !== null && text.length > VALUE_MAX ? `${beginningOf(text)}…` : text;
  return { key: keyText, value, createRevision, modRevision, version };
}

/** A copy, because a slice would keep the whole string in memory. */
function beginningOf(text: string): string {
  return Buffer.from(text.slice(0, VALUE_MAX)).toString();
}
