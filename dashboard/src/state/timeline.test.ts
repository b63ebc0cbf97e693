import type { ClusterStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import type { Frame } from '../sources/source.js';
import { Timeline } from './timeline.js';

const memberOf = (node: number, role: string, term: number): MemberStatus =>
  ({ node, state: 'up', status: { node, role, term } }) as unknown as MemberStatus;

const frameAt = (atMs: number, ...members: readonly MemberStatus[]): Frame => ({
  status: { atMs, members, links: [], proxies: [] } as unknown as ClusterStatus,
});

const times = ({ frames }: Timeline): readonly number[] => frames.map(({ status }) => status.atMs);

function timelineOf(...frames: readonly Frame[]): Timeline {
  const timeline = new Timeline();
  for (const frame of frames) timeline.add(frame);
  return timeline;
}

test('if several frames have the same time, the last one stays', () => {
  const later = frameAt(10, memberOf(1, 'leader', 1));
  const timeline = timelineOf(frameAt(0), frameAt(10), later);
  expect(times(timeline)).toEqual([0, 10]);
  expect(timeline.frames.at(-1)).toBe(later);
});

test('a time maps to the frame before it; there is no frame before the first', () => {
  const timeline = timelineOf(frameAt(10), frameAt(20), frameAt(30));
  expect([0, 10, 19, 20, 99].map((ms) => timeline.frameIndexAt(ms))).toEqual([0, 0, 0, 1, 2]);
});

test('a reign begins when the term or the leader changes', () => {
  const timeline = timelineOf(
    frameAt(0, memberOf(1, 'follower', 0)),
    frameAt(10, memberOf(1, 'leader', 1), memberOf(2, 'follower', 1)),
    frameAt(20, memberOf(1, 'leader', 1), memberOf(2, 'follower', 1)),
    frameAt(30, memberOf(1, 'leader', 1), memberOf(2, 'candidate', 2)),
  );
  expect(timeline.periods).toEqual([
    { fromMs: 0, term: 0, leader: 0 },
    { fromMs: 10, term: 1, leader: 1 },
    { fromMs: 30, term: 2, leader: 0 },
  ]);
});

test('a new history keeps the frames before it, and discards the later ones', () => {
  const timeline = timelineOf(frameAt(0), frameAt(10), frameAt(20), frameAt(30));
  const line = (atMs: number) => ({ atMs, node: 0, kind: 'action', text: String(atMs) });
  timeline.addLines([line(5), line(20), line(25)]);
  timeline.truncate(20);
  timeline.add(frameAt(20));
  expect(times(timeline)).toEqual([0, 10, 20]);
  expect(timeline.lines.map(({ text }) => text)).toEqual(['5', '20']);
});

test('old frames are thinned, new ones stay', () => {
  const timeline = new Timeline();
  for (let atMs = 0; atMs <= 3_000; atMs += 1) timeline.add(frameAt(atMs));
  expect(timeline.frames.length).toBeLessThan(2_300);
  expect(times(timeline).slice(-1_500)).toEqual(
    Array.from({ length: 1_500 }, (_, at) => 1_501 + at),
  );
  expect(times(timeline)[0]).toBe(0);
});

test('a past that loads late goes before the known frames', () => {
  const leader = memberOf(1, 'leader', 1);
  const timeline = timelineOf(frameAt(20, leader), frameAt(30, leader));
  timeline.addPast([frameAt(0), frameAt(10, leader), frameAt(25, leader)]);
  expect(times(timeline)).toEqual([0, 10, 20, 30]);
  expect(timeline.periods.map(({ fromMs }) => fromMs)).toEqual([0, 10]);
});

const LEADER = memberOf(1, 'leader', 1);
const measuredAt = (atMs: number, member = LEADER): Frame => frameAt(atMs, member);
const stateAt = (timeline: Timeline, ms: number) =>
  timeline.frames[timeline.frameIndexAt(ms)]?.status.members[0]?.state;

test('a silence is unknown from the last measurement on, and needs only two frames', () => {
  const timeline = timelineOf(measuredAt(0));
  for (let atMs = 3_000; atMs <= 9_000; atMs += 500) timeline.addUnknown(atMs);
  expect(times(timeline)).toEqual([0, 250, 9_000]);
  // This status was on its way for a while.
  timeline.add(measuredAt(8_000));
  expect([0, 300, 7_999, 9_000].map((ms) => stateAt(timeline, ms)).join()).toBe(
    'up,unknown,unknown,up',
  );
  expect(timeline.periods.map(({ isUnknown }) => isUnknown)).toEqual([undefined, true, undefined]);
});

test('the time in which no dashboard was open is unknown', () => {
  const timeline = timelineOf(measuredAt(60_000));
  timeline.addPast([measuredAt(0), measuredAt(2_000)]);
  expect([1_000, 30_000].map((ms) => stateAt(timeline, ms))).toEqual(['up', 'unknown']);
});

test('after two hours, a short outage is as long as it was, also in a recording', () => {
  const timeline = new Timeline();
  for (let atMs = 0; atMs < 7_200_000; atMs += 250) {
    const isDown = atMs >= 10_250 && atMs < 11_000;
    const isSilent = atMs > 20_000 && atMs < 21_000;
    if (isSilent) timeline.addUnknown(atMs);
    else timeline.add(measuredAt(atMs, isDown ? { ...LEADER, state: 'down' } : LEADER));
  }
  expect(timeline.frames.length).toBeLessThanOrEqual(3_000);
  const moments = [10_249, 10_250, 10_999, 11_000, 20_500, 21_000, 600_123];
  for (const each of [timeline, timelineOf(...timeline.frames)])
    expect(moments.map((ms) => stateAt(each, ms)).join()).toBe('up,down,down,up,unknown,up,up');
});

test.each<[string, object]>([
  ['a cut link', { links: [{ from: 1, to: 2, cut: true }] }],
  ['a fault', { faults: [{ code: 'slow' }] }],
  ['a violation', { broken: { code: 'two-leaders' } }],
  ['a problem of a node', { members: [{ ...LEADER, problem: 'failed' }] }],
  ['a proxy that is down', { proxies: [{ up: false }] }],
])('thinning neither drops nor stretches %s', (_, change) => {
  const timeline = new Timeline();
  for (let atMs = 0; atMs < 1_500_000; atMs += 250) {
    const isChanged = atMs >= 10_250 && atMs < 11_000;
    timeline.add({ status: { ...measuredAt(atMs).status, ...(isChanged && change) } });
  }
  expect(times(timeline)).toEqual(expect.arrayContaining([10_000, 10_250, 10_750, 11_000]));
});

test('after two hours, each moment has a frame of at most 20 s before', () => {
  const timeline = new Timeline();
  for (let atMs = 0; atMs < 7_200_000; atMs += 250) timeline.add(measuredAt(atMs));
  const all = times(timeline);
  expect(all[0]).toBe(0);
  expect(Math.max(...all.map((atMs, at) => atMs - (all[at - 1] ?? 0)))).toBeLessThan(20_000);
});

test('thinning keeps the peak of the queue, and the name of a node that was removed', () => {
  const timeline = new Timeline();
  for (let at = 0; at < 4_000; at += 1) {
    const members = at === 0 ? [{ ...memberOf(1, 'leader', 1), name: 'ada' }] : [];
    const proxies = [{ queued: { 500: 3, 501: 15, 502: 4 }[at] ?? 0 }];
    timeline.add({ status: { ...frameAt(at, ...members).status, proxies } as ClusterStatus });
  }
  expect(timeline.frames.length).toBeLessThan(3_500);
  expect(timeline.frames.map(({ status }) => status.proxies[0]?.queued)).toContain(15);
  expect(timeline.names.get(1)).toBe('ada');
});
