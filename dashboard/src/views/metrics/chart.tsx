/** A line chart of one series over time, for the Metrics view. It wraps the library uPlot, which draws on a canvas. */
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { formatNumber } from '../../texts/translations.js';
import { formatTime } from '../formats.js';
import { useSize } from '../widgets/hooks.js';

const HEIGHT = 150;
/** The vertical axis ends a little above the highest value. */
const HEADROOM = 1.1;
const FONT = '11px system-ui, sans-serif';
const TIME_TICK_STEPS_MS = [1, 2, 5, 10, 15, 30, 60].map((seconds) => 1_000 * seconds);
const INTEGER_STEPS = Array.from({ length: 10 }, (_, power) =>
  [1, 2, 5].map((step) => step * 10 ** power),
).flat();

interface Props {
  /** The time of each value in ascending order, in ms on the source's clock. */
  readonly times: readonly number[];
  /** Null leaves a gap in the line. */
  readonly values: readonly (number | null)[];
  readonly unit: string;
  readonly label: string;
  /** Is called with the index of the value under the pointer, or with null when the pointer leaves. */
  readonly onHover: (index: number | null) => void;
}

export function Chart({ times, values, unit, label, onHover }: Props) {
  const [box, width] = useSize<HTMLDivElement>();
  const plot = useRef<uPlot | null>(null);
  useEffect(() => {
    if (box.current === null || width === 0) return;
    const chart = new uPlot(
      createOptions(box.current, width, unit, onHover),
      [[...times], [...values]],
      box.current,
    );
    plot.current = chart;
    return () => chart.destroy();
  }, [width, unit]);
  useEffect(() => plot.current?.setData([[...times], [...values]]), [times, values]);
  return <div class="chart" ref={box} role="img" aria-label={label} />;
}

/**
 * CSS does not apply inside a canvas. So the style sheet puts the colours into spare properties of `box`, such
 * as `outline-color`. Each redraw reads them, so the chart follows dark mode.
 */
function createOptions(
  box: HTMLElement,
  width: number,
  unit: string,
  onHover: Props['onHover'],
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
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? null)] },
    scales: {
      x: { time: false },
      y: { range: (_plot, _lowest, highest) => [0, Math.max(1, HEADROOM * highest)] },
    },
    series: [
      {}, // The first series in uPlot is the x axis.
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
        incrs: TIME_TICK_STEPS_MS,
        values: (_plot, ticks) => ticks.map((ms) => formatTime(ms, 0)),
      },
      {
        ...axis,
        size: 48,
        label: unit,
        labelFont: FONT,
        labelSize: 14,
        ...(unit !== 'ms' && { incrs: INTEGER_STEPS }),
        values: (_plot, ticks) => ticks.map(formatNumber),
      },
    ],
  };
}
