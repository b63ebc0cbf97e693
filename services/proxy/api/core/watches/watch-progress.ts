/** When a watch stream reports progress: at an interval, on request, and before it ends. The conditions are etcd's. */
import type { CallPorts, Headers } from '../machine.js';
import { ProgressRound } from './progress-round.js';
import type { ServedWatch } from './served-watch.js';
import type { WatchResponses } from './watch-responses.js';
import type { WatchUpdate } from './watch-updates.js';

/** After this time a request gets no response, as in etcd if a watch is behind. */
const ROUND_MS_MAX = 3_000;
/** How long a proxy that stops waits for the newest progress. */
const LAST_ROUND_MS_MAX = 500;
/** Further requests that wait for the same round get no response of their own. */
const REQUESTS_MAX = 32;

export interface ProgressDependencies {
  readonly ports: Pick<CallPorts, 'askProgress'>;
  readonly headers: Headers;
  readonly responses: WatchResponses;
  /** Those that the client knows. */
  readonly watches: ReadonlyMap<unknown, ServedWatch>;
  readonly everyMs: number;
  /** `limit` has risen, so the events that waited for it can be sent. */
  readonly release: () => void;
}

export class WatchProgress {
  readonly #dependencies: ProgressDependencies;
  #notifyAt = Infinity;
  #round: ProgressRound | null = null;
  /** The number of requests that the round answers, and of those that came after its start. */
  #answers = 0;
  #waiting = 0;
  /** The stream ends after the round. */
  #isStopping = false;
  #hasStopped = false;

  constructor(dependencies: ProgressDependencies) {
    this.#dependencies = dependencies;
  }

  /** Events after this revision must wait. */
  get limit(): number {
    return this.#round?.limit ?? Infinity;
  }

  get deadline(): number {
    return Math.min(this.#notifyAt, this.#round?.deadline ?? Infinity);
  }

  /** After `stop`: the watches have reported, or the time is over. */
  get hasStopped(): boolean {
    return this.#hasStopped;
  }

  /** The client has got `created`. */
  add(watch: ServedWatch, now: number): void {
    if (watch.request.progressNotify)
      this.#notifyAt = Math.min(this.#notifyAt, now + this.#dependencies.everyMs);
    const { limit } = this;
    this.#round?.add(watch);
    if (limit < Infinity) this.#dependencies.release();
  }

  forget(watch: ServedWatch): void {
    this.#round?.forget(watch);
  }

  /** The client asks for the progress of all watches. */
  request(): void {
    if (this.#mayReport(this.#dependencies.headers.revision))
      this.#waiting = Math.min(REQUESTS_MAX, this.#waiting + 1);
  }

  /** The watch has got this message, and has sent what was due. */
  heard(watch: ServedWatch, { events, isResponse }: WatchUpdate, now: number): void {
    this.#round?.heard(watch, now);
    // A member of etcd has an interval of its own. Its notification takes the place of our next one.
    const isDue = watch.owesProgress || (isResponse && watch.request.progressNotify);
    watch.owesProgress = false;
    if (events.length > 0 || isResponse) watch.isQuiet = false;
    if (isDue && events.length === 0 && watch.isSynced && watch.revision <= this.limit) {
      this.#dependencies.responses.progress(watch);
    }
  }

  /** The proxy stops. Gets the newest progress of each watch for `tellAll`. */
  stop(now: number): void {
    const { watches, headers, release } = this.#dependencies;
    const newest = headers.revision;
    const begun = [...watches.values()].filter(({ request }) => request.startRevision <= newest);
    this.#isStopping = true;
    this.#round = new ProgressRound(begun, newest, now + LAST_ROUND_MS_MAX, this.#ask);
    release();
  }

  /** Before the stream ends. Otherwise an idle watch would continue at an old revision, which may be compacted. */
  tellAll(): void {
    const { watches, responses } = this.#dependencies;
    for (const watch of watches.values()) {
      if (!watch.holdsEvents && watch.revision > watch.told) responses.progress(watch);
    }
  }

  /** Does what is due. Call it after each event. */
  step(now: number): void {
    if (now >= this.#notifyAt) this.#notify(now);
    if (this.#round !== null) this.#continue(this.#round, now);
    if (this.#round !== null || this.#waiting === 0 || this.#isStopping) return;
    const { watches, headers } = this.#dependencies;
    this.#answers = this.#waiting;
    this.#waiting = 0;
    if (!this.#mayReport(headers.revision)) return;
    this.#round = new ProgressRound(
      watches.values(),
      headers.revision,
      now + ROUND_MS_MAX,
      this.#ask,
    );
  }

  #continue(round: ProgressRound, now: number): void {
    const { watches, responses, release } = this.#dependencies;
    round.tick(now);
    if (round.isReached && round.limit === Infinity && !this.#isStopping) {
      const begun = [...watches.values()].filter(
        ({ revision, request }) => revision >= request.startRevision,
      );
      round.chooseLimit(begun, responses.newest);
    }
    if (!round.isReached && now < round.endsAt) return;
    if (this.#isStopping) this.#hasStopped = true;
    else this.#answer(round.limit);
    this.#round = null;
    if (round.limit < Infinity) release();
  }

  /** After a round that has failed, an older revision is still right if no watch has passed it. */
  #answer(limit: number): void {
    const { watches, responses } = this.#dependencies;
    let revision = limit;
    for (const watch of watches.values()) {
      revision = Math.min(revision, watch.isGathering ? watch.told : watch.revision);
    }
    if (revision < responses.newest || !this.#mayReport(revision)) return;
    for (let left = this.#answers; left > 0; left--)
      responses.progressOfAll(watches.values(), revision);
  }

  /** A client would continue a watch before its start, if it got an earlier revision as progress. */
  #mayReport(revision: number): boolean {
    const { watches } = this.#dependencies;
    for (const { request } of watches.values()) if (request.startRevision > revision) return false;
    return watches.size > 0;
  }

  #notify(now: number): void {
    const { watches, everyMs } = this.#dependencies;
    this.#notifyAt = now + everyMs;
    for (const watch of watches.values()) {
      if (!watch.request.progressNotify) continue;
      watch.owesProgress = watch.isQuiet;
      watch.isQuiet = true;
      if (watch.owesProgress) this.#ask(watch);
    }
  }

  readonly #ask = ({ callId }: ServedWatch): void => {
    if (callId !== 0) this.#dependencies.ports.askProgress(callId);
  };
}
