/** A watch at one member of etcd. It gives the router what a node of Relevo gives: each message has the position from which another member continues. */
import {
  emptyReply,
  failure,
  Outcome,
  type Reply,
  type Request,
} from '../../../../../core/session/frames.js';
import { decode, encode, splitFields } from '../../../../../core/protobuf/index.js';
import {
  Position,
  WatchDetails,
  WatchRequest,
  WatchResponse,
  type ResponseHeader,
} from '../../../../../proto/generated/messages.js';
import { revisionOf, updateOf, type WatchUpdate } from '../../../api/core/watches/watch-updates.js';

/** In responses that concern all watches of a stream. */
const ALL_WATCHES = -1;

export interface WatchOptions {
  /** The newest revision that a client can know. */
  readonly newest: number;
  /** For `Position.seenEpoch`. */
  readonly epoch: number;
  /** Whether the member answers a request for the progress of all watches only after it has sent their events. */
  readonly isOrdered: boolean;
}

/** The stream to the member, and the router. */
export interface MemberWatchPorts {
  /** Sends an encoded WatchRequest. */
  send(request: Uint8Array): void;
  /** False: stops reading the responses of the member. */
  read(isReading: boolean): void;
  close(): void;
  /** The header of each response, as the member has sent it. */
  readonly saw: (header: ResponseHeader) => void;
  readonly reply: (reply: Reply) => void;
}

/** The first releases that always do this. The fixes in 3.4.25 and 3.5.8 were incomplete. */
const ORDERED: readonly (readonly [minor: number, patch: number])[] = [
  [4, 31],
  [5, 13],
];

/** `version`: such as `3.5.7`. */
export function hasOrderedProgress(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(Number);
  const since = ORDERED.find(([of]) => of === minor)?.[1] ?? 0;
  return major > 3 || (minor >= 4 && patch >= since);
}

export class MemberWatch {
  readonly #id: number;
  readonly #ports: MemberWatchPorts;
  readonly #options: WatchOptions;
  /** How many messages the router takes; it sets no limit if it begins with 0. */
  #credit: number;
  /** The next revision whose events were not sent; 0: not known yet. */
  #next: number;
  #isBegun: boolean;
  /** The member was behind when the watch began, so its next events are older than the watch. */
  #isLate = false;
  #isOver = false;

  /** Sends the request at once. Throws a `MalformedMessage` for its payload or its position. */
  constructor(
    { id, payload, position, credit }: Request,
    ports: MemberWatchPorts,
    options: WatchOptions,
  ) {
    const wanted = decode(WatchRequest, payload).createRequest;
    this.#id = id;
    this.#ports = ports;
    this.#options = options;
    this.#credit = credit === 0 ? Infinity : credit;
    const resumesAt = position === undefined ? 0 : decode(Position, position).revision;
    this.#isBegun = resumesAt > 0;
    this.#next = resumesAt || (wanted?.startRevision ?? 0);
    const createRequest = {
      ...wanted,
      key: wanted === undefined || wanted.key === '' ? '\0' : wanted.key,
      startRevision: this.#next,
      // The progress moves the position.
      progressNotify: true,
    };
    ports.send(encode(WatchRequest, { createRequest }));
  }

  /** 0 asks for a message, even if nothing has changed. */
  grant(credit: number): void {
    if (credit === 0) this.#askProgress();
    this.#credit += credit;
    if (this.#credit > 0) this.#ports.read(true);
  }

  /** Asks for the progress if the watch is behind this revision. Only the member's response moves the position. */
  catchUp(revision: number): void {
    const isBehind = this.#isBegun && this.#next <= revision;
    if (isBehind && this.#options.isOrdered && this.#credit > 0) this.#askProgress();
  }

  /** Ends the watch. The router keeps its call until it gets this result. */
  cancel(): void {
    this.end(failure(this.#id, Outcome.notDone, 'cancelled', 'the watch was cancelled'));
  }

  /** Ends the watch with this result, unless it has one. */
  end(result: Reply): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#ports.reply(result);
    this.#ports.close();
  }

  /** Takes an encoded WatchResponse of the member. */
  take(response: Uint8Array): void {
    const update = updateOf(response);
    if (update.header === undefined || this.#isOver) return;
    this.#ports.saw(update.header);
    if (update.canceled) {
      this.end(this.#resultOf(update));
      return;
    }
    const events = this.#isLate
      ? update.events.filter((event) => revisionOf(event) >= this.#next)
      : update.events;
    const newest = events.at(-1);
    if (newest !== undefined) {
      this.#next = revisionOf(newest) + 1;
      this.#isLate = false;
    } else if (update.events.length > 0) return;
    else this.#takeProgress(update);
    this.#pass(events, update);
  }

  #takeProgress({ created, revision, watchId }: WatchUpdate): void {
    const { newest, isOrdered } = this.#options;
    if (created) {
      this.#isLate = this.#next === 0 && revision < newest;
      this.#next ||= Math.max(revision, newest) + 1;
    } else if (watchId !== ALL_WATCHES || isOrdered) {
      this.#next = Math.max(this.#next, revision + 1);
    }
  }

  #pass(events: WatchUpdate['events'], { created, revision, watchId }: WatchUpdate): void {
    const reply = emptyReply(this.#id, Outcome.ok);
    reply.more = true;
    reply.number = this.#isBegun ? 1 : 0;
    const response = encode(WatchResponse, {
      // etcd gives its newest revision, but the client must know up to where it has all events.
      header: { revision: this.#next - 1 },
      events: events.flatMap((event) => splitFields(event).map(({ content }) => content)),
    });
    const details = encode(WatchDetails, {
      newestRevision: created ? Math.max(revision, this.#options.newest) : revision,
      isResponse: !created && watchId !== ALL_WATCHES,
    });
    reply.payload = new Uint8Array(response.length + details.length);
    reply.payload.set(response);
    reply.payload.set(details, response.length);
    // A copy, because the router keeps it until the next message.
    const position = {
      revision: this.#next,
      seenRevision: revision,
      seenEpoch: this.#options.epoch,
    };
    reply.position = encode(Position, position).slice();
    this.#isBegun = true;
    this.#credit -= 1;
    if (this.#credit <= 0) this.#ports.read(false);
    this.#ports.reply(reply);
  }

  /** A member that has restarted knows no logins. */
  #resultOf({ cancelReason, payload }: WatchUpdate): Reply {
    if (this.#isBegun && cancelReason.includes('invalid auth token')) {
      return failure(this.#id, Outcome.refused, 'login-expired', cancelReason);
    }
    return { ...emptyReply(this.#id, Outcome.ok), payload };
  }

  #askProgress(): void {
    this.#ports.send(encode(WatchRequest, { progressRequest: {} }));
  }
}
