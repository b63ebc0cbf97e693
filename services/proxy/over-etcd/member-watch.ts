/** A watch at one member of etcd. Each message has the position from which another member continues. */
import type { ClientDuplexStream } from '@grpc/grpc-js';
import { emptyReply, Outcome, type Reply, failure } from '../../../core/call/frames.js';
import { WatchCreateRequest } from '../../../proto/generated/etcd/rpc.js';
import { Event, WatchRequest, WatchResponse } from '../../../proto/generated/etcd/passing.js';
import { LOGIN_LOST } from '../etcd/watch-service.js';
import { payloadOf, type EtcdCall } from './call.js';
import { replyFor } from './failures.js';

/** The method in the payload of a watch that has begun at another member. */
const RESUMED = 'Watch/Resume';
/** In answers that concern all watches of a stream. */
const ALL_WATCHES = -1;

export interface WatchOptions {
  /** The newest revision that a client can know. */
  readonly newest: number;
  /** Whether the member answers a request for the progress of all watches only after it has sent their events. */
  readonly isOrdered: boolean;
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

const revisionOf = (event: Uint8Array): number => Event.decode(event).kv?.modRevision ?? 0;

export class MemberWatch {
  readonly #id: number;
  readonly #request: WatchCreateRequest;
  readonly #stream: ClientDuplexStream<Uint8Array, Uint8Array>;
  readonly #reply: (reply: Reply) => void;
  /** How many messages the router takes; it sets no limit if it begins with 0. */
  #credit: number;
  /** The next revision whose events were not sent; 0: not known yet. */
  #next: number;
  #isBegun: boolean;
  /** The member was behind when the watch began, so its next events are older than the watch. */
  #isLate = false;
  #isOver = false;
  readonly #options: WatchOptions;

  constructor(
    id: number,
    { method, message }: EtcdCall,
    credit: number,
    stream: ClientDuplexStream<Uint8Array, Uint8Array>,
    reply: (reply: Reply) => void,
    options: WatchOptions,
  ) {
    this.#options = options;
    this.#id = id;
    this.#request = WatchCreateRequest.decode(message);
    this.#credit = credit === 0 ? Infinity : credit;
    this.#next = this.#request.startRevision;
    this.#isBegun = method === RESUMED;
    this.#stream = stream;
    this.#reply = reply;
    stream.on('data', (response: Uint8Array) => this.#take(response));
    stream.on('error', (error) => this.#end(replyFor(id, error, false)));
    stream.on('end', () => this.#end(replyFor(id, { details: 'stream terminated' }, false)));
    this.#send('createRequest', message);
  }

  /** 0 asks for a message, even if nothing has changed. */
  grant(credit: number): void {
    if (credit === 0) this.#send('progressRequest', new Uint8Array(0));
    this.#credit += credit;
    if (this.#credit > 0) this.#stream.resume();
  }

  /** Asks for the progress if the watch is behind this revision. Only the member's answer moves the position. */
  catchUp(revision: number): void {
    const isBehind = this.#isBegun && this.#next <= revision;
    if (isBehind && this.#options.isOrdered && this.#credit > 0) {
      this.#send('progressRequest', new Uint8Array(0));
    }
  }

  /** Ends the watch. The router keeps its call until it gets this result. */
  cancel(): void {
    this.#end(failure(this.#id, Outcome.notDone, 'cancelled', 'the watch was cancelled'));
    this.#stream.cancel();
  }

  #send($case: 'createRequest' | 'progressRequest', value: Uint8Array): void {
    this.#stream.write(WatchRequest.encode({ requestUnion: { $case, value } }).finish());
  }

  #take(message: Uint8Array): void {
    const response = WatchResponse.decode(message);
    const { header, watchId, created, canceled, cancelReason } = response;
    if (header === undefined) return;
    if (canceled) {
      const isLoginLost = this.#isBegun && cancelReason.includes('invalid auth token');
      const last = isLoginLost
        ? failure(this.#id, Outcome.refused, 'invalid', cancelReason)
        : emptyReply(this.#id, Outcome.ok);
      if (isLoginLost) last.code = LOGIN_LOST;
      else last.payload = message;
      this.#end(last);
      this.#stream.cancel();
      return;
    }
    const events = this.#isLate
      ? response.events.filter((event) => this.#isNew(event))
      : response.events;
    const [newest] = events.slice(-1);
    if (newest !== undefined) {
      this.#next = revisionOf(newest) + 1;
      this.#isLate = false;
    } else if (response.events.length > 0) return;
    else if (created) {
      this.#isLate = this.#next === 0 && header.revision < this.#options.newest;
      this.#next ||= Math.max(header.revision, this.#options.newest) + 1;
    } else if (watchId !== ALL_WATCHES || this.#options.isOrdered) {
      this.#next = Math.max(this.#next, header.revision + 1);
    }
    // etcd gives its newest revision, but the client must know up to where it has all events.
    const told = { ...response, events, header: { ...header, revision: this.#next - 1 } };
    const reply = emptyReply(this.#id, Outcome.ok);
    reply.more = true;
    reply.number = this.#isBegun ? 1 : 0;
    reply.payload = WatchResponse.encode(told).finish();
    const rest = WatchCreateRequest.encode({
      ...this.#request,
      startRevision: this.#next,
    }).finish();
    reply.position = payloadOf({ method: RESUMED, message: rest });
    this.#isBegun = true;
    this.#credit -= 1;
    if (this.#credit <= 0) this.#stream.pause();
    this.#reply(reply);
  }

  #isNew(event: Uint8Array): boolean {
    return revisionOf(event) >= this.#next;
  }

  #end(reply: Reply): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#reply(reply);
  }
}
