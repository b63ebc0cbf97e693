/** A list that draws only the rows in view. Rows may have any height. */
import {
  elementScroll,
  observeElementOffset,
  observeElementRect,
  Virtualizer,
} from '@tanstack/virtual-core';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

interface Props {
  readonly count: number;
  /** The usual height of a row, px. */
  readonly rowHeight: number;
  readonly label: string;
  readonly class?: string;
  /** Identifies a row when others come and go. Default: its index. */
  readonly keyOf?: (index: number) => string;
  readonly children: (index: number) => ComponentChildren;
}

export function LongList({
  count,
  rowHeight,
  label,
  class: name = '',
  keyOf = String,
  children,
}: Props) {
  const scroller = useRef<HTMLDivElement>(null);
  const [, setDrawn] = useState({});
  const options = {
    count,
    getItemKey: keyOf,
    getScrollElement: () => scroller.current,
    estimateSize: () => rowHeight,
    overscan: 6,
    observeElementRect,
    observeElementOffset,
    scrollToFn: elementScroll,
    useAnimationFrameWithResizeObserver: true,
    onChange: () => setDrawn({}),
  };
  const [list] = useState(() => new Virtualizer<HTMLDivElement, HTMLLIElement>(options));
  list.setOptions(options);
  useLayoutEffect(() => list._didMount(), [list]);
  useLayoutEffect(() => list._willUpdate());
  const rows = list.getVirtualItems();
  return (
    <div ref={scroller} class={`long-list ${name}`} tabIndex={0} role="region" aria-label={label}>
      <ul
        style={{
          height: `${String(list.getTotalSize())}px`,
          paddingTop: `${String(rows[0]?.start ?? 0)}px`,
        }}
      >
        {rows.map(({ key, index }) => (
          <li
            key={key}
            data-index={index}
            ref={list.measureElement}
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
