/**
 * Receives the messages that a large range or a watch gets before its result. For flow control, the client grants
 * credit: the number of further messages that the server may send. `PendingCall` extends this class instead of holding
 * an instance, so that a call needs only one object.
 */
import { countedRequestBytes, NO_BYTES, RequestKind, type Reply } from '#core/envelope/frames.js';
import {
  storePosition,
  type OutgoingCall,
  type StoredPosition,
} from '#core/envelope/outgoing-calls.js';
import { check } from '#core/invariants/checks.js';
import type { NewCall } from './session-types.js';

/** How many messages (about 256 KiB each) may be on their way, or unread by the caller. */
const WINDOW_MESSAGES = 8;
const NO_MESSAGES: readonly Uint8Array[] = Object.freeze([]);

export abstract class FlowControlledCall implements OutgoingCall {
  // The connection (`OutgoingCalls`) keeps its record of the call in these fields.
  begun = false;
  isServed = false;
  heldCredit = 0;
  isUnanswered = false;
  position: StoredPosition;
  readonly bytes: number;
  readonly isWatch: boolean;

  /**
   * Whether the caller gets each message as it arrives. `#messages` then has empty entries, which only count the
   * messages.
   */
  readonly streams: boolean;
  /** The messages received so far. Null before the first message, and for a watch. */
  #messages: Uint8Array[] | null = null;
  #credit = 0;
  #unreadCount = 0;

  constructor(request: Omit<NewCall, 'timeoutMs'>) {
    this.position = storePosition(request.position);
    this.bytes = countedRequestBytes(request);
    this.isWatch = request.kind === RequestKind.watch;
    this.streams = request.streams ?? false;
  }

  /**
   * Records a message and uses one credit. Message 0 discards the earlier messages. Returns false if a message was
   * skipped.
   */
  recordMessage({ number, payload }: Reply): boolean {
    if (!this.isWatch) {
      if (number === 0 || this.#messages === null) this.#messages = [];
      if (number !== this.#messages.length) return false;
      this.#messages.push(this.streams ? NO_BYTES : payload);
    }
    this.#credit -= 1;
    if (this.streams) this.#unreadCount += 1;
    return true;
  }

  onMessageTaken(): void {
    this.#unreadCount -= 1;
  }

  /** Returns the messages that belong to this result, or null if a message is missing. */
  messagesBefore({ number: count }: Reply): readonly Uint8Array[] | null {
    // With a count of 0, any stored messages are from an earlier attempt.
    if (count === 0 || this.isWatch) return NO_MESSAGES;
    return this.#messages?.length === count ? this.#messages : null;
  }

  /** Adds credit and returns the amount. To save requests, it adds no credit until half of the window is free. */
  replenishCredit(): number {
    const free = WINDOW_MESSAGES - this.#unreadCount - this.#credit;
    if (free < WINDOW_MESSAGES / 2) return 0;
    this.#credit += free;
    return free;
  }

  /** This holds for a read or a watch that is in flight and not settled. */
  checkCredit(): void {
    const used = this.#credit + this.#unreadCount;
    check('a call gets credit when half of its window is free', 2 * used > WINDOW_MESSAGES);
    check(
      'the credit of a call fits its window',
      this.#unreadCount >= 0 && this.#credit <= WINDOW_MESSAGES,
    );
  }

  /** Returns the credit for a new attempt. It is at least 1, because further grants wait for the first message. */
  protected resetCredit(): number {
    this.#credit = Math.max(1, WINDOW_MESSAGES - this.#unreadCount);
    return this.#credit;
  }
}
