/**
 * The Metrics view: charts of the cluster's performance in the last minute. It computes them from the frames (statuses)
 * that the dashboard has received, so it needs no Prometheus, and also works for the playground and recordings.
 */
import { useMemo, useState } from 'preact/hooks';
import { cursor, frames, isOverEtcd, isUnmeasured, sourceError } from '../../state/store.js';
import { counted, formatNumber, t } from '../../texts/translations.js';
import { formatTime } from '../formats.js';
import { Chart } from './chart.js';
import { computeSeries, toPeriod, type Series } from './series.js';

const WINDOW_MS = 60_000;

/** The series that members of etcd do not report. */
const NOT_IN_ETCD: ReadonlySet<string> = new Set(['commit time', 'sync time']);

export function Metrics() {
  const endMs = cursor.value ?? frames.value.at(-1)?.status.atMs ?? 0;
  const { series, times } = useMemo(() => {
    const shown = frames.value.filter(
      ({ status }) => status.atMs <= endMs && toPeriod(status.atMs) > toPeriod(endMs - WINDOW_MS),
    );
    return computeSeries(shown);
  }, [toPeriod(endMs), isUnmeasured.value]);
  if (frames.value.length === 0)
    return sourceError.value === null && <p class="empty">{t('loading …')}</p>;
  const available = series.filter(({ name }) => !(isOverEtcd.value && NOT_IN_ETCD.has(name)));
  return (
    <div class="metrics">
      {available.map((each) => (
        <ChartCard key={each.name} series={each} times={times} />
      ))}
    </div>
  );
}

function formatValue(value: number | null, unit: Series['unit']): string {
  if (value === null) return '–';
  const rounded = Number(value.toFixed(value >= 100 ? 0 : 1));
  return unit === undefined ? formatNumber(rounded) : counted(rounded, unit);
}

function ChartCard({
  series: { name, unit, description, values },
  times,
}: {
  series: Series;
  times: readonly number[];
}) {
  const [hovered, setHovered] = useState<number | null>(null);
  const i = hovered ?? values.length - 1;
  const caption = formatValue(values[i] ?? null, unit);
  return (
    <figure class="card">
      <figcaption>
        <b>{t(name)}</b>
        <span class="figure">
          {hovered === null ? caption : `${formatTime(times[i] ?? 0, 0)} · ${caption}`}
        </span>
        <small>{t(description)}</small>
      </figcaption>
      <Chart
        times={times}
        values={values}
        unit={t(unit ?? name)}
        label={`${t(name)}: ${caption}`}
        onHover={setHovered}
      />
    </figure>
  );
}
