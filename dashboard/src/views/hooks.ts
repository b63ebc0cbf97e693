/** Hooks that several views use. */
import type { RefObject } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Refusal } from '../sources/proxy-api.js';

/** After a slow answer the next request waits this many times as long, so that an open page is no load for the cluster. */
const REST_FACTOR = 4;

export interface Polled<Value> {
  /** The last answer, also after an error. */
  readonly value: Value | undefined;
  readonly error: Error | null;
}

/**
 * Loads a value now and when `inputs` change, and refreshes it while the page is visible. `everyMs` Infinity: only after an
 * error. `load` may return `known` if nothing has changed.
 */
export function usePolled<Value>(
  load: (known: Value | undefined, isRefresh: boolean) => Promise<Value>,
  inputs: readonly unknown[],
  everyMs = 1_000,
): Polled<Value> {
  const [polled, setPolled] = useState<Polled<Value>>({ value: undefined, error: null });
  const known = useRef<Value | undefined>(undefined);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    const poll = async (isRefresh: boolean): Promise<void> => {
      const began = performance.now();
      const next = await (isRefresh && document.hidden
        ? Promise.resolve(null)
        : load(known.current, isRefresh).then(
            (value) => ({ value, error: null }),
            (error: unknown) => ({ value: known.current, error: error as Error }),
          ));
      if (isOver) return;
      if (next !== null) {
        known.current = next.value;
        setPolled(next);
      }
      // Each refusal is a line in the audit log.
      const pauseMs =
        next?.error === null ? everyMs : next?.error instanceof Refusal ? 5_000 : 1_000;
      const restMs = next?.error === null ? REST_FACTOR * (performance.now() - began) : 0;
      if (pauseMs < Infinity) timer = setTimeout(() => void poll(true), Math.max(pauseMs, restMs));
    };
    void poll(false);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, inputs);
  return polled;
}

/** The width of an element's content, px; 0: it is not drawn yet. */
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
