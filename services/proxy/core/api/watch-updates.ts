/** The messages of watches at the back end. Their events stay encoded: they are only split, joined and grouped into fragments. */
import { decode, decodeViews, fieldsOf } from '../../../../core/protobuf/index.js';
import { Event, WatchResponse } from '../../../../proto/generated/messages.js';

/** A field `events` of a WatchResponse, with its tag. So it is a WatchResponse with one event. */
export type EncodedEvent = Uint8Array;

export interface WatchUpdate extends Omit<WatchResponse, 'events'> {
  readonly payload: Uint8Array;
  /** All events up to this revision were sent. If `fragment` is set, more of this revision may follow. */
  readonly revision: number;
  readonly events: readonly EncodedEvent[];
}

const EVENTS_FIELD = 11;
const RECENT_MAX = 4;
/** From this size on, a stream holds equal messages only once. */
const LARGE_BYTES = 64 * 1024;

/** Throws only `MalformedMessage`. */
export function updateOf(payload: Uint8Array): WatchUpdate {
  const events: EncodedEvent[] = [];
  const others: number[] = [];
  for (const { number, whole } of fieldsOf(payload)) {
    if (number === EVENTS_FIELD) events.push(whole);
    else for (const byte of whole) others.push(byte);
  }
  const response = decode(WatchResponse, Uint8Array.from(others));
  return { ...response, payload, revision: response.header?.revision ?? 0, events };
}

export function revisionOf(event: EncodedEvent): number {
  const [field] = fieldsOf(event);
  return field === undefined ? 0 : (decodeViews(Event, field.content).kv?.modRevision ?? 0);
}

/** Watches of the same keys get equal messages, one after the other. This class splits each of them once, for all streams. */
export class WatchUpdates {
  readonly #areEqual: (one: Uint8Array, other: Uint8Array) => boolean;
  /** The newest first. `payload` is the last copy that arrived, because the next watch often gets the same one. */
  readonly #recent: { payload: Uint8Array; readonly update: WatchUpdate }[] = [];

  /** `areEqual`: compares bytes. Node does that many times as fast as a loop. */
  constructor(areEqual: (one: Uint8Array, other: Uint8Array) => boolean) {
    this.#areEqual = areEqual;
  }

  /** `held`: the updates that the caller has in memory. A large message that equals one of them gives that one. */
  read(payload: Uint8Array, held: ReadonlyMap<WatchUpdate, unknown>): WatchUpdate {
    if (payload.length >= LARGE_BYTES) {
      for (const update of held.keys()) if (this.#isSame(update.payload, payload)) return update;
    }
    for (const recent of this.#recent) {
      if (!this.#isSame(recent.payload, payload)) continue;
      recent.payload = payload;
      return recent.update;
    }
    const update = updateOf(payload);
    if (this.#recent.unshift({ payload, update }) > RECENT_MAX) this.#recent.pop();
    return update;
  }

  #isSame(one: Uint8Array, other: Uint8Array): boolean {
    return one === other || (one.length === other.length && this.#areEqual(one, other));
  }
}

/**
 * Returns the events of all revisions that are complete with this update. `kept` has the events of the incomplete revision, and is
 * updated.
 */
export function completeEvents(
  kept: EncodedEvent[],
  { revision, fragment, events }: WatchUpdate,
): readonly EncodedEvent[] {
  if (!fragment && kept.length === 0) return events;
  const isComplete = (event: EncodedEvent): boolean => !fragment || revisionOf(event) < revision;
  const [first] = kept;
  const complete = first !== undefined && isComplete(first) ? kept.splice(0) : [];
  for (const event of events) (isComplete(event) ? complete : kept).push(event);
  return complete;
}

/** Splits the events of one response into at least one fragment. A fragment with one event may be larger than `bytesMax`. */
export function fragmentsOf(events: readonly EncodedEvent[], bytesMax: number): EncodedEvent[][] {
  let fragment: EncodedEvent[] = [];
  const fragments = [fragment];
  let bytes = 0;
  for (const event of events) {
    if (fragment.length > 0 && bytes + event.length > bytesMax) {
      fragments.push((fragment = []));
      bytes = 0;
    }
    fragment.push(event);
    bytes += event.length;
  }
  return fragments;
}
