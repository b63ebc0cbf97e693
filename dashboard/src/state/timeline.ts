/**
 * Keeps the history that the time slider moves through: frames (statuses of the cluster) and feed lines (events). To
 * bound the memory, old frames are thinned out, and the oldest lines are dropped.
 *
 * A frame holds until the next one. So a time without measurements has frames too, whose state is unknown: one at its
 * beginning, and one at its end. The present is simply the newest frame.
 */
import { addToFeed } from '#core/events/feed.js';
import type { ClusterStatus, FeedLine } from '#proto/generated/relevo/v1/status.js';
import { NO_NODE, type Frame } from '../sources/source.js';
import {
  consistentView,
  currentReports,
  isSimulated,
  REPORT_AGE_MS_MAX,
} from './consistent-view.js';
import { isElectionLine } from './elections.js';
import { isUnknown, unknownAt } from './unknown-status.js';

const FRAMES_MAX = 3_000;
/** The number of newest frames that are never thinned out. */
const RECENT_FRAMES = 1_500;
/** Thinning leaves one or two frames in each of this many equal parts of the old time. */
const OLD_STEPS = 400;
/** If thinning leaves more old frames than this, the oldest are dropped. */
const OLD_FRAMES_MAX = 1_200;
/** A value is a peak if it is this many times the average. */
const PEAK_FACTOR = 3;
const LINES_MAX = 5_000;
/** A gap begins this long after the last measurement, when the next one was due. */
const GAP_DELAY_MS = 250;

/** A period with one term and one leader. `leader` is `NO_NODE` if there was none. */
export interface LeadershipPeriod {
  readonly fromMs: number;
  readonly term: number;
  readonly leader: number;
  /** Nothing was measured, so there may have been a leader. */
  readonly isUnknown?: true;
}

export class Timeline {
  frames: Frame[] = [];
  lines: FeedLine[] = [];
  periods: LeadershipPeriod[] = [];
  /** The name of each node that a frame has had. A removed node stays, because events and sentences refer to it. */
  names: ReadonlyMap<number, string> = new Map();

  /** Takes over the history of another timeline, and returns its own. The default is an empty history. */
  replace({ frames, lines, periods, names } = new Timeline()): Timeline {
    const before = Object.assign(new Timeline(), this);
    Object.assign(this, { frames, lines, periods, names });
    return before;
  }

  add(frame: Frame): void {
    const { status } = frame;
    for (const { node, name } of status.members)
      if (this.names.get(node) !== name) this.names = new Map(this.names).set(node, name);
    this.#discardGapAfter(status.atMs);
    const last = this.frames.at(-1)?.status;
    if (last !== undefined && beginsGap(last, frame))
      this.#append({ status: unknownAt(last, last.atMs + GAP_DELAY_MS) });
    this.#append(isUnknown(status) ? { status: unknownAt(status, status.atMs) } : frame);
    if (this.frames.length > FRAMES_MAX) this.#thinOutOldFrames();
  }

  /** Records that nothing is known from the newest frame until `atMs`. */
  addUnknown(atMs: number): void {
    const last = this.frames.at(-1)?.status;
    if (last !== undefined && atMs > last.atMs) this.add({ status: unknownAt(last, atMs) });
  }

  /** On a slow line, a status arrives after its time was given up as unknown. */
  #discardGapAfter(atMs: number): void {
    const isOutdated = (frame: Frame | undefined): boolean =>
      frame !== undefined && frame.status.atMs > atMs && isUnknown(frame.status);
    while (isOutdated(this.frames.at(-1))) this.frames.pop();
    const period = this.periods.at(-1);
    if (period?.isUnknown === true && period.fromMs > atMs) this.periods.pop();
  }

  #append(frame: Frame): void {
    const { status } = frame;
    const isGap = isUnknown(status);
    const lastTwo = this.frames.slice(-2);
    const extendsGap = isGap && lastTwo.filter((each) => isUnknown(each.status)).length === 2;
    // If several frames have the same time, keep only the last one.
    if (extendsGap || lastTwo.at(-1)?.status.atMs === status.atMs) this.frames.pop();
    this.frames.push(frame);

    const { term, leader } = findLeadership(frame);
    const newest = this.periods.at(-1);
    if (newest?.term !== term || newest.leader !== leader || (newest.isUnknown ?? false) !== isGap)
      this.periods.push({ fromMs: status.atMs, term, leader, ...(isGap && { isUnknown: true }) });
  }

  /** Inserts those of the frames that are older than all known ones. */
  addPast(past: readonly Frame[]): void {
    const known = this.frames;
    const firstMs = known[0]?.status.atMs ?? Infinity;
    const older = past.filter(({ status }) => status.atMs < firstMs);

    this.frames = [];
    this.periods = [];
    for (const frame of [...older, ...known]) this.add(frame);
  }

  addLines(lines: readonly FeedLine[]): void {
    for (const line of lines) addToFeed(this.lines, line, LINES_MAX);
  }

  /** Returns the index of the last frame at or before this time; 0 if there is none. */
  frameIndexAt(ms: number): number {
    let low = 0;
    let high = this.frames.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.frames[middle]?.status.atMs ?? 0) <= ms) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Makes one picture from the reports in this status, with the help of the frames before it. */
  consistent(status: ClusterStatus): ClusterStatus {
    if (isSimulated(status)) return status;
    const { atMs } = status;
    const earlier = this.frames
      .slice(this.frameIndexAt(atMs - REPORT_AGE_MS_MAX), this.frameIndexAt(atMs))
      .map((frame) => frame.status);
    return consistentView(status, earlier);
  }

  /** Returns the times of all frames and of the election events between them, in ascending order. */
  moments(): readonly number[] {
    const frameTimes = this.frames.map(({ status }) => status.atMs);
    const [first = 0, last = 0] = [frameTimes[0], frameTimes.at(-1)];
    const eventTimes = this.lines.filter((line) => isElectionLine(line)).map(({ atMs }) => atMs);
    const within = eventTimes.filter((atMs) => atMs > first && atMs < last);
    return [...new Set([...frameTimes, ...within])].sort((a, b) => a - b);
  }

  /** Discards everything after `atMs`, and also the frame and the period that begin exactly then. */
  truncate(atMs: number): void {
    this.frames = this.frames.filter(({ status }) => status.atMs < atMs);
    this.lines = this.lines.filter((line) => line.atMs <= atMs);
    this.periods = this.periods.filter(({ fromMs }) => fromMs < atMs);
  }

  /** Spreads the old frames evenly. It keeps peaks, and both sides of a change, so a short outage keeps its length. */
  #thinOutOldFrames(): void {
    const old = this.frames.slice(0, -RECENT_FRAMES);
    const outlines = old.map(outline);
    const timeAt = (index: number): number => old[index]?.status.atMs ?? Infinity;
    const stepMsMax = (timeAt(old.length - 1) - timeAt(0)) / OLD_STEPS;
    const peaks = findPeaks(old, stepMsMax);
    const kept: Frame[] = [];
    let lastKept = -1;
    for (const [index, frame] of old.entries()) {
      const isSpare =
        !peaks.has(frame) &&
        outlines[index - 1] === outlines[index] &&
        outlines[index + 1] === outlines[index] &&
        timeAt(index + 1) - timeAt(lastKept) <= stepMsMax;
      if (isSpare) continue;
      kept.push(lastKept < index - 1 ? { ...frame, followsThinning: true } : frame);
      lastKept = index;
    }
    this.frames = [...kept.slice(-OLD_FRAMES_MAX), ...this.frames.slice(-RECENT_FRAMES)];
  }
}

/** What the charts draw of a single frame. A counter needs no peak, because later frames include it. */
const GAUGES: readonly ((status: ClusterStatus) => number)[] = [
  ({ proxies }) => proxies[0]?.queued ?? 0,
  ({ members }) => Math.max(0, ...members.map(({ counters }) => counters?.syncMs ?? 0)),
];

/** In each step of time, finds the frame with the highest value of each gauge, if that stands out from the average. */
function findPeaks(frames: readonly Frame[], stepMs: number): ReadonlySet<Frame> {
  const peaks = new Set<Frame>();
  for (const gauge of GAUGES) {
    const average = frames.reduce((sum, { status }) => sum + gauge(status), 0) / frames.length;
    const highest = new Map<number, Frame>();
    for (const frame of frames) {
      const step = Math.floor(frame.status.atMs / stepMs);
      const rival = highest.get(step);
      if (gauge(frame.status) > (rival ? gauge(rival.status) : PEAK_FACTOR * average))
        highest.set(step, frame);
    }
    for (const frame of highest.values()) peaks.add(frame);
  }
  return peaks;
}

/** Whether the measurements stop after `last`. They also do in a hidden tab, and while no dashboard is open. */
function beginsGap(last: ClusterStatus, { status, followsThinning }: Frame): boolean {
  if (isSimulated(last) || isUnknown(last) || followsThinning === true) return false;
  return status.atMs - last.atMs > (isUnknown(status) ? GAP_DELAY_MS : REPORT_AGE_MS_MAX);
}

/** What the headline and the banners say about a frame, as a text to compare. */
function outline(frame: Frame): string {
  const { members, links, proxies, health, faults, broken } = frame.status;
  return JSON.stringify([
    findLeadership(frame),
    members.map(({ state, problem }) => [state, problem]),
    links.map(({ cut }) => cut),
    proxies.map(({ up, leader, lastHold }) => [up, leader, lastHold?.requests]),
    health,
    faults,
    broken,
  ]);
}

/** The highest term of all running nodes, and the leader of that term. */
export function findLeadership({ status }: Frame): Omit<LeadershipPeriod, 'fromMs'> {
  const reports = currentReports(status);
  const term = Math.max(0, ...reports.map((report) => report.term));
  const leader = reports.find((report) => report.term === term && report.role === 'leader');
  return { term, leader: leader?.node ?? NO_NODE };
}
