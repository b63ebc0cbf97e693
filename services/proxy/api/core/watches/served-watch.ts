/**
 * One watch of a stream. It holds events until they may be sent, and groups them as etcd does: one response for each new revision, and
 * one for up to 1,000 past revisions. Source: server/storage/mvcc/watchable_store.go.
 */
import type { Int64 } from '../../../../../core/protobuf/index.js';
import type { WatchCreateRequest } from '../../../../../proto/generated/messages.js';
import { groupsOf, type EventGroup, type WatchUpdate, type WatchUpdates } from './watch-updates.js';

/** etcd's `watchBatchMaxRevs`. */
const PAST_REVISIONS_MAX = 1_000;
/** Past events are sent earlier if one watch, or all watches of the proxy, have gathered so many bytes. */
const GATHERED_BYTES_MAX = 16 * 1024 * 1024;
const ALL_GATHERED_BYTES_MAX = 64 * 1024 * 1024;
/** Limits the work for one update. Above it, a response has several revisions, as when a watch of etcd falls behind. */
const SPLITS_MAX = 256;

export class ServedWatch {
  /** The id that the client knows. */
  readonly id: Int64;
  readonly request: WatchCreateRequest;
  /** The newest revision when the watch was created. */
  readonly createdAt: number;
  /** Of its call at the back end; 0: it has none, because the proxy had no room for its events. */
  callId: number;
  /** All events up to this revision have arrived. */
  revision: number;
  /** The client knows that it has all events up to this revision. */
  told: number;
  /** It has sent no events in this interval of the progress notifications. */
  isQuiet = true;
  /** Its next message without events becomes a progress notification. */
  owesProgress = false;
  /** Its last message is not taken yet, because its events must wait. */
  isUntaken = false;
  readonly #shared: Pick<WatchUpdates, 'gatheredBytes'>;
  /** The oldest first. A large revision has several groups. */
  #held: EventGroup[] = [];
  #gatheredBytes = 0;

  /** `first`: the first message of the call. */
  constructor(
    id: Int64,
    callId: number,
    request: WatchCreateRequest,
    first: WatchUpdate,
    shared: Pick<WatchUpdates, 'gatheredBytes'>,
  ) {
    this.id = id;
    this.callId = callId;
    this.request = request;
    this.createdAt = request.startRevision === 0 ? first.revision : first.newestRevision;
    this.revision = this.told = first.revision;
    this.#shared = shared;
  }

  /** Whether it has sent all events up to `revision`, which is neither in the past of the watch nor before its start. */
  get isSynced(): boolean {
    const { revision, createdAt, request } = this;
    return !this.holdsEvents && revision >= createdAt && revision >= request.startRevision;
  }

  /** Whether events of complete revisions wait here. */
  get holdsEvents(): boolean {
    return (this.#held[0]?.revision ?? Infinity) <= this.revision;
  }

  /** Whether it waits for further past events, to send them together. */
  get isGathering(): boolean {
    return this.#gatheredBytes > 0;
  }

  /** Takes a message. Returns the responses that are due, each with the revision for its header, and none after revision `limit`. */
  take(update: WatchUpdate, limit: number): EventGroup[] {
    this.revision = Math.max(
      this.revision,
      update.fragment ? update.revision - 1 : update.revision,
    );
    if (update.isResponse && this.#held.length === 0 && update.newestRevision <= limit) {
      return update.events.length === 0
        ? []
        : [{ revision: update.newestRevision, events: update.events }];
    }
    const groups = groupsOf(update);
    for (const group of groups) this.#held.push(group);
    if (this.#gathers(update)) return [];
    const splits = Math.max(0, groups.length - 1);
    const maySplit = update.splits + splits <= SPLITS_MAX;
    if (maySplit) update.splits += splits;
    return this.release(limit, maySplit ? 1 : PAST_REVISIONS_MAX);
  }

  /** Returns the complete revisions up to `limit`, as responses. `newRevisionsMax`: how many new revisions one response may have. */
  release(limit: number, newRevisionsMax = 1): EventGroup[] {
    this.#stopGathering();
    const end = Math.min(limit, this.revision);
    const later = this.#held.findIndex(({ revision }) => revision > end);
    const ready = this.#held.splice(0, later < 0 ? this.#held.length : later);
    const isPast = (ready[0]?.revision ?? Infinity) <= this.createdAt;
    const responses = joined(ready, isPast ? PAST_REVISIONS_MAX : newRevisionsMax);
    // The header of past events has the newest revision, but only if no events before that are missing.
    const last = isPast ? responses.pop() : undefined;
    return last === undefined ? responses : [...responses, { revision: end, events: last.events }];
  }

  /** Forgets the events of a revision that is not complete, because a new call sends all of it. */
  dropIncomplete(): void {
    this.#held = this.#held.filter(({ revision }) => revision <= this.revision);
  }

  /** Forgets the events that it holds. */
  clear(): void {
    this.#stopGathering();
    this.#held = [];
  }

  #gathers({ payload, events }: WatchUpdate): boolean {
    if (this.revision >= this.createdAt || this.#held.length === 0) return false;
    const bytes = events.length === 0 ? 0 : payload.length;
    this.#gatheredBytes += bytes;
    this.#shared.gatheredBytes += bytes;
    return (
      this.#held.length < PAST_REVISIONS_MAX &&
      this.#gatheredBytes < GATHERED_BYTES_MAX &&
      this.#shared.gatheredBytes < ALL_GATHERED_BYTES_MAX
    );
  }

  #stopGathering(): void {
    this.#shared.gatheredBytes -= this.#gatheredBytes;
    this.#gatheredBytes = 0;
  }
}

/** Joins groups, so that each has whole revisions, and at most `revisionsMax`. It gets the last of its revisions. */
function joined(groups: EventGroup[], revisionsMax: number): EventGroup[] {
  if (groups.length <= 1) return groups;
  const runs: EventGroup[][] = [];
  let revisions = 0;
  for (const [at, group] of groups.entries()) {
    const isNext = group.revision !== groups[at - 1]?.revision;
    if (isNext && revisions++ % revisionsMax === 0) runs.push([]);
    runs.at(-1)?.push(group);
  }
  return runs.map((run) => ({
    revision: run.at(-1)?.revision ?? 0,
    events: run.flatMap(({ events }) => events),
  }));
}
