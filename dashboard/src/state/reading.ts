/**
 * The one way in which a view holds what it has read from a source: a value, its subject, and its state.
 * A value is never returned for another subject, and only a recent answer is `current`. views/data/shown.tsx draws the
 * states, so that loading, old and failed do not look like data.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import { Refusal } from '../sources/proxy-api.js';
import { writeCount } from './data.js';
import { source } from './store.js';

/** The pause after a slow request is its duration times this factor, so that polling adds little load. */
const BACKOFF_FACTOR = 4;
/** A request may only have waited for a leader. Without a limit, the page would then show old data for a long time. */
const BACKOFF_MS_MAX = 3_000;
const REFRESH_MS = 1_000;
export const NO_REFRESH = Infinity;
/** Refused requests are retried less often, because each adds a line to the audit log. */
const REFUSAL_RETRY_MS = 5_000;
/** A value is old when its refresh has had no answer for this long. */
const LATE_MS = 3_000;

export type Reading<Value> = Readonly<
  | { state: 'loading'; value?: undefined; error: null }
  | { state: 'failed'; value?: undefined; error: Error }
  /** `old`: the refresh has failed, or is late. `superseded`: this page has written since the read began. */
  | { state: 'current' | 'old' | 'superseded'; value: Value; readAt: Date; error: Error | null }
>;

interface Question {
  /** What the value is about, besides the source. If one of these changes, the value is dropped at once. */
  readonly subject: readonly unknown[];
  /** How much of the subject is wanted. If one of these changes, the value stays until the next answer. */
  readonly extent?: readonly unknown[];
  /** `NO_REFRESH` is for what cannot change, such as an old revision. Then only an error causes another read. */
  readonly everyMs?: number;
}

export interface Attempt<Value> {
  /** The last value of the same subject. It may be returned again if nothing has changed. */
  readonly last: Value | undefined;
  /** False if only the extent has changed, so that the parts of `last` need no check. */
  readonly isRefresh: boolean;
  readonly signal: AbortSignal;
  /** Shows a partial result. */
  readonly report: (value: Value) => void;
}

type Load<Value> = (attempt: Attempt<Value>) => Promise<Value>;

const LOADING = { state: 'loading', error: null } as const;

/** Reads now, then every `everyMs` while the tab is visible, and at once after each write of this page. */
export function useReading<Value>(
  { subject, extent = [], everyMs = REFRESH_MS }: Question,
  load: Load<Value>,
): Reading<Value> {
  const wholeSubject = [source.value, ...subject];
  const writes = everyMs === NO_REFRESH ? 0 : writeCount.value;
  const [, redraw] = useState({});

  const ref = useRef<Holder<Value> | null>(null);
  if (ref.current?.isAbout(wholeSubject) !== true)
    ref.current = new Holder(wholeSubject, () => redraw({}));
  const holder = ref.current;

  useEffect(() => {
    const stop = new AbortController();
    void holder.poll(load, { everyMs, writes, signal: stop.signal });
    return () => stop.abort();
  }, [holder, writes, ...extent]);
  return holder.readingAfter(writes);
}

interface Polling {
  readonly everyMs: number;
  /** The `writeCount` when the polling began. */
  readonly writes: number;
  readonly signal: AbortSignal;
}

/** Holds the reading of one subject. */
class Holder<Value> {
  #reading: Reading<Value> = LOADING;
  /** The `writeCount` when the read of the value began. */
  #writes = 0;

  constructor(
    private readonly subject: readonly unknown[],
    private readonly onChange: () => void,
  ) {}

  isAbout(subject: readonly unknown[]): boolean {
    return subject.every((part, at) => Object.is(part, this.subject[at]));
  }

  readingAfter(writes: number): Reading<Value> {
    const reading = this.#reading;
    return 'readAt' in reading && writes !== this.#writes
      ? { ...reading, state: 'superseded' }
      : reading;
  }

  async poll(load: Load<Value>, polling: Polling): Promise<void> {
    const { state } = this.readingAfter(polling.writes);
    let pauseMs = await this.#read(load, polling, state === 'old' || state === 'superseded');
    while (pauseMs !== NO_REFRESH) {
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
      if (polling.signal.aborted) return;
      pauseMs = document.hidden ? REFRESH_MS : await this.#read(load, polling, true);
    }
  }

  /** Resolves with the pause before the next read. */
  async #read(load: Load<Value>, polling: Polling, isRefresh: boolean): Promise<number> {
    const { everyMs, writes, signal } = polling;
    const startedAt = performance.now();
    const late = setTimeout(() => {
      if (!signal.aborted) this.#doubt(this.#reading.error);
    }, LATE_MS);
    const report = (value: Value): void => {
      clearTimeout(late);
      if (signal.aborted) return;
      this.#reading = { state: 'current', value, readAt: new Date(), error: null };
      this.#writes = writes;
      this.onChange();
    };

    try {
      report(await load({ last: this.#reading.value, isRefresh, signal, report }));
      return choosePauseMs(everyMs, performance.now() - startedAt);
    } catch (error) {
      clearTimeout(late);
      if (!signal.aborted) this.#doubt(error as Error);
      return error instanceof Refusal ? REFUSAL_RETRY_MS : REFRESH_MS;
    }
  }

  /** `error` is null if the answer is only late. */
  #doubt(error: Error | null): void {
    if ('readAt' in this.#reading) this.#reading = { ...this.#reading, state: 'old', error };
    else if (error !== null) this.#reading = { state: 'failed', error };
    this.onChange();
  }
}

/** Returns the pause after a successful request that took `durationMs`. */
export function choosePauseMs(everyMs: number, durationMs: number): number {
  return Math.max(everyMs, Math.min(BACKOFF_FACTOR * durationMs, BACKOFF_MS_MAX));
}
