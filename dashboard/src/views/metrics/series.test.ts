import type { ClusterStatus, CountersStatus } from '#proto/generated/relevo/v1/status.js';
import { computeSeries, RECENT_MS } from './series.js';

interface Sample extends Partial<CountersStatus> {
  readonly state?: string;
  readonly index?: number;
}

/** The values of a series, for a cluster of one node that has one sample per second. */
function valuesOf(name: string, samples: readonly Sample[]) {
  const frames = samples.map(({ state = 'up', index = 0, ...counters }, second) => {
    const member = {
      node: 1,
      state,
      status: { term: 2, commitIndex: index, appliedIndex: index },
      counters: { syncs: 0, syncMs: 0, commits: 0, commitMs: 0, ...counters },
    };
    const status = { atMs: 1_000 * second, members: [member], proxies: [] };
    return { status: status as unknown as ClusterStatus };
  });
  return computeSeries(frames).series.find((series) => series.name === name)?.values;
}

const whileRecent = <Item>(item: Item): Item[] => Array<Item>(RECENT_MS / 1_000).fill(item);

test('a commit time appears with a commit, and goes when nothing commits', () => {
  const after = { commits: 2, commitMs: 8 };
  const samples = [{}, {}, after, ...whileRecent(after), after];
  expect(valuesOf('commit time', samples)).toEqual([null, 4, ...whileRecent(4), null]);
});

test('a sync time appears with a sync, and goes when nothing is synced', () => {
  const samples = [{}, {}, { syncs: 1, syncMs: 7 }, ...whileRecent({}), {}];
  expect(valuesOf('sync time', samples)).toEqual([null, 7, ...whileRecent(7), null]);
});

test.each(['committed', 'commit time', 'lag', 'term', 'sync time'])(
  'the last report of a silent node gives no %s',
  (name) => {
    const silent = { state: 'silent', index: 5, syncs: 1, syncMs: 7, commits: 2, commitMs: 8 };
    expect(valuesOf(name, [{}, silent])).toEqual([null]);
  },
);

test('what a node has counted before it answers again does not look new', () => {
  const back = { index: 900, commits: 50, commitMs: 100 };
  const samples = [{ state: 'silent' }, back, back];
  expect(valuesOf('committed', samples)).toEqual([null, 0]);
  expect(valuesOf('commit time', samples)).toEqual([null, null]);
});

test.each(['writes', 'reads', 'failures', 'queue'])('without a proxy, %s has no value', (name) => {
  expect(valuesOf(name, [{}, {}])).toEqual([null]);
});

test('the queue has its peak, also if no sample or no frame has seen it', () => {
  const lastHold = (agoMs: number) => ({ requests: 15, durationMs: 90, agoMs });
  const proxies = [
    {},
    { queued: 7 },
    {},
    {},
    { lastHold: lastHold(50) },
    {},
    { lastHold: lastHold(550) },
  ];
  const frames = proxies.map((proxy, at) => {
    const status = { atMs: 250 * at, members: [], proxies: [{ up: true, queued: 0, ...proxy }] };
    return { status: status as unknown as ClusterStatus };
  });
  const queue = computeSeries(frames).series.find(({ name }) => name === 'queue');
  expect(queue?.values).toEqual([7, 15, 0]);
});
