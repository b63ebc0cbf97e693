/** The history that the dashboard has seen. Old frames are thinned out; lines are kept. */
import type { FeedLine } from '../../../proto/generated/relevo/v1/status.js';
import type { Frame } from '../sources/source.js';
import { isElectionLine } from './elections.js';

const FRAMES_MAX = 3_000;
/** The number of newest frames that are never thinned out. */
const NEWEST = 1_500;
const LINES_MAX = 5_000;

/** A period with one term and one leader; leader 0: there was none. */
export interface LeadershipPeriod {
  readonly fromMs: number;
  readonly term: number;
  readonly leader: number;
}

/** A mark on the time slider. */
export interface Mark {
  readonly atMs: number;
  readonly kind: 'action' | 'fault' | 'broken';
  readonly text: string;
}

export class Timeline {
  frames: Frame[] = [];
  lines: FeedLine[] = [];
  reigns: LeadershipPeriod[] = [];

  clear(): void {
    this.frames = [];
    this.lines = [];
    this.reigns = [];
  }

  add(frame: Frame): void {
    // If several frames have the same time, keep only the last one.
    if (this.frames.at(-1)?.status.atMs === frame.status.atMs) this.frames.pop();
    this.frames.push(frame);
    const { term, leader } = leadershipOf(frame);
    const newest = this.reigns.at(-1);
    if (newest?.term !== term || newest.leader !== leader) {
      this.reigns.push({ fromMs: frame.status.atMs, term, leader });
    }
    if (this.frames.length > FRAMES_MAX) this.#thin();
  }

  say(lines: readonly FeedLine[]): void {
    this.lines.push(...lines);
    if (this.lines.length > LINES_MAX) this.lines.splice(0, this.lines.length - LINES_MAX);
  }

  /** Returns the index of the last frame at or before this time; 0 if there is none. */
  at(ms: number): number {
    let low = 0;
    let high = this.frames.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.frames[middle]?.status.atMs ?? 0) <= ms) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** All times that one can step to, ascending: of the frames, and of the events of elections between them. */
  moments(): readonly number[] {
    const frames = this.frames.map(({ status }) => status.atMs);
    const [first = 0, last = 0] = [frames[0], frames.at(-1)];
    const events = this.lines.filter((line) => isElectionLine(line)).map(({ atMs }) => atMs);
    const within = events.filter((atMs) => atMs > first && atMs < last);
    return [...new Set([...frames, ...within])].sort((one, other) => one - other);
  }

  marks(): readonly Mark[] {
    return this.lines.flatMap(({ atMs, kind, text }) =>
      kind === 'action' || kind === 'fault' || kind === 'broken' || kind === 'process'
        ? [{ atMs, text, kind: kind === 'process' ? 'fault' : kind }]
        : [],
    );
  }

  /** Discards everything after this time. */
  cut(atMs: number): void {
    this.frames = this.frames.filter(({ status }) => status.atMs < atMs);
    this.lines = this.lines.filter((line) => line.atMs <= atMs);
    this.reigns = this.reigns.filter(({ fromMs }) => fromMs < atMs);
  }

  /** Removes every second one of the older frames. */
  #thin(): void {
    const old = this.frames.slice(0, -NEWEST).filter((_frame, at) => at % 2 === 0);
    this.frames = [...old, ...this.frames.slice(-NEWEST)];
  }
}

/** The highest term of all running nodes, and the leader of that term. */
export function leadershipOf({ status }: Frame): {
  readonly term: number;
  readonly leader: number;
} {
  let term = 0;
  let leader = 0;
  for (const { state, status: own, node } of status.members) {
    if (own === undefined || state !== 'up') continue;
    if (own.term > term) {
      term = own.term;
      leader = 0;
    }
    if (own.term === term && own.role === 'leader') leader = node;
  }
  return { term, leader };
}
