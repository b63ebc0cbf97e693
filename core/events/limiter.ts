/**
 * Decides which events appear one by one, and counts the others. Requests, log entries and repeated warnings all pass
 * this limiter.
 *
 * Each *topic*, such as the reads of a proxy, has its own limits, so that a flood of one topic hides no other topic.
 * After a topic has exceeded its limits, its events are only counted and periodically summarised, until the events
 * pause. Times are in ms, from a monotonic clock. docs/decisions.md#events has the reasons.
 */
import { TokenBucket } from '../collections/token-bucket.js';

/** Allows `burst` events at once, and then one in each `everyMs`. */
interface Rate {
  readonly burst: number;
  readonly everyMs: number;
}

export interface EventLimits {
  /** Catches a flood. */
  readonly shortTerm: Rate;
  /** Catches slow traffic that never ends, and so bounds the lines of a day. */
  readonly longTerm: Rate;
  /** After a pause of this length, the events of a topic appear one by one again. */
  readonly pauseMs: number;
  /** The number of events that the long-term limit must allow before events appear one by one again. */
  readonly resumeEvents: number;
}

/** A person stays within these limits: 50 pasted commands, or one every 2 s for an hour. */
export const REQUEST_LIMITS: EventLimits = {
  shortTerm: { burst: 50, everyMs: 1_500 },
  longTerm: { burst: 2_000, everyMs: 60_000 },
  pauseMs: 2_000,
  resumeEvents: 20,
};

/** The events of one topic that were only counted. */
export interface Summary<Topic> {
  readonly topic: Topic;
  readonly count: number;
  /** The same events by their labels. */
  readonly counts: ReadonlyMap<string | number, number>;
  /** The length of the period, which ends now. The value is at least 1. */
  readonly seconds: number;
}

/** The period of a summary doubles from the first value to the second. */
const PERIOD_MS_MIN = 5_000;
const PERIOD_MS_MAX = 60_000;
/** With more topics, the oldest is summarised and forgotten. */
const TOPICS_MAX = 256;

interface Period {
  readonly counts: Map<string | number, number>;
  readonly startedAt: number;
  readonly lengthMs: number;
  lastEventAt: number;
}

interface TopicState {
  readonly shortTerm: TokenBucket;
  readonly longTerm: TokenBucket;
  /** The current period of counting. It is null while the events appear one by one. */
  period: Period | null;
}

export class EventLimiter<Topic extends string> {
  readonly #limits: EventLimits;
  readonly #report: (summary: Summary<Topic>) => void;
  readonly #onExceeded: (topic: Topic) => void;
  readonly #topics = new Map<Topic, TopicState>();
  #deadline = Infinity;

  /** `onExceeded` is called for the first event that `admit` only counts. */
  constructor(
    limits: EventLimits,
    report: (summary: Summary<Topic>) => void,
    onExceeded: (topic: Topic) => void = () => undefined,
  ) {
    this.#onExceeded = onExceeded;
    this.#limits = limits;
    this.#report = report;
  }

  /** When `tick` has work to do. A late call only delays a summary. */
  get deadline(): number {
    return this.#deadline;
  }

  /**
   * Returns true if the caller should build and report the event. Otherwise the event is counted under `label`, which
   * must come from a small set, such as the ids of the nodes.
   */
  admit(topic: Topic, now: number, label: string | number = topic): boolean {
    this.tick(now);
    const state = this.#topics.get(topic) ?? this.#addTopic(topic, now);
    const { period, shortTerm, longTerm } = state;
    if (period === null && shortTerm.tryTake(now) && longTerm.tryTake(now)) return true;
    if (period === null) this.#onExceeded(topic);
    this.count(topic, now, label);
    return false;
  }

  /** Counts an event for the next summary, whatever the limits allow. */
  count(topic: Topic, now: number, label: string | number): void {
    const state = this.#topics.get(topic) ?? this.#addTopic(topic, now);
    if (state.period === null) {
      state.period = {
        counts: new Map(),
        startedAt: now,
        lengthMs: PERIOD_MS_MIN,
        lastEventAt: now,
      };
      this.#plan(state.period, now);
    }
    const { period } = state;
    period.counts.set(label, (period.counts.get(label) ?? 0) + 1);
    period.lastEventAt = now;
  }

  /** Whether the events of this topic are only counted at present. */
  isCounting(topic: Topic): boolean {
    return (this.#topics.get(topic)?.period ?? null) !== null;
  }

  /** Reports the summaries that are due. */
  tick(now: number): void {
    if (now < this.#deadline) return;
    this.#deadline = Infinity;
    for (const [topic, state] of this.#topics) {
      const { period, longTerm } = state;
      if (period === null) continue;
      const hasPaused = now >= period.lastEventAt + this.#limits.pauseMs;
      const resumes = hasPaused && longTerm.tokensAt(now) >= this.#limits.resumeEvents;
      if (resumes || now >= period.startedAt + period.lengthMs) this.#summarise(topic, state, now);
      if (resumes) state.period = null;
      if (state.period !== null) this.#plan(state.period, now);
    }
  }

  /** Reports all that is counted. Call this method before the process stops. */
  flush(now: number): void {
    for (const [topic, state] of this.#topics) this.#summarise(topic, state, now);
  }

  #plan({ startedAt, lengthMs, lastEventAt }: Period, now: number): void {
    const pausedAt = lastEventAt + this.#limits.pauseMs;
    const checkAt = pausedAt > now ? pausedAt : Infinity;
    this.#deadline = Math.min(this.#deadline, startedAt + lengthMs, checkAt);
  }

  #summarise(topic: Topic, state: TopicState, now: number): void {
    if (state.period === null) return;
    const { counts, startedAt, lastEventAt } = state.period;
    const lengthMs = Math.min(2 * state.period.lengthMs, PERIOD_MS_MAX);
    state.period = { counts: new Map(), startedAt: now, lengthMs, lastEventAt };
    if (counts.size === 0) return;
    const count = [...counts.values()].reduce((sum, each) => sum + each);
    const seconds = Math.max(1, Math.round((now - startedAt) / 1_000));
    this.#report({ topic, count, counts, seconds });
  }

  #addTopic(topic: Topic, now: number): TopicState {
    const [oldest] = this.#topics;
    if (oldest !== undefined && this.#topics.size >= TOPICS_MAX) {
      this.#summarise(...oldest, now);
      this.#topics.delete(oldest[0]);
    }
    const bucket = ({ burst, everyMs }: Rate) => new TokenBucket(burst, 1_000 / everyMs, now);
    const { shortTerm, longTerm } = this.#limits;
    const state = { shortTerm: bucket(shortTerm), longTerm: bucket(longTerm), period: null };
    this.#topics.set(topic, state);
    return state;
  }
}

/**
 * Whether a range looks like the ranges with which the dashboard polls for changes each second. The events of such
 * ranges have the kind `routine`.
 */
export function isPolling(range: {
  countOnly?: boolean;
  keysOnly?: boolean;
  limit?: number;
}): boolean {
  return range.countOnly === true || (range.keysOnly === true && (range.limit ?? 0) > 0);
}

/** Lists the counts of a summary, such as `#1 30, #2 31`. A label that is a number is the id of a node. */
export function formatCounts({ counts }: Summary<string>): string {
  return [...counts]
    .map(([label, count]) => `${typeof label === 'number' ? '#' : ''}${label} ${count}`)
    .sort()
    .join(', ');
}
