/** A virtual list (TanStack Virtual). It draws only the rows in view, so it stays fast. Rows may have any height. */
import {
  elementScroll,
  observeElementOffset,
  observeElementRect,
  Virtualizer,
} from '@tanstack/virtual-core';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

/** These rows are drawn beyond each edge, so that fast scrolling shows no gap. */
const EXTRA_ROWS = 6;

interface Props {
  readonly count: number;
  /** The estimated height of a row, in px. */
  readonly rowHeight: number;
  readonly label: string;
  readonly class?: string;
  /** Identifies a row while others are added and removed. The default is its index. */
  readonly getKey?: (index: number) => string;
  /** Shows the last row, also while rows are added, until the user takes over. */
  readonly startsAtEnd?: boolean;
  /** The list begins at this row, and notes here where the user has scrolled to. */
  readonly firstRow?: { current: number };
  readonly children: (index: number) => ComponentChildren;
}

export function LongList({
  count,
  rowHeight,
  label,
  class: css = '',
  getKey = String,
  startsAtEnd = false,
  firstRow,
  children,
}: Props) {
  const scroller = useRef<HTMLDivElement>(null);
  // Setting a new object as the state makes Preact draw again.
  const [, redraw] = useState({});
  const options = {
    count,
    getItemKey: getKey,
    getScrollElement: () => scroller.current,
    estimateSize: () => rowHeight,
    initialOffset: (firstRow?.current ?? 0) * rowHeight,
    overscan: EXTRA_ROWS,
    observeElementRect,
    observeElementOffset,
    scrollToFn: elementScroll,
    useAnimationFrameWithResizeObserver: true,
    onChange: () => redraw({}),
  };
  const [virtualizer] = useState(() => new Virtualizer<HTMLDivElement, HTMLLIElement>(options));
  virtualizer.setOptions(options);
  // The library has no adapter for Preact. Its adapter for React makes the same two calls.
  useLayoutEffect(() => virtualizer._didMount(), [virtualizer]);
  useLayoutEffect(() => virtualizer._willUpdate());
  // The heights of rows are known only after they are drawn, so the end moves with each of the first draws.
  const staysAtEnd = useRef(startsAtEnd);
  useLayoutEffect(() => {
    if (staysAtEnd.current) scroller.current?.scrollTo(0, scroller.current.scrollHeight);
  });
  const release = (): void => void (staysAtEnd.current = false);
  const rows = virtualizer.getVirtualItems();
  if (firstRow && virtualizer.isScrolling && !staysAtEnd.current)
    firstRow.current = virtualizer.range?.startIndex ?? 0;
  return (
    <div
      ref={scroller}
      class={`long-list ${css}`}
      tabIndex={0}
      role="region"
      aria-label={label}
      onWheel={release}
      onPointerDown={release}
      onKeyDown={release}
    >
      <ul
        style={{
          height: `${virtualizer.getTotalSize()}px`,
          paddingTop: `${rows[0]?.start ?? 0}px`,
        }}
      >
        {rows.map(({ key, index }) => (
          <li
            key={key}
            data-index={index}
            ref={virtualizer.measureElement}
            aria-setsize={count}
            aria-posinset={index + 1}
          >
            {children(index)}
          </li>
        ))}
      </ul>
    </div>
  );
}
