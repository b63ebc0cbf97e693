/**
 * Computes the series of the Metrics view from frames (statuses). Where nothing was measured, a series has no value:
 * a 0, or the value of long ago, would look like a measurement.
 */
import type { CountersStatus } from '#proto/generated/relevo/v1/status.js';
import type { Frame } from '../../sources/source.js';
import { currentReports, isSimulated } from '../../state/consistent-view.js';
import { isUnknown } from '../../state/unknown-status.js';
import type { Text } from '../../texts/translations.js';
import type { Unit } from '../../texts/units.js';

/** A measured duration stays for this long, so that it does not flicker between occasional writes. */
export const RECENT_MS = 3_000;

const SAMPLE_PERIOD_MS = 500;

/** Null: nothing was measured. */
type Value = number | null;

export interface Series {
  readonly name: Text;
  readonly unit?: Unit;
  readonly description: Text;
  /** One value for each sample. */
  readonly values: readonly Value[];
}

const highest = (values: readonly number[]): Value =>
  values.length === 0 ? null : Math.max(...values);

const commitIndex = ({ status }: Frame): Value =>
  highest(currentReports(status).map((report) => report.commitIndex));

const runningProxy = ({ status: { proxies } }: Frame) => (proxies[0]?.up ? proxies[0] : undefined);

/** The counters of the nodes that answer, by node. The others still have those of their last report. */
const currentCounters = ({ status }: Frame): ReadonlyMap<number, CountersStatus> =>
  new Map(
    status.members.flatMap(({ node, state, counters }) =>
      state === 'up' && counters !== undefined ? [[node, counters]] : [],
    ),
  );

export const toPeriod = (ms: number): number => Math.floor(ms / SAMPLE_PERIOD_MS);

/** One point of the charts. It stands for the frames `since` the sample `before`, up to its own. */
interface Sample {
  readonly frame: Frame;
  readonly before: Frame;
  readonly since: readonly Frame[];
}

/**
 * Takes the first frame of each period, so that a point keeps its value while the chart moves. It also takes each gap,
 * and the frame before it, so that no measurement is drawn inside the gap.
 */
function takeSamples(frames: readonly Frame[]): readonly Sample[] {
  const samples: Sample[] = [];
  let last = 0;
  for (const [index, frame] of frames.entries()) {
    const before = frames[last] ?? frame;
    const isSamePeriod = toPeriod(frame.status.atMs) === toPeriod(before.status.atMs);
    const touchesGap = frames.slice(index, index + 2).some(({ status }) => isUnknown(status));
    if (index === 0 || (isSamePeriod && !touchesGap)) continue;
    samples.push({ frame, before, since: frames.slice(last + 1, index + 1) });
    last = index;
  }
  return samples;
}

/** `frames` are in the order of time. */
export function computeSeries(frames: readonly Frame[]): {
  readonly times: readonly number[];
  readonly series: readonly Series[];
} {
  const samples = takeSamples(frames);
  return { times: samples.map(({ frame }) => frame.status.atMs), series: listSeries(samples) };
}

function listSeries(samples: readonly Sample[]): readonly Series[] {
  const perSample = (value: (sample: Sample) => Value): Value[] => samples.map(value);
  // Only the simulator knows the messages in flight, and only real nodes measure their syncs.
  const isPlayground = samples.some(({ frame }) => isSimulated(frame.status));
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
      values: perSample(whileRecent(computeCommitTime)),
    },
    {
      name: 'writes',
      unit: 'requests/s',
      description: 'writes answered through the proxy',
      values: perSample(rate((frame) => runningProxy(frame)?.writes ?? null)),
    },
    {
      name: 'reads',
      unit: 'requests/s',
      description: 'reads answered through the proxy',
      values: perSample(rate((frame) => runningProxy(frame)?.reads ?? null)),
    },
    {
      name: 'failures',
      unit: 'requests',
      description: 'requests that have failed in the proxy',
      values: perSample(increase((frame) => runningProxy(frame)?.failed ?? null)),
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
      values: perSample(peak(measureQueue)),
    },
    {
      name: 'term',
      description: 'increases with each election',
      values: perSample(({ frame: { status } }) =>
        highest(currentReports(status).map(({ term }) => term)),
      ),
    },
    isPlayground
      ? {
          name: 'in flight',
          unit: 'messages',
          description: 'messages on their way between processes',
          values: perSample(peak((frame) => frame.status.flights.length)),
        }
      : {
          name: 'sync time',
          unit: 'ms',
          description: 'disk sync time of the slowest node',
          values: perSample(whileRecent(peak(computeSyncTime))),
        },
  ];
}

/** A restart resets a counter, so a decrease counts as 0. */
function increase(counter: (frame: Frame) => Value) {
  return ({ frame, before }: Sample): Value => {
    const [to, from] = [counter(frame), counter(before)];
    return to === null || from === null ? null : Math.max(0, to - from);
  };
}

/** The increase per second. */
function rate(counter: (frame: Frame) => Value) {
  return (sample: Sample): Value => {
    const added = increase(counter)(sample);
    const ms = Math.max(1, sample.frame.status.atMs - sample.before.status.atMs);
    return added === null ? null : (added * 1_000) / ms;
  };
}

/** The highest value since the sample before. A failover is often shorter than the time between two samples. */
function peak(gauge: (frame: Frame, before: Frame) => Value) {
  return ({ since, before }: Sample): Value =>
    highest(since.flatMap((frame) => gauge(frame, before) ?? []));
}

/** A queue can even fill and empty between two frames. The proxy then still tells its greatest length. */
function measureQueue(frame: Frame, before: Frame): Value {
  const proxy = runningProxy(frame);
  if (proxy === undefined) return null;
  const { queued, lastHold } = proxy;
  const isNew = lastHold && frame.status.atMs - lastHold.agoMs > before.status.atMs;
  return isNew ? Math.max(queued, lastHold.requests) : queued;
}

/** Repeats the last measurement for `RECENT_MS`. The result must be called with the samples in their order. */
function whileRecent(measure: (sample: Sample) => Value) {
  let last = { value: 0, atMs: -Infinity };
  return (sample: Sample): Value => {
    const { frame } = sample;
    const { atMs } = frame.status;
    const value = measure(sample);
    if (value !== null) last = { value, atMs };
    else if (isUnknown(frame.status)) last = { value: 0, atMs: -Infinity };
    return atMs - last.atMs <= RECENT_MS ? last.value : null;
  };
}

/** The average time of the commits between two frames. */
function computeCommitTime({ frame, before }: Sample): Value {
  const earlier = currentCounters(before);
  let [commits, ms] = [0, 0];
  for (const [node, now] of currentCounters(frame)) {
    const then = earlier.get(node);
    if (then === undefined || now.commits <= then.commits) continue;
    commits += now.commits - then.commits;
    ms += now.commitMs - then.commitMs;
  }
  return commits === 0 ? null : ms / commits;
}

function computeSyncTime(frame: Frame): Value {
  const synced = [...currentCounters(frame).values()].filter(({ syncs }) => syncs > 0);
  return highest(synced.map(({ syncMs }) => syncMs));
}

/** Compares with the sample before. The reports of one sample are of different moments, which would look like lag. */
function computeLag({ frame: { status }, before }: Sample): Value {
  const committed = commitIndex(before);
  if (committed === null) return null;
  return highest(
    currentReports(status).map(({ appliedIndex }) => Math.max(0, committed - appliedIndex)),
  );
}
