/** Charts of the cluster's performance in the last minute. */
import { useMemo, useState } from 'preact/hooks';
import type { Frame } from '../sources/source.js';
import { leadershipOf } from '../state/timeline.js';
import { cursor, frames, isOverEtcd } from '../state/store.js';
import { Chart } from './chart.js';
import { clockText } from './labels.js';
import { numberText, t, type Text } from './translations.js';

const WINDOW_MS = 60_000;
/** One point for each period of this length. */
const POINT_MS = 500;

/** Members of etcd do not report these times. */
const NOT_IN_ETCD: ReadonlySet<string> = new Set(['commit time', 'sync time']);

interface Series {
  readonly name: Text;
  readonly unit: Text;
  readonly why: Text;
  readonly values: readonly number[];
}

export function Metrics() {
  const end = cursor.value ?? frames.value.at(-1)?.status.atMs ?? 0;
  const { series, times } = useMemo(() => {
    const some = recent(end);
    return { series: seriesOf(some), times: some.slice(1).map(({ status }) => status.atMs) };
  }, [periodOf(end)]);
  const known = series.filter(({ name }) => !(isOverEtcd.value && NOT_IN_ETCD.has(name)));
  return (
    <div class="metrics">
      {known.map((each) => (
        <Plot key={each.name} series={each} times={times} />
      ))}
    </div>
  );
}

const periodOf = (ms: number): number => Math.floor(ms / POINT_MS);

/** The first frame of each period, so that a point keeps its value while the chart moves. */
function recent(end: number): readonly Frame[] {
  return frames.value
    .filter(
      ({ status }, at, all) => periodOf(status.atMs) !== periodOf(all[at - 1]?.status.atMs ?? -1),
    )
    .filter(({ status }) => status.atMs <= end && status.atMs >= end - WINDOW_MS);
}

function seriesOf(some: readonly Frame[]): readonly Series[] {
  const over = (value: (frame: Frame, before: Frame) => number): number[] =>
    some.slice(1).map((frame, at) => value(frame, some[at] ?? frame));
  const most = (
    frame: Frame,
    of: (status: NonNullable<Frame['status']['members'][number]['status']>) => number,
  ): number =>
    Math.max(
      0,
      ...frame.status.members.map(({ status }) => (status === undefined ? 0 : of(status))),
    );
  const rate =
    (of: (frame: Frame) => number) =>
    (frame: Frame, before: Frame): number =>
      Math.max(
        0,
        ((of(frame) - of(before)) * 1_000) / Math.max(1, frame.status.atMs - before.status.atMs),
      );
  const proxy = (frame: Frame) => frame.status.proxies[0];
  // Only the playground knows the messages in flight.
  const seesFlights = some.some(({ status }) => status.conditions !== undefined);
  return [
    {
      name: 'committed',
      unit: 'entries/s',
      why: 'log entries committed per second',
      values: over(rate((frame) => most(frame, (status) => status.commitIndex))),
    },
    {
      name: 'commit time',
      unit: 'ms',
      why: 'average time until a majority has an entry on disk',
      values: commitTimes(some),
    },
    {
      name: 'writes',
      unit: 'requests/s',
      why: 'writes answered through the proxy',
      values: over(rate((frame) => proxy(frame)?.writes ?? 0)),
    },
    {
      name: 'reads',
      unit: 'requests/s',
      why: 'reads answered through the proxy',
      values: over(rate((frame) => proxy(frame)?.reads ?? 0)),
    },
    {
      name: 'lag',
      unit: 'entries',
      why: 'how far the slowest running node is behind',
      values: over((frame) => lagOf(frame)),
    },
    {
      name: 'queue',
      unit: 'requests',
      why: 'requests that wait in the proxy for a leader',
      values: over((frame) => proxy(frame)?.queued ?? 0),
    },
    {
      name: 'term',
      unit: 'terms',
      why: 'increases with each election',
      values: over((frame) => leadershipOf(frame).term),
    },
    {
      name: 'sync time',
      unit: 'ms',
      why: 'disk sync time of the slowest node',
      values: over((frame) =>
        Math.max(0, ...frame.status.members.map(({ counters }) => counters?.syncMs ?? 0)),
      ),
    },
    ...(seesFlights
      ? [
          {
            name: 'in flight',
            unit: 'messages',
            why: 'messages on their way between processes',
            values: over((frame) => frame.status.flights.length),
          } as const,
        ]
      : []),
  ];
}

/** The average commit time between two frames. If there was no commit, the last value stays. */
function commitTimes(all: readonly Frame[]): number[] {
  let last = 0;
  return all.slice(1).map((frame, at) => {
    const before = new Map(all[at]?.status.members.map(({ node, counters }) => [node, counters]));
    const steps = frame.status.members.flatMap(({ node, counters }) => {
      const commits = (counters?.commits ?? 0) - (before.get(node)?.commits ?? 0);
      const ms = (counters?.commitMs ?? 0) - (before.get(node)?.commitMs ?? 0);
      return commits > 0 ? [{ commits, ms }] : [];
    });
    const commits = steps.reduce((sum, step) => sum + step.commits, 0);
    if (commits > 0) last = steps.reduce((sum, step) => sum + step.ms, 0) / commits;
    return last;
  });
}

function lagOf({ status }: Frame): number {
  const running = status.members
    .filter(({ state }) => state === 'up')
    .flatMap(({ status: own }) => own ?? []);
  const newest = Math.max(0, ...running.map(({ commitIndex }) => commitIndex));
  return Math.max(0, ...running.map(({ appliedIndex }) => newest - appliedIndex));
}

function Plot({
  series: { name, unit, why, values },
  times,
}: {
  series: Series;
  times: readonly number[];
}) {
  const [pointed, setPointed] = useState<number | null>(null);
  const at = pointed ?? values.length - 1;
  const value = values[at] ?? 0;
  const shown = `${numberText(Number(value.toFixed(value >= 100 ? 0 : 1)))} ${t(unit)}`;
  return (
    <figure class="card">
      <figcaption>
        <b>{t(name)}</b>
        <span class="figure">
          {pointed === null ? shown : `${clockText(times[at] ?? 0, 0)} · ${shown}`}
        </span>
        <small>{t(why)}</small>
      </figcaption>
      <Chart
        times={times}
        values={values}
        unit={t(unit)}
        label={`${t(name)}: ${shown}`}
        onPoint={setPointed}
      />
    </figure>
  );
}
