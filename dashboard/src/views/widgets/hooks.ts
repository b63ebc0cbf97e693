/** The Preact hooks that the views share, to poll the cluster and to measure elements. */
import type { RefObject } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Refusal } from '../../sources/proxy-api.js';

/** After a slow answer, the next request waits this many times as long, so that a dashboard adds little load. */
const BACKOFF_FACTOR = 4;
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
 * Loads a value now and when `inputs` change, and refreshes it every `everyMs` while the tab is visible. With
 * `NO_REFRESH` it only retries after an error. `load` gets the last value, and may return it if nothing has changed.
 */
export function usePolled<Value>(
  load: (known: Value | undefined, isRefresh: boolean) => Promise<Value>,
  inputs: readonly unknown[],
  everyMs = REFRESH_MS,
): PollResult<Value> {
  const [polled, setPolled] = useState<PollResult<Value>>({ value: undefined, error: null });
  const known = useRef<Value | undefined>(undefined);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isCancelled = false;
    const poll = async (isRefresh: boolean): Promise<void> => {
      const startedAt = performance.now();
      // `next` is null if the refresh is skipped, because the tab is hidden.
      const next = await (isRefresh && document.hidden
        ? Promise.resolve(null)
        : load(known.current, isRefresh).then(
            (value) => ({ value, error: null }),
            (error: unknown) => ({ value: known.current, error: error as Error }),
          ));
      if (isCancelled) return;
      if (next !== null) {
        known.current = next.value;
        setPolled(next);
      }
      const retryMs = next?.error instanceof Refusal ? REFUSAL_RETRY_MS : REFRESH_MS;
      const pauseMs = next?.error === null ? everyMs : retryMs;
      const backoffMs = next?.error === null ? BACKOFF_FACTOR * (performance.now() - startedAt) : 0;
      if (pauseMs < Infinity)
        timer = setTimeout(() => void poll(true), Math.max(pauseMs, backoffMs));
    };
    void poll(false);
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  }, inputs);
  return polled;
}

/** Returns a ref for an element, and the width of its content in px. The width is 0 until it is drawn. */
export function useWidth<Kind extends Element>(): readonly [RefObject<Kind | null>, number] {
  const element = useRef<Kind>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    if (element.current === null) return;
    const observer = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? 0));
    observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return [element, width];
}
