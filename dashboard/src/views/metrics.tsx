/** Charts of the cluster's performance in the last minute. */
import { useMemo } from 'preact/hooks';
import type { Frame } from '../sources/source.js';
import { leadershipOf } from '../state/timeline.js';
import { cursor, frames, isOverEtcd, version } from '../state/store.js';

const WINDOW_MS = 60_000;
const POINTS = 120;

/** Members of etcd do not report these times. */
const NOT_IN_ETCD: ReadonlySet<string> = new Set(['commit', 'sync']);

interface Series {
  readonly name: string;
  readonly unit: string;
  readonly why: string;
  readonly values: readonly number[];
}

export function Metrics() {
  const series = useMemo(() => seriesOf(recent()), [version.value, cursor.value]);
  const known = series.filter(({ name }) => !(isOverEtcd.value && NOT_IN_ETCD.has(name)));
  return (
    <div class="metrics">
      {known.map((each) => (
        <Plot key={each.name} series={each} />
      ))}
    </div>
  );
}

function recent(): readonly Frame[] {
  const all = frames.value;
  const end = cursor.value ?? all.at(-1)?.status.atMs ?? 0;
  return all.filter(({ status }) => status.atMs <= end && status.atMs >= end - WINDOW_MS);
}

function seriesOf(all: readonly Frame[]): readonly Series[] {
  const step = Math.max(1, Math.floor(all.length / POINTS));
  const some = all.filter((_frame, at) => at % step === 0);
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
  // Only the playground checks properties, and only the playground knows the messages in flight.
  const seesFlights = some.some(({ status }) => status.examined > 0);
  return [
    {
      name: 'committed',
      unit: 'entries/s',
      why: 'log entries committed per second',
      values: over(rate((frame) => most(frame, (status) => status.commitIndex))),
    },
    {
      name: 'commit',
      unit: 'ms',
      why: 'average time until a majority has an entry on disk',
      values: commitTimes(some),
    },
    {
      name: 'writes',
      unit: '/s',
      why: 'writes answered through the proxy',
      values: over(rate((frame) => proxy(frame)?.writes ?? 0)),
    },
    {
      name: 'reads',
      unit: '/s',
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
      unit: '',
      why: 'increases with each election',
      values: over((frame) => leadershipOf(frame).term),
    },
    {
      name: 'sync',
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
          },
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

function Plot({ series: { name, unit, why, values } }: { series: Series }) {
  const top = Math.max(1, ...values);
  const width = Math.max(1, values.length - 1);
  const points = values.map(
    (value, at) => `${((at / width) * 100).toFixed(2)},${(30 - (value / top) * 28).toFixed(2)}`,
  );
  const now = values.at(-1) ?? 0;
  const shown = now >= 100 ? now.toFixed(0) : now.toFixed(now % 1 === 0 ? 0 : 1);
  return (
    <figure>
      <figcaption>
        <b>{name}</b>
        <output>{`${shown} ${unit}`}</output>
        <small>{why}</small>
      </figcaption>
      <svg
        viewBox="0 0 100 32"
        preserveAspectRatio="none"
        role="img"
        aria-label={`${name}: now ${shown} ${unit}, at most ${top.toFixed(1)} in the last minute`}
      >
        <polyline class="area" points={`0,31 ${points.join(' ')} 100,31`} />
        <polyline class="line" points={points.join(' ')} />
      </svg>
    </figure>
  );
}
