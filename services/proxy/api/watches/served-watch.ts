/**
 * One watch of a `WatchStream`. It buffers events until they may be sent, and groups them as etcd does, because clients
 * depend on that. Each new revision is one response. *Past* revisions, from before the creation of the watch, are
 * gathered into responses of up to 1,000. Source: etcd's server/storage/mvcc/watchable_store.go.
 */
import type { Int64 } from '#core/protobuf/index.js';
import type { WatchCreateRequest } from '#proto/generated/messages.js';
import { check, checkEqual } from '#core/invariants/checks.js';
import { groupByRevision, type EventGroup, type WatchUpdate } from './watch-updates.js';

/** etcd's `watchBatchMaxRevs`. */
const PAST_REVISIONS_MAX = 1_000;
/** Past events are sent early if a watch has gathered this many bytes, or gets no more memory. */
const GATHERED_BYTES_MAX = 16 * 1024 * 1024;
/**
 * An *update* (a message of the back end) is split into one response per revision. After this many splits, counted over
 * all watches that get the update, a response has several revisions, as for a slow watch in etcd.
 */
const SPLITS_MAX = 256;

export class ServedWatch {
  /** The id that the client knows. */
  readonly id: Int64;
  readonly request: WatchCreateRequest;
  /** The newest revision when the watch was created. */
  readonly createdRevision: number;
  /** A paused watch resumes with this part of its `Position`. It lets the back end notice a replaced cluster. */
  seen: { readonly seenRevision: number; readonly seenEpoch: number } | undefined;
  /** All events up to this revision have arrived. */
  revision: number;
  /** The client knows that it has all events up to this revision. */
  reportedRevision: number;
  /** True if the watch has sent no events in this interval of the progress notifications. */
  isIdle = true;
  /** True if the watch's next message without events becomes a progress notification. */
  isProgressDue = false;
  /** How many of its messages are not acknowledged to the back end yet, because their events must wait. */
  unacknowledged = 0;
  readonly #onWritten: (update: WatchUpdate) => void;
  /** The updates that the buffered events come from, the oldest first. */
  readonly #bufferedUpdates: WatchUpdate[] = [];
  /** The buffered events, the oldest first. A large revision has several groups. */
  #buffered: EventGroup[] = [];
  #callId: number | null;
  #gatheredBytes = 0;

  /** `onWritten` gets each received update when none of its events is buffered any more. */
  constructor(
    id: Int64,
    callId: number,
    request: WatchCreateRequest,
    firstUpdate: WatchUpdate,
    onWritten: (update: WatchUpdate) => void,
  ) {
    this.id = id;
    this.#callId = callId;
    this.request = request;
    // A start revision of 0 means "from now on".
    this.createdRevision =
      request.startRevision === 0 ? firstUpdate.revision : firstUpdate.newestRevision;
    this.revision = this.reportedRevision = firstUpdate.revision;
    this.#onWritten = onWritten;
  }

  /** The id of its call at the back end. It is null while the watch is paused for lack of memory. */
  get callId(): number | null {
    return this.#callId;
  }

  /** Whether the watch has reached its start revision and `createdRevision`, and has sent all complete revisions. */
  get isSynced(): boolean {
    const { revision, createdRevision, request } = this;
    return !this.holdsEvents && revision >= createdRevision && revision >= request.startRevision;
  }

  /** Whether events of complete revisions wait here. */
  get holdsEvents(): boolean {
    return (this.#buffered[0]?.revision ?? Infinity) <= this.revision;
  }

  /** The memory of the buffered events. */
  get bufferedBytes(): number {
    return this.#bufferedUpdates.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  }

  /** Whether the watch waits for further past events, to send them together. */
  get isGathering(): boolean {
    return this.#gatheredBytes > 0;
  }

  /** Handles a message of the back end. Returns the responses that are due, none of them after revision `limit`. */
  receive(update: WatchUpdate, limit: number): EventGroup[] {
    // After a fragment, more events of its last revision may follow.
    const completeRevision = update.fragment ? update.revision - 1 : update.revision;
    this.revision = Math.max(this.revision, completeRevision);
    // `isResponse` marks a response of etcd, whose events are already grouped.
    if (update.isResponse && this.#buffered.length === 0 && update.newestRevision <= limit) {
      this.#onWritten(update);
      if (update.events.length === 0) return [];
      return [{ revision: update.newestRevision, events: update.events }];
    }
    if (update.events.length > 0) this.#bufferedUpdates.push(update);
    else this.#onWritten(update);
    const groups = groupByRevision(update);
    for (const group of groups) this.#buffered.push(group);
    if (this.#gather(update)) return [];
    const splits = Math.max(0, groups.length - 1);
    const maySplit = update.splits + splits <= SPLITS_MAX;
    if (maySplit) update.splits += splits;
    return this.release(limit, maySplit ? 1 : PAST_REVISIONS_MAX);
  }

  /** Returns the complete revisions up to `limit` as responses, each with at most `newRevisionsMax` new revisions. */
  release(limit: number, newRevisionsMax = 1): EventGroup[] {
    this.#gatheredBytes = 0;
    const lastRevision = Math.min(limit, this.revision);
    const firstWaiting = this.#buffered.findIndex(({ revision }) => revision > lastRevision);
    const ready = this.#buffered.splice(0, firstWaiting < 0 ? this.#buffered.length : firstWaiting);
    this.#releaseUpdates();
    const isPast = (ready[0]?.revision ?? Infinity) <= this.createdRevision;
    const responses = mergeGroups(ready, isPast ? PAST_REVISIONS_MAX : newRevisionsMax);
    // Only the last batch of past events may report `lastRevision`: the client resumes after the reported revision.
    const last = isPast ? responses.pop() : undefined;
    if (last === undefined) return responses;
    return [...responses, { revision: lastRevision, events: last.events }];
  }

  /** Records that the call was cancelled, because the watch pauses or ends. */
  forgetCall(): void {
    this.#callId = null;
  }

  /** Ends a pause. The messages of the old call need no acknowledgement. */
  resume(callId: number): void {
    this.#callId = callId;
    this.unacknowledged = 0;
  }

  /** Forgets the events of a revision that is not complete, because a new call sends that whole revision again. */
  dropIncomplete(): void {
    this.#buffered = this.#buffered.filter(({ revision }) => revision <= this.revision);
    this.#releaseUpdates();
  }

  clear(): void {
    this.#gatheredBytes = 0;
    this.#buffered = [];
    this.#releaseUpdates();
  }

  get bufferedUpdates(): readonly WatchUpdate[] {
    return this.#bufferedUpdates;
  }

  checkInvariants(): void {
    const hasEvents = this.#buffered.length > 0;
    checkEqual(
      'a watch keeps updates only for their events',
      this.#bufferedUpdates.length > 0,
      hasEvents,
    );
    if (this.callId !== null && !this.holdsEvents)
      checkEqual('a watch acknowledges what it has written', this.unacknowledged, 0);
  }

  checkAtRest(): void {
    check('a watch has written all its events', this.#buffered.length === 0 && !this.isGathering);
    check('no watch is paused', this.callId !== null);
  }

  /** Counts the update if it has past events. Returns true if the watch should wait for more past events. */
  #gather({ payload, events }: WatchUpdate): boolean {
    if (this.revision >= this.createdRevision || this.#buffered.length === 0) return false;
    if (events.length > 0) this.#gatheredBytes += payload.length;
    return this.#buffered.length < PAST_REVISIONS_MAX && this.#gatheredBytes < GATHERED_BYTES_MAX;
  }

  #releaseUpdates(): void {
    const oldest = this.#buffered[0]?.revision ?? Infinity;
    const firstNeeded = this.#bufferedUpdates.findIndex(({ revision }) => revision >= oldest);
    const writtenCount = firstNeeded < 0 ? this.#bufferedUpdates.length : firstNeeded;
    this.#bufferedUpdates.splice(0, writtenCount).forEach(this.#onWritten);
  }
}

/** Merges groups into batches of at most `revisionsMax` whole revisions. Each batch carries its last revision. */
function mergeGroups(groups: EventGroup[], revisionsMax: number): EventGroup[] {
  if (groups.length <= 1) return groups;
  const batches: EventGroup[][] = [];
  let revisionCount = 0;
  for (const [index, group] of groups.entries()) {
    const startsRevision = group.revision !== groups[index - 1]?.revision;
    if (startsRevision && revisionCount % revisionsMax === 0) batches.push([]);
    if (startsRevision) revisionCount += 1;
    batches.at(-1)?.push(group);
  }
  return batches.map((batch) => ({
    revision: batch.at(-1)?.revision ?? 0,
    events: batch.flatMap(({ events }) => events),
  }));
}
