/**
 * Translates one watch at a member of etcd into the messages that the router expects from a node. Each message gets a
 * *position*, from which another member can resume the watch. So a watch survives the loss of its member without
 * missing or repeating an event. ../watch-reader.ts connects this class to a gRPC stream.
 */
import {
  emptyReply,
  failure,
  NO_BYTES,
  Outcome,
  type Reply,
  type Request,
} from '../../../../../core/session/frames.js';
import { decode, encode, totalLength } from '../../../../../core/protobuf/index.js';
import {
  Position,
  WatchDetails,
  WatchRequest,
  WatchResponse,
  type ResponseHeader,
} from '../../../../../proto/generated/messages.js';
import {
  readEventRevision,
  parseUpdate,
  type WatchUpdate,
} from '../../../api/core/watches/watch-updates.js';

/** etcd uses this watch id in responses that concern all watches of a stream. */
const ALL_WATCHES = -1;
/** The fragments of one response of etcd are joined up to this size. Then its complete revisions go ahead. */
const JOINED_BYTES_MAX = 2 * 1024 * 1024;

export interface WatchOptions {
  /** The newest revision that a client can know. */
  readonly newest: number;
  /** A number that rises when etcd is wiped or restored (history.ts). It goes into each position. */
  readonly epoch: number;
  /** Whether the member answers a request for the progress of all watches only after it has sent their events. */
  readonly isOrdered: boolean;
}

/** The stream to the member, and the router. */
export interface MemberWatchPorts {
  /** Sends an encoded WatchRequest. */
  send(request: Uint8Array): void;
  /** Resumes or pauses the reading of the member's responses. */
  read(isReading: boolean): void;
  close(): void;
  /** Gets the header of each response, as the member has sent it. */
  readonly recordHeader: (header: ResponseHeader) => void;
  readonly reply: (reply: Reply) => void;
}

export class MemberWatch {
  readonly #requestId: number;
  readonly #ports: MemberWatchPorts;
  readonly #options: WatchOptions;
  readonly #clientRequest: WatchRequest['createRequest'];
  /** Flow control: how many more messages the router accepts. A request with credit 0 means no limit. */
  #credit: number;
  /** The first revision whose events were not sent yet. It is 0 until it is known. */
  #nextRevision: number;
  #hasSentFirstMessage: boolean;
  /** The member was behind when the watch began, so its next events are older than the watch. */
  #skipsOldEvents = false;
  /** The events of the fragments that are not forwarded yet. */
  #heldEvents: Uint8Array[] = [];
  /** The size of the fragments since the last search for complete revisions. */
  #joinedBytes = 0;
  #hasEnded = false;

  /** Throws a `MalformedMessage` if its payload or its position can't be decoded. */
  constructor(
    { id, payload, position, credit }: Request,
    ports: MemberWatchPorts,
    options: WatchOptions,
  ) {
    const clientRequest = decode(WatchRequest, payload).createRequest;
    this.#requestId = id;
    this.#ports = ports;
    this.#options = options;
    this.#credit = credit === 0 ? Infinity : credit;
    const resumeRevision = position === undefined ? 0 : decode(Position, position).revision;
    this.#hasSentFirstMessage = resumeRevision > 0;
    this.#nextRevision = resumeRevision || (clientRequest?.startRevision ?? 0);
    this.#clientRequest = clientRequest;
  }

  /** The size of the events of a revision that has not arrived completely. */
  get heldBytes(): number {
    return totalLength(this.#heldEvents);
  }

  /** Forgets an incomplete revision, because its stream was closed. */
  dropIncomplete(): void {
    this.#heldEvents = [];
    this.#joinedBytes = 0;
  }

  /** Starts or resumes the watch on a new stream. With `fragment`, etcd splits its large responses. */
  start(fragment: boolean): void {
    const clientRequest = this.#clientRequest;
    const createRequest = {
      ...clientRequest,
      // As in etcd, an empty key stands for the smallest key.
      key: clientRequest === undefined || clientRequest.key === '' ? '\0' : clientRequest.key,
      startRevision: this.#nextRevision,
      // Progress notifications keep the position of an idle watch up to date.
      progressNotify: true,
      fragment,
    };
    this.#ports.send(encode(WatchRequest, { createRequest }));
  }

  /** Allows more messages. A credit of 0 asks for a message, even if nothing has changed. */
  grant(credit: number): void {
    if (credit === 0) this.#requestProgress();
    this.#credit += credit;
    if (this.#credit > 0) this.#ports.read(true);
  }

  /** Asks for the progress if the watch is behind this revision. Only the member's response moves the position. */
  catchUp(revision: number): void {
    const isBehind = this.#hasSentFirstMessage && this.#nextRevision <= revision;
    if (isBehind && this.#options.isOrdered && this.#credit > 0) this.#requestProgress();
  }

  /** Ends the watch. The router keeps its call until it gets this result. */
  cancel(): void {
    this.end(failure(this.#requestId, Outcome.notDone, 'cancelled', 'the watch was cancelled'));
  }

  /** Ends the watch with this result, unless it has already ended. */
  end(result: Reply): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#ports.reply(result);
    this.#ports.close();
  }

  /** Handles an encoded WatchResponse of the member. */
  receive(response: Uint8Array): void {
    const update = parseUpdate(response);
    if (update.header === undefined || this.#hasEnded) return;
    this.#ports.recordHeader(update.header);
    if (update.canceled) {
      this.end(this.#toResult(update));
      return;
    }
    const joined = this.#joinFragments(update);
    if (joined !== null) this.#receiveRevisions(joined);
  }

  /** Returns an update with only complete revisions, because a watch can resume only between two, or null for none. */
  #joinFragments(update: WatchUpdate): WatchUpdate | null {
    const held = this.#heldEvents;
    if (!update.fragment && held.length === 0) return update;
    for (const event of update.events) held.push(event);
    this.#joinedBytes += update.payload.length;
    if (update.fragment && this.#joinedBytes < JOINED_BYTES_MAX) return null;
    this.#joinedBytes = 0;
    if (!update.fragment) return { ...update, events: held.splice(0) };
    const incomplete = readEventRevision(held.at(-1) ?? NO_BYTES);
    const completeCount = held.findIndex((event) => readEventRevision(event) === incomplete);
    if (completeCount <= 0) return null;
    return { ...update, revision: incomplete - 1, events: held.splice(0, completeCount) };
  }

  #receiveRevisions(update: WatchUpdate): void {
    const events = this.#skipsOldEvents
      ? update.events.filter((event) => readEventRevision(event) >= this.#nextRevision)
      : update.events;
    // If all events were skipped, nothing is forwarded. A response that had no events is a progress report.
    const lastEvent = events.at(-1);
    if (lastEvent !== undefined) {
      this.#nextRevision = readEventRevision(lastEvent) + 1;
      this.#skipsOldEvents = false;
    } else if (update.events.length > 0) return;
    else this.#recordProgress(update);
    this.#forward(events, update);
  }

  #recordProgress({ created, revision, watchId }: WatchUpdate): void {
    const { newest, isOrdered } = this.#options;
    if (created) {
      // A watch without a start revision begins after the newest revision known to clients, even if the member lags.
      this.#skipsOldEvents = this.#nextRevision === 0 && revision < newest;
      this.#nextRevision ||= Math.max(revision, newest) + 1;
    } else if (watchId !== ALL_WATCHES || isOrdered) {
      this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
    }
  }

  #forward(events: WatchUpdate['events'], { created, revision, watchId }: WatchUpdate): void {
    const reply = emptyReply(this.#requestId, Outcome.ok);
    reply.more = true;
    // The session protocol numbers the first message of a watch 0, and all later ones 1.
    reply.number = this.#hasSentFirstMessage ? 1 : 0;
    const response = encode(WatchResponse, {
      // etcd gives its newest revision, but the client must know up to where it has all events.
      header: { revision: this.#nextRevision - 1 },
    });
    const details = encode(WatchDetails, {
      newestRevision: created ? Math.max(revision, this.#options.newest) : revision,
      isResponse: !created && watchId !== ALL_WATCHES,
    });
    // Concatenated protobuf messages merge, so the reader decodes both types from the same bytes.
    const parts = [response, ...events, details];
    reply.payload = new Uint8Array(totalLength(parts));
    let offset = 0;
    for (const part of parts) {
      reply.payload.set(part, offset);
      offset += part.length;
    }
    // The position is copied out of the encoder's buffer, because the router keeps it until the next message.
    const position = {
      revision: this.#nextRevision,
      seenRevision: revision,
      seenEpoch: this.#options.epoch,
    };
    reply.position = encode(Position, position).slice();
    this.#hasSentFirstMessage = true;
    this.#credit -= 1;
    if (this.#credit <= 0) this.#ports.read(false);
    this.#ports.reply(reply);
  }

  /** Converts a cancellation by the member. A restarted member knows no tokens, so the client must log in again. */
  #toResult({ cancelReason, payload }: WatchUpdate): Reply {
    if (this.#hasSentFirstMessage && cancelReason.includes('invalid auth token')) {
      return failure(this.#requestId, Outcome.refused, 'login-expired', cancelReason);
    }
    return { ...emptyReply(this.#requestId, Outcome.ok), payload };
  }

  #requestProgress(): void {
    this.#ports.send(encode(WatchRequest, { progressRequest: {} }));
  }
}
