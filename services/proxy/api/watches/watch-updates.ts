/**
 * Parses *updates*: the messages that the back end sends for a watch. Watch streams and locks use it. The events stay
 * encoded, and are only split and regrouped, because one event may go to thousands of watches.
 */
import { decode, decodeViews, MessageReader } from '#core/protobuf/index.js';
import { WatchDetails, WatchResponse } from '#proto/generated/messages.js';

/** A field `events` of a WatchResponse, with its tag. So the field by itself is a WatchResponse with one event. */
export type EncodedEvent = Uint8Array;

/** Events of one revision, in order. */
export interface EventGroup {
  readonly revision: number;
  readonly events: readonly EncodedEvent[];
}

export interface WatchUpdate extends Omit<WatchResponse, 'events'>, WatchDetails {
  readonly payload: Uint8Array;
  /** The estimated memory of the payload, and of the objects for its events. */
  readonly memoryBytes: number;
  /** All events up to this revision were sent. If `fragment` is set, more of this revision may follow. */
  readonly revision: number;
  readonly events: readonly EncodedEvent[];
  /** The cached result of `groupByRevision`, for the other watches that get this update. */
  groups: readonly EventGroup[] | null;
  /** How many extra responses all watches have made by splitting this update by revision. `ServedWatch` limits it. */
  splits: number;
}

const EVENTS_FIELD_NUMBER = 11;
/** The decoder skips the events of this type, like any unknown field. */
const WITHOUT_EVENTS = {
  ...WatchResponse,
  byNumber: WatchResponse.byNumber.slice(0, EVENTS_FIELD_NUMBER),
};
/** The estimated memory of the objects for an update, and for each of its events. */
const UPDATE_OVERHEAD_BYTES = 512;
const EVENT_OVERHEAD_BYTES = 128;
const CACHE_ENTRIES_MAX = 4;
/** A message of at least this size is also looked up in the stream's backlog, so that it is stored only once. */
const LARGE_BYTES = 64 * 1024;

/** Decodes everything except the events. Throws a `MalformedMessage`. */
export function parseUpdate(payload: Uint8Array): WatchUpdate {
  const events: EncodedEvent[] = [];
  const reader = new MessageReader(payload);
  while (reader.at < payload.length) {
    const start = reader.at;
    const tag = reader.tag();
    // The lowest three bits of a tag are the wire type. The others are the number of the field.
    reader.skip(tag & 7, payload.length);
    if (tag >>> 3 === EVENTS_FIELD_NUMBER) events.push(payload.subarray(start, reader.at));
  }
  // The same bytes hold etcd's fields and Relevo's additions.
  const { header, watchId, created, canceled, compactRevision, cancelReason, fragment } = decode(
    WITHOUT_EVENTS,
    payload,
  );
  const { newestRevision, isResponse } = decode(WatchDetails, payload);
  const revision = header?.revision ?? 0;
  return {
    header,
    watchId,
    created,
    canceled,
    compactRevision,
    cancelReason,
    fragment,
    newestRevision,
    isResponse,
    payload,
    memoryBytes: UPDATE_OVERHEAD_BYTES + payload.length + events.length * EVENT_OVERHEAD_BYTES,
    revision,
    events,
    groups: null,
    splits: 0,
  };
}

export function groupByRevision(update: WatchUpdate): readonly EventGroup[] {
  if (update.groups !== null) return update.groups;
  const groups: { revision: number; events: EncodedEvent[] }[] = [];
  for (const event of update.events) {
    const revision = readEventRevision(event);
    const last = groups.at(-1);
    if (last?.revision === revision) last.events.push(event);
    else groups.push({ revision, events: [event] });
  }
  return (update.groups = groups);
}

export function readEventRevision(event: EncodedEvent): number {
  return decodeViews(WatchResponse, event).events[0]?.kv?.modRevision ?? 0;
}

/** A cache of parsed updates for all streams, because watches of the same keys get equal messages in a row. */
export class WatchUpdates {
  readonly #areEqual: (a: Uint8Array, b: Uint8Array) => boolean;
  /** The newest entry is first. `payload` is the latest copy, because the next watch often gets the same object. */
  readonly #cache: { payload: Uint8Array; readonly update: WatchUpdate }[] = [];

  /** `areEqual` compares bytes. It is passed in, because pure code can't use Node's much faster comparison. */
  constructor(areEqual: (a: Uint8Array, b: Uint8Array) => boolean) {
    this.#areEqual = areEqual;
  }

  /**
   * Parses a message, or returns an equal update from the cache. A large update may also come from `buffered`, the
   * caller's own backlog.
   */
  read(payload: Uint8Array, buffered: ReadonlyMap<WatchUpdate, unknown>): WatchUpdate {
    if (payload.length >= LARGE_BYTES) {
      for (const update of buffered.keys())
        if (this.#isSame(update.payload, payload)) return update;
    }
    for (const entry of this.#cache) {
      if (!this.#isSame(entry.payload, payload)) continue;
      entry.payload = payload;
      return entry.update;
    }
    // A small view would keep the whole received batch in memory.
    const isSmallView = 2 * payload.length < payload.buffer.byteLength;
    const update = parseUpdate(isSmallView ? new Uint8Array(payload) : payload);
    this.#cache.unshift({ payload, update });
    if (this.#cache.length > CACHE_ENTRIES_MAX) this.#cache.pop();
    return update;
  }

  #isSame(a: Uint8Array, b: Uint8Array): boolean {
    return a === b || (a.length === b.length && this.#areEqual(a, b));
  }
}

/** Splits events into one or more fragments. Each has fewer bytes than `bytesMax`, or only one event. */
export function splitIntoFragments(
  events: readonly EncodedEvent[],
  bytesMax: number,
): EncodedEvent[][] {
  let fragment: EncodedEvent[] = [];
  const fragments = [fragment];
  let bytes = 0;
  for (const event of events) {
    if (fragment.length > 0 && bytes + event.length >= bytesMax) {
      fragment = [];
      fragments.push(fragment);
      bytes = 0;
    }
    fragment.push(event);
    bytes += event.length;
  }
  return fragments;
}
