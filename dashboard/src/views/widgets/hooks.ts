/** The Preact hook with which the views measure an element. */
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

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
