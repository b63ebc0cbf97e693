/**
 * Decides when a `WatchStream` reports *progress*: a response without events, which says that the client has all events
 * up to a revision. A client resumes from there, so an idle watch does not fall behind a compaction.
 *
 * Progress is reported at an interval, on request, and before the stream ends. The conditions are etcd's. A request
 * starts a *round*, which brings all watches of the stream to one revision (progress-round.ts). Times are in
 * milliseconds.
 */
import { check } from '#core/invariants/checks.js';
import type { CallPorts, Headers } from '../machine.js';
import { ProgressRound } from './progress-round.js';
import type { ServedWatch } from './served-watch.js';
import type { WatchResponses } from './watch-responses.js';
import type { WatchUpdate } from './watch-updates.js';

/** If a `ProgressRound` takes longer, its requests may get no response, as in etcd when a watch is behind. */
const ROUND_MS_MAX = 3_000;
/** The timeout of the last round, which runs when the proxy shuts down. */
const LAST_ROUND_MS_MAX = 500;
/** Further requests that wait for the same round get no response of their own. */
const WAITING_REQUESTS_MAX = 32;

export interface ProgressDependencies {
  readonly ports: Pick<CallPorts, 'askProgress'>;
  readonly headers: Headers;
  readonly responses: WatchResponses;
  /** The watches whose creation was confirmed to the client. */
  readonly watches: ReadonlyMap<unknown, ServedWatch>;
  /** The interval of progress notifications. */
  readonly intervalMs: number;
  /** It is called when `limit` has risen. */
  readonly sendHeldEvents: () => void;
}

export class WatchProgress {
  readonly #dependencies: ProgressDependencies;
  #nextPollAt = Infinity;
  #round: ProgressRound | null = null;
  /** The number of requests that the round answers, and of the requests that came after its start. */
  #requestsInRound = 0;
  #requestsWaiting = 0;
  /** True if the stream ends after this round. */
  #isStopping = false;
  #hasStopped = false;

  constructor(dependencies: ProgressDependencies) {
    this.#dependencies = dependencies;
  }

  /** Events after this revision must wait for the end of the round. With Infinity, no event must wait. */
  get limit(): number {
    return this.#round?.limit ?? Infinity;
  }

  get deadline(): number {
    return Math.min(this.#nextPollAt, this.#round?.deadline ?? Infinity);
  }

  /** Whether the last round after `stop` has ended. */
  get hasStopped(): boolean {
    return this.#hasStopped;
  }

  /** Adds a watch whose creation was just confirmed to the client. */
  add(watch: ServedWatch, now: number): void {
    if (watch.request.progressNotify)
      this.#nextPollAt = Math.min(this.#nextPollAt, now + this.#dependencies.intervalMs);
    const { limit } = this;
    this.#round?.add(watch);
    // Adding a watch has removed the round's limit, so the waiting events may go.
    if (limit < Infinity) this.#dependencies.sendHeldEvents();
  }

  forget(watch: ServedWatch): void {
    this.#round?.forget(watch);
  }

  /** Handles the client's request for the progress of all watches. */
  request(): void {
    if (this.#mayReport(this.#dependencies.headers.revision))
      this.#requestsWaiting = Math.min(WAITING_REQUESTS_MAX, this.#requestsWaiting + 1);
  }

  /** Call this after the watch has handled a message of the back end. Sends a progress notification if one is due. */
  recordUpdate(watch: ServedWatch, { events, isResponse }: WatchUpdate, now: number): void {
    this.#round?.recordUpdate(watch, now);
    // `isResponse` marks a message from etcd. etcd sends its own notifications, and each of them replaces the proxy's
    // next notification.
    const isDue = watch.isProgressDue || (isResponse && watch.request.progressNotify);
    watch.isProgressDue = false;
    if (events.length > 0 || isResponse) watch.isIdle = false;
    if (isDue && events.length === 0 && watch.isSynced && watch.revision <= this.limit) {
      this.#dependencies.responses.writeProgress(watch);
    }
  }

  /** Starts a last round, which gets the newest progress of each watch for `reportAll`. */
  stop(now: number): void {
    const { watches, headers, sendHeldEvents } = this.#dependencies;
    const newest = headers.revision;
    const started = [...watches.values()].filter(({ request }) => request.startRevision <= newest);
    this.#isStopping = true;
    this.#startRound(started, now + LAST_ROUND_MS_MAX);
    sendHeldEvents();
  }

  /** Reports the progress of each watch, just before the stream ends. */
  reportAll(): void {
    const { watches, responses } = this.#dependencies;
    for (const watch of watches.values()) {
      if (!watch.holdsEvents && watch.revision > watch.reportedRevision)
        responses.writeProgress(watch);
    }
  }

  /** Starts and ends rounds and intervals. Call it after each event. */
  step(now: number): void {
    if (now >= this.#nextPollAt) this.#pollIdleWatches(now);
    if (this.#round !== null) this.#continueRound(this.#round, now);
    if (this.#round !== null || this.#requestsWaiting === 0 || this.#isStopping) return;
    const { watches, headers } = this.#dependencies;
    this.#requestsInRound = this.#requestsWaiting;
    this.#requestsWaiting = 0;
    if (this.#mayReport(headers.revision)) this.#startRound(watches.values(), now + ROUND_MS_MAX);
  }

  checkInvariants(): void {
    const { watches } = this.#dependencies;
    this.#round?.checkInvariants(watches);
    if (this.#requestsWaiting > 0)
      check('a progress request waits only for a round', this.#round !== null);
    if ([...watches.values()].some(({ request }) => request.progressNotify))
      check('the next progress notification is planned', this.#nextPollAt < Infinity);
  }

  checkAtRest(): void {
    check('the round for the progress has ended', this.#round === null);
  }

  #startRound(watches: Iterable<ServedWatch>, endsAt: number): void {
    const newest = this.#dependencies.headers.revision;
    this.#round = new ProgressRound(watches, newest, endsAt, this.#requestProgress);
  }

  #continueRound(round: ProgressRound, now: number): void {
    const { watches, responses, sendHeldEvents } = this.#dependencies;
    round.tick(now);
    // All watches have caught up with the cluster. Now choose the common revision that they must reach.
    if (round.isReached && round.limit === Infinity && !this.#isStopping) {
      const started = [...watches.values()].filter(
        ({ revision, request }) => revision >= request.startRevision,
      );
      round.chooseLimit(started, responses.reportedRevision);
    }
    if (!round.isReached && now < round.endsAt) return;
    if (this.#isStopping) this.#hasStopped = true;
    else this.#answerRequests(round.limit);
    this.#round = null;
    if (round.limit < Infinity) sendHeldEvents();
  }

  /** Answers with the revision of the slowest watch, unless the client has already seen a later revision. */
  #answerRequests(limit: number): void {
    const { watches, responses } = this.#dependencies;
    let revision = limit;
    for (const watch of watches.values()) {
      revision = Math.min(revision, watch.isGathering ? watch.reportedRevision : watch.revision);
    }
    if (revision < responses.reportedRevision || !this.#mayReport(revision)) return;
    for (let left = this.#requestsInRound; left > 0; left--)
      responses.writeStreamProgress(watches.values(), revision);
  }

  /** Whether there are watches, and none starts after `revision`. The client would resume such a watch too early. */
  #mayReport(revision: number): boolean {
    const { watches } = this.#dependencies;
    for (const { request } of watches.values()) if (request.startRevision > revision) return false;
    return watches.size > 0;
  }

  #pollIdleWatches(now: number): void {
    const { watches, intervalMs } = this.#dependencies;
    this.#nextPollAt = now + intervalMs;
    for (const watch of watches.values()) {
      if (!watch.request.progressNotify) continue;
      watch.isProgressDue = watch.isIdle;
      watch.isIdle = true;
      if (watch.isProgressDue) this.#requestProgress(watch);
    }
  }

  readonly #requestProgress = ({ callId }: ServedWatch): void => {
    if (callId !== null) this.#dependencies.ports.askProgress(callId);
  };
}
