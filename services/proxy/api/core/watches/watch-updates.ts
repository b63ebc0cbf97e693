/** The messages of watches at the back end. Their events stay encoded: they are only split, joined and grouped into fragments. */
import { decode, decodeViews, splitFields } from '../../../../../core/protobuf/index.js';
import { Event, WatchDetails, WatchResponse } from '../../../../../proto/generated/messages.js';

/** A field `events` of a WatchResponse, with its tag. So it is a WatchResponse with one event. */
export type EncodedEvent = Uint8Array;

/** Events of one revision, in order. */
export interface EventGroup {
  readonly revision: number;
  readonly events: readonly EncodedEvent[];
}

export interface WatchUpdate extends Omit<WatchResponse, 'events'>, WatchDetails {
  readonly payload: Uint8Array;
  /** All events up to this revision were sent. If `fragment` is set, more of this revision may follow. */
  readonly revision: number;
  readonly events: readonly EncodedEvent[];
  /** `groupsOf` keeps its result here, for the other watches that get this update. */
  groups: readonly EventGroup[] | null;
  /** How many further responses all watches together have got for it, to get one for each revision. */
  splits: number;
}

const EVENTS_FIELD = 11;
const RECENT_MAX = 4;
/** From this size on, a stream holds equal messages only once. */
const LARGE_BYTES = 64 * 1024;

/** Throws only `MalformedMessage`. */
export function updateOf(payload: Uint8Array): WatchUpdate {
  const events: EncodedEvent[] = [];
  const others: number[] = [];
  for (const { number, whole } of splitFields(payload)) {
    if (number === EVENTS_FIELD) events.push(whole);
    else for (const byte of whole) others.push(byte);
  }
  const rest = Uint8Array.from(others);
  const response = decode(WatchResponse, rest);
  const revision = response.header?.revision ?? 0;
  return {
    ...response,
    ...decode(WatchDetails, rest),
    payload,
    revision,
    events,
    groups: null,
    splits: 0,
  };
}

/** The events of the update, by revision. */
export function groupsOf(update: WatchUpdate): readonly EventGroup[] {
  if (update.groups !== null) return update.groups;
  const groups: { revision: number; events: EncodedEvent[] }[] = [];
  for (const event of update.events) {
    const revision = revisionOf(event);
    const last = groups.at(-1);
    if (last?.revision === revision) last.events.push(event);
    else groups.push({ revision, events: [event] });
  }
  return (update.groups = groups);
}

export function revisionOf(event: EncodedEvent): number {
  const [field] = splitFields(event);
  return field === undefined ? 0 : (decodeViews(Event, field.content).kv?.modRevision ?? 0);
}

/** Watches of the same keys get equal messages, one after the other. This class splits each of them once, for all streams. */
export class WatchUpdates {
  /** The size of the past events that all watches have gathered (served-watch.ts). */
  gatheredBytes = 0;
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

/** Splits the events of one response into at least one fragment. Each has fewer bytes than `bytesMax`, or only one event. */
export function fragmentsOf(events: readonly EncodedEvent[], bytesMax: number): EncodedEvent[][] {
  let fragment: EncodedEvent[] = [];
  const fragments = [fragment];
  let bytes = 0;
  for (const event of events) {
    if (fragment.length > 0 && bytes + event.length >= bytesMax) {
      fragments.push((fragment = []));
      bytes = 0;
    }
    fragment.push(event);
    bytes += event.length;
  }
  return fragments;
}
