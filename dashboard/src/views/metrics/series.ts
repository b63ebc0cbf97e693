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

/** Null: nothing was measured. */
type Value = number | null;

export interface Series {
  readonly name: Text;
  readonly unit?: Unit;
  readonly description: Text;
  /** One value for each sample but the first. */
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

/** `samples` are in the order of time. */
export function computeSeries(samples: readonly Frame[]): readonly Series[] {
  const perSample = (value: (frame: Frame, before: Frame) => Value): Value[] =>
    samples.slice(1).map((frame, i) => value(frame, samples[i] ?? frame));
  // Only the simulator knows the messages in flight, and only real nodes measure their syncs.
  const isPlayground = samples.some(({ status }) => isSimulated(status));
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
      name: 'lag',
      unit: 'entries',
      description: 'what the slowest running node lacks half a second after the commit',
      values: perSample(computeLag),
    },
    {
      name: 'queue',
      unit: 'requests',
      description: 'requests that wait in the proxy for a leader',
      values: perSample((frame) => runningProxy(frame)?.queued ?? null),
    },
    {
      name: 'term',
      description: 'increases with each election',
      values: perSample(({ status }) => highest(currentReports(status).map(({ term }) => term))),
    },
    isPlayground
      ? {
          name: 'in flight',
          unit: 'messages',
          description: 'messages on their way between processes',
          values: perSample((frame) => frame.status.flights.length),
        }
      : {
          name: 'sync time',
          unit: 'ms',
          description: 'disk sync time of the slowest node',
          values: perSample(whileRecent(computeSyncTime)),
        },
  ];
}

/** The increase per second. A restart resets a counter, so a decrease counts as 0. */
function rate(counter: (frame: Frame) => Value) {
  return (frame: Frame, before: Frame): Value => {
    const [to, from] = [counter(frame), counter(before)];
    if (to === null || from === null) return null;
    return Math.max(0, ((to - from) * 1_000) / Math.max(1, frame.status.atMs - before.status.atMs));
  };
}

/** Repeats the last measurement for `RECENT_MS`. The result must be called with the frames in their order. */
function whileRecent(measure: (frame: Frame, before: Frame) => Value) {
  let last = { value: 0, atMs: -Infinity };
  return (frame: Frame, before: Frame): Value => {
    const { atMs } = frame.status;
    const value = measure(frame, before);
    if (value !== null) last = { value, atMs };
    else if (isUnknown(frame.status)) last = { value: 0, atMs: -Infinity };
    return atMs - last.atMs <= RECENT_MS ? last.value : null;
  };
}

/** The average time of the commits between two frames. */
function computeCommitTime(frame: Frame, before: Frame): Value {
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
function computeLag({ status }: Frame, before: Frame): Value {
  const committed = commitIndex(before);
  if (committed === null) return null;
  return highest(
    currentReports(status).map(({ appliedIndex }) => Math.max(0, committed - appliedIndex)),
  );
}
