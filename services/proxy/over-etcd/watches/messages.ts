/**
 * Encodes the messages that the router expects from a node. Each has a *position*, from which any member can resume the
 * watch without missing or repeating an event.
 */
import { concatenate } from '#core/collections/concatenate.js';
import type { SeenRevision } from '#core/kv/index.js';
import type { ClientMemory, Reservation } from '#core/memory/client-memory.js';
import { encode } from '#core/protobuf/index.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { Position, WatchDetails, WatchResponse } from '#proto/generated/messages.js';
import { readEventRevision, type EncodedEvent } from '../../api/watches/watch-updates.js';

/** The estimated memory of a queued message without its payload. */
const OVERHEAD_BYTES = 1024;

export class WatchMessage {
  readonly payload: Uint8Array;
  readonly position: Uint8Array;
  /** After this message, the watch has all events before this revision. */
  readonly nextRevision: number;

  constructor(
    nextRevision: number,
    seen: SeenRevision,
    details: WatchDetails,
    events: readonly EncodedEvent[] = [],
  ) {
    this.nextRevision = nextRevision;
    // etcd gives its newest revision, but the client must know up to where it has all events.
    const response = encode(WatchResponse, { header: { revision: nextRevision - 1 } });
    // Concatenated protobuf messages merge, so the reader decodes both types from the same bytes.
    this.payload = concatenate([response, ...events, encode(WatchDetails, details)]);
    // A view would keep the encoder's buffer in memory.
    this.position = encode(Position, { revision: nextRevision, ...seen }).slice();
  }
}

/** The events of one or more complete revisions. Equal watches share the object, so its memory counts once. */
export class EventMessage extends WatchMessage {
  readonly firstRevision: number;
  #memory: Reservation | null = null;
  #holderCount = 0;

  /** `events` must not be empty. `seen` has the revision of etcd's response. */
  constructor(events: readonly EncodedEvent[], seen: SeenRevision) {
    const lastRevision = readEventRevision(events.at(-1) ?? NO_BYTES);
    super(lastRevision + 1, seen, { newestRevision: seen.seenRevision, isResponse: true }, events);
    this.firstRevision =
      events.length === 1 ? lastRevision : readEventRevision(events[0] ?? NO_BYTES);
  }

  /** Counts the message until `release`. Returns false, and counts nothing, if there is no memory for it. */
  tryHold(pool: ClientMemory): boolean {
    if (this.#holderCount === 0) {
      // All queues together have the share of one address, so slow clients leave memory for the streams.
      this.#memory = pool.open({ address: 'queued events' }, 'prefetched');
      if (!this.#memory.tryGrow(OVERHEAD_BYTES + this.payload.length)) return false;
    }
    this.#holderCount += 1;
    return true;
  }

  release(): void {
    if (--this.#holderCount === 0) this.#memory?.release();
  }
}
