/**
 * The Metrics view: charts of the cluster's performance in the last minute. It computes them from the frames (statuses)
 * that the dashboard has received, so it needs no Prometheus, and also works for the playground and recordings.
 */
import { useMemo, useState } from 'preact/hooks';
import type { Frame } from '../../sources/source.js';
import { currentReports } from '../../state/consistent-view.js';
import { cursor, frames, isOverEtcd } from '../../state/store.js';
import { counted, formatNumber, t, type Text } from '../../texts/translations.js';
import type { Unit } from '../../texts/units.js';
import { formatTime } from '../formats.js';
import { Chart } from './chart.js';

const WINDOW_MS = 60_000;
const SAMPLE_PERIOD_MS = 500;

/** The series that members of etcd do not report. */
const NOT_IN_ETCD: ReadonlySet<string> = new Set(['commit time', 'sync time']);

interface Series {
  readonly name: Text;
  readonly unit?: Unit;
  readonly description: Text;
  readonly values: readonly number[];
}

export function Metrics() {
  const endMs = cursor.value ?? frames.value.at(-1)?.status.atMs ?? 0;
  const { series, times } = useMemo(() => {
    const samples = sampleFrames(endMs);
    return {
      series: computeSeries(samples),
      times: samples.slice(1).map(({ status }) => status.atMs),
    };
  }, [toPeriod(endMs)]);
  const available = series.filter(({ name }) => !(isOverEtcd.value && NOT_IN_ETCD.has(name)));
  return (
    <div class="metrics">
      {available.map((each) => (
        <ChartCard key={each.name} series={each} times={times} />
      ))}
    </div>
  );
}

const toPeriod = (ms: number): number => Math.floor(ms / SAMPLE_PERIOD_MS);

/** The first frame of each period, so that a point keeps its value while the chart moves. */
function sampleFrames(endMs: number): readonly Frame[] {
  // Before the first report the indexes are unknown. As 0, they would make the whole log look new.
  return frames.value
    .filter(({ status }) => status.members.some((member) => member.status !== undefined))
    .filter(
      ({ status }, i, all) => toPeriod(status.atMs) !== toPeriod(all[i - 1]?.status.atMs ?? -1),
    )
    .filter(({ status }) => status.atMs <= endMs && status.atMs >= endMs - WINDOW_MS);
}

function computeSeries(samples: readonly Frame[]): readonly Series[] {
  const perSample = (value: (frame: Frame, before: Frame) => number): number[] =>
    samples.slice(1).map((frame, i) => value(frame, samples[i] ?? frame));
  const commitIndex = (frame: Frame): number =>
    Math.max(0, ...frame.status.members.map(({ status }) => status?.commitIndex ?? 0));
  // The increase per second. A restart resets a counter, so a decrease counts as 0.
  const rate =
    (counter: (frame: Frame) => number) =>
    (frame: Frame, before: Frame): number =>
      Math.max(
        0,
        ((counter(frame) - counter(before)) * 1_000) /
          Math.max(1, frame.status.atMs - before.status.atMs),
      );
  const proxy = (frame: Frame) => frame.status.proxies[0];
  // Only the playground (the simulated cluster) has `conditions`, and only it knows the messages in flight.
  const isPlayground = samples.some(({ status }) => status.conditions !== undefined);
  return [
    {
      name: 'committed',
      unit: 'entries/s',
      description: 'log entries committed per second',
      values: perSample(rate(commitIndex)),
    },
    {
      name: 'commit time',
      unit: 'ms',
      description: 'average time until a majority has an entry on disk',
      values: commitTimes(samples),
    },
    {
      name: 'writes',
      unit: 'requests/s',
      description: 'writes answered through the proxy',
      values: perSample(rate((frame) => proxy(frame)?.writes ?? 0)),
    },
    {
      name: 'reads',
      unit: 'requests/s',
      description: 'reads answered through the proxy',
      values: perSample(rate((frame) => proxy(frame)?.reads ?? 0)),
    },
    {
      name: 'lag',
      unit: 'entries',
      description: 'what the slowest running node lacks half a second after the commit',
      values: perSample(computeLag),
    },
    {
      name: 'queue',
      unit: 'requests',
      description: 'requests that wait in the proxy for a leader',
      values: perSample((frame) => proxy(frame)?.queued ?? 0),
    },
    {
      name: 'term',
      description: 'increases with each election',
      values: perSample((frame) =>
        Math.max(0, ...frame.status.members.map(({ status }) => status?.term ?? 0)),
      ),
    },
    {
      name: 'sync time',
      unit: 'ms',
      description: 'disk sync time of the slowest node',
      values: perSample((frame) =>
        Math.max(
          0,
          ...frame.status.members.map(({ state, counters }) =>
            state === 'up' ? (counters?.syncMs ?? 0) : 0,
          ),
        ),
      ),
    },
    ...(isPlayground
      ? [
          {
            name: 'in flight',
            unit: 'messages',
            description: 'messages on their way between processes',
            values: perSample((frame) => frame.status.flights.length),
          } as const,
        ]
      : []),
  ];
}

/** The average commit time between two frames. If there was no commit, the last value stays. */
function commitTimes(all: readonly Frame[]): number[] {
  let averageMs = 0;
  return all.slice(1).map((frame, i) => {
    const before = new Map(all[i]?.status.members.map(({ node, counters }) => [node, counters]));
    const deltas = frame.status.members.flatMap(({ node, counters }) => {
      const commits = (counters?.commits ?? 0) - (before.get(node)?.commits ?? 0);
      const ms = (counters?.commitMs ?? 0) - (before.get(node)?.commitMs ?? 0);
      return commits > 0 ? [{ commits, ms }] : [];
    });
    const commits = deltas.reduce((sum, delta) => sum + delta.commits, 0);
    if (commits > 0) averageMs = deltas.reduce((sum, delta) => sum + delta.ms, 0) / commits;
    return averageMs;
  });
}

/** Compares with the sample before. The reports of one sample are of different moments, which would look like lag. */
function computeLag({ status }: Frame, before: Frame): number {
  const committed = Math.max(
    0,
    ...currentReports(before.status).map(({ commitIndex }) => commitIndex),
  );
  return Math.max(0, ...currentReports(status).map(({ appliedIndex }) => committed - appliedIndex));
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
  const value = values[i] ?? 0;
  const rounded = Number(value.toFixed(value >= 100 ? 0 : 1));
  const caption = unit === undefined ? formatNumber(rounded) : counted(rounded, unit);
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
