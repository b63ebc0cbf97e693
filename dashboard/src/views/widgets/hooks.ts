/** The Preact hooks that the views share, to poll the cluster and to measure elements. */
import type { RefObject } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Refusal } from '../../sources/proxy-api.js';

/** The pause after a slow request is its duration times this factor, so that polling adds little load. */
const BACKOFF_FACTOR = 4;
/** A request may only have waited for a leader. Without a limit, the page would then show old data for a long time. */
const BACKOFF_MS_MAX = 3_000;
const REFRESH_MS = 1_000;
export const NO_REFRESH = Infinity;
/** Refused requests are retried less often, because each adds a line to the audit log. */
const REFUSAL_RETRY_MS = 5_000;

export interface PollResult<Value> {
  /** The last answer, also after an error. */
  readonly value: Value | undefined;
  readonly error: Error | null;
}

/**
 * Loads a value now and when `dependencies` change, and refreshes it every `everyMs` while the tab is visible. With
 * `NO_REFRESH` it only retries after an error. `load` gets the last value, and may return it if nothing has changed.
 */
export function usePolled<Value>(
  load: (lastValue: Value | undefined, isRefresh: boolean) => Promise<Value>,
  dependencies: readonly unknown[],
  everyMs = REFRESH_MS,
): PollResult<Value> {
  const [polled, setPolled] = useState<PollResult<Value>>({ value: undefined, error: null });
  const lastValue = useRef<Value | undefined>(undefined);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isCancelled = false;
    const pollAfter = (pauseMs: number): void => {
      if (pauseMs !== NO_REFRESH) timer = setTimeout(() => void poll(true), pauseMs);
    };
    const poll = async (isRefresh: boolean): Promise<void> => {
      if (isRefresh && document.hidden) {
        pollAfter(REFRESH_MS);
        return;
      }
      const startedAt = performance.now();
      const result = await load(lastValue.current, isRefresh).then(
        (value) => ({ value, error: null }),
        (error: unknown) => ({ value: lastValue.current, error: error as Error }),
      );
      if (isCancelled) return;
      lastValue.current = result.value;
      setPolled(result);
      if (result.error === null) pollAfter(choosePauseMs(everyMs, performance.now() - startedAt));
      else pollAfter(result.error instanceof Refusal ? REFUSAL_RETRY_MS : REFRESH_MS);
    };
    void poll(false);
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  }, dependencies);
  return polled;
}

/** Returns the pause after a successful request that took `durationMs`. */
export function choosePauseMs(everyMs: number, durationMs: number): number {
  return Math.max(everyMs, Math.min(BACKOFF_FACTOR * durationMs, BACKOFF_MS_MAX));
}

/** Returns a ref for an element, and the width and height of its content in px. Both are 0 until it is drawn. */
export function useSize<Target extends Element>(): readonly [
  RefObject<Target | null>,
  number,
  number,
] {
  const element = useRef<Target>(null);
  const [size, setSize] = useState({ width: 0, height: 0 });
  useLayoutEffect(() => {
    if (element.current === null) return;
    const observer = new ResizeObserver(([entry]) => entry && setSize(entry.contentRect));
    observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return [element, size.width, size.height];
}
