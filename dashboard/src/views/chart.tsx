/** One series over time, with both axes. */
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { useWidth } from './hooks.js';
import { clockText } from './labels.js';
import { numberText } from './translations.js';

const HEIGHT = 150;
const FONT = '11px system-ui, sans-serif';
/** Steps of the time axis, ms. */
const TIME_STEPS = [1, 2, 5, 10, 15, 30, 60].map((seconds) => 1_000 * seconds);
const WHOLE_STEPS = Array.from({ length: 10 }, (_, power) =>
  [1, 2, 5].map((step) => step * 10 ** power),
).flat();

interface Props {
  /** Ms of the source, ascending. */
  readonly times: readonly number[];
  readonly values: readonly number[];
  readonly unit: string;
  readonly label: string;
  /** Reports the index under the pointer; null: none. */
  readonly onPoint: (index: number | null) => void;
}

export function Chart({ times, values, unit, label, onPoint }: Props) {
  const [box, width] = useWidth<HTMLDivElement>();
  const plot = useRef<uPlot | null>(null);
  useEffect(() => {
    if (box.current === null || width === 0) return;
    const made = new uPlot(
      optionsFor(box.current, width, unit, onPoint),
      [[...times], [...values]],
      box.current,
    );
    plot.current = made;
    return () => made.destroy();
  }, [width, unit]);
  useEffect(() => plot.current?.setData([[...times], [...values]]), [times, values]);
  return <div class="chart" ref={box} role="img" aria-label={label} />;
}

/** A canvas does not know the style sheet. So it takes its colours from properties of the box, each time that it is drawn. */
function optionsFor(
  box: HTMLElement,
  width: number,
  unit: string,
  onPoint: Props['onPoint'],
): uPlot.Options {
  const colour = (property: string) => () => getComputedStyle(box).getPropertyValue(property);
  const lines = { stroke: colour('border-top-color'), width: 1 };
  const axis = { font: FONT, stroke: colour('color'), grid: lines, ticks: { ...lines, size: 4 } };
  return {
    width,
    height: HEIGHT,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    scales: {
      x: { time: false },
      y: { range: (_plot, _least, most) => [0, Math.max(1, 1.1 * most)] },
    },
    series: [
      {},
      {
        stroke: colour('text-decoration-color'),
        fill: colour('outline-color'),
        width: 1.5,
        points: { show: false },
      },
    ],
    axes: [
      {
        ...axis,
        size: 26,
        space: 80,
        incrs: TIME_STEPS,
        values: (_plot, ticks) => ticks.map((ms) => clockText(ms, 0)),
      },
      {
        ...axis,
        size: 48,
        label: unit,
        labelFont: FONT,
        labelSize: 14,
        ...(unit !== 'ms' && { incrs: WHOLE_STEPS }),
        values: (_plot, ticks) => ticks.map(numberText),
      },
    ],
  };
}
