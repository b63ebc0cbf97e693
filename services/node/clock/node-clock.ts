/**
 * The wall clock of a node. Keys expire by the leader's time, so one clock that is far ahead would delete all keys with
 * a time to live. The leader therefore asks for the time in each heartbeat (`ClockPoll`), and tells each follower
 * whether its clock is right. See docs/decisions.md#one-wrong-clock.
 *
 * A leader uses its own clock, unless that is outvoted. It then uses the clock of another voter, and hands over.
 * It is in doubt for about one round trip when its clock steps, or when it begins to lead without a verdict.
 */
import { clampTime, UNKNOWN_TIME_MS } from '#core/kv/index.js';
import type { Message, NodeId, RaftView } from '#core/raft/index.js';
import type { ClockNote, ClockVerdict, LeaderClock, Standing } from '#services/replica/clock.js';
import type { Ports } from '#services/replica/ports.js';
import { TOLERANCE_MS, type Reading } from './agreement.js';
import { ClockPoll, toUs } from './clock-poll.js';

/** An outvoted leader hands over after this time. Clocks that step together do not step at the same instant. */
const HANDOVER_DELAY_MS = 1_000;
/** A node has several events in a second. After such a gap, both clocks may have jumped, which hides a step. */
const GAP_MS_MAX = 10_000;

export class NodeClock implements LeaderClock {
  readonly #self: NodeId;
  readonly #raft: Pick<RaftView, 'term' | 'membership'>;
  readonly #ports: Pick<Ports, 'wallClockMs'>;
  /** Both clocks at the start of this event. A step can therefore not come between a check and its use. */
  #now = 0;
  #wallClockMs: number | undefined;
  #verdict: ClockVerdict | null = null;
  /** The newest question of a leader. */
  #question: { readonly term: number; readonly askedAtUs: number } | null = null;

  /** Null unless this node leads. */
  #poll: ClockPoll | null = null;
  /** The offset at the start of the poll, or when a majority last agreed. A different offset is a step. */
  #polledOffsetMs = 0;
  #isInDoubt = false;
  #outvoted: { readonly since: number; readonly by: readonly Reading[] } | null = null;

  constructor(
    self: NodeId,
    raft: Pick<RaftView, 'term' | 'membership'>,
    ports: Pick<Ports, 'wallClockMs'>,
  ) {
    this.#self = self;
    this.#raft = raft;
    this.#ports = ports;
  }

  get timeMs(): number | undefined {
    if (this.#outvoted === null) return this.#wallClockMs;
    // Another clock has certainly reached the low end of its interval, so no key ends early.
    return clampTime(this.#now + Math.max(...this.#outvoted.by.map(({ lowMs }) => lowMs)));
  }

  get readTimeMs(): number {
    return this.#isInDoubt ? UNKNOWN_TIME_MS : (this.timeMs ?? 0);
  }

  get isInDoubt(): boolean {
    return this.#isInDoubt;
  }

  /** Whether this node leads with the clock of another voter. */
  get isOutvoted(): boolean {
    return this.#outvoted !== null;
  }

  get successors(): NodeId[] {
    const { since = Infinity, by = [] } = this.#outvoted ?? {};
    return this.#now < since + HANDOVER_DELAY_MS ? [] : by.map(({ node }) => node);
  }

  /** Reads the wall clock. Call it at the start of each event. */
  beginEvent(now: number): void {
    const hasGap = now - this.#now > GAP_MS_MAX;
    this.#now = now;
    this.#wallClockMs = clampTime(this.#ports.wallClockMs?.());
    if (hasGap && this.#verdict?.isRight === true) this.#verdict = null;

    if (this.#poll === null) return;
    if (hasGap || this.#hasSteppedFrom(this.#polledOffsetMs)) this.#beginPoll();
    else if (this.#isInDoubt) this.#decide(this.#poll);
  }

  setLeading(isLeading: boolean): void {
    if (!isLeading) {
      this.#poll = null;
      this.#isInDoubt = false;
      this.#outvoted = null;
    } else if (this.#poll === null && this.#wallClockMs !== undefined) this.#beginPoll();
  }

  /** Returns what travels with this message. */
  noteFor(to: NodeId, { type, term }: Message): ClockNote | undefined {
    if (type === 'heartbeat-request' && this.#poll !== null)
      return { type: 'question', askedAtUs: toUs(this.#now), verdict: this.#poll.verdictOn(to) };

    const wallClockMs = this.#wallClockMs;
    if (type !== 'heartbeat-reply' || wallClockMs === undefined) return undefined;
    const askedAtUs = this.#question?.term === term ? this.#question.askedAtUs : undefined;
    const offsetMs = Math.max(0, Math.round(this.#offsetMs));
    return { type: 'report', askedAtUs, wallClockMs, offsetMs, standing: this.#standing };
  }

  /** Call it before Raft gets the message. */
  receive(from: NodeId, { term }: Message, note: ClockNote | undefined): void {
    if (term < this.#raft.term) return;
    if (note?.type === 'question') {
      this.#question = { term, askedAtUs: note.askedAtUs };
      this.#verdict = note.verdict ?? this.#verdict;
    } else if (note !== undefined && term === this.#raft.term && this.#poll !== null) {
      this.#poll.add(from, note, this.#now);
      this.#decide(this.#poll);
    }
  }

  get #offsetMs(): number {
    return (this.#wallClockMs ?? 0) - this.#now;
  }

  get #standing(): Standing {
    if (this.#verdict === null) return 'unknown';
    if (!this.#verdict.isRight) return 'wrong';
    return this.#hasSteppedFrom(this.#verdict.offsetMs) ? 'unknown' : 'right';
  }

  #hasSteppedFrom(offsetMs: number): boolean {
    return Math.abs(this.#offsetMs - offsetMs) > TOLERANCE_MS;
  }

  #beginPoll(): void {
    this.#poll = new ClockPoll(this.#now, this.#verdict?.isRight === true);
    this.#polledOffsetMs = this.#offsetMs;
    this.#decide(this.#poll);
  }

  #decide(poll: ClockPoll): void {
    const offsetMs = this.#offsetMs;
    const own = { node: this.#self, lowMs: offsetMs, highMs: offsetMs, standing: this.#standing };
    const outcome = poll.decide(own, this.#raft.membership.voters, this.#now);
    const { better = [], hasMajority = false } = outcome ?? {};
    const isRight = better.length === 0;
    this.#isInDoubt = outcome === null;
    this.#outvoted = isRight ? null : { since: this.#outvoted?.since ?? this.#now, by: better };
    if (!hasMajority) return;
    this.#verdict = { isRight, offsetMs };
    this.#polledOffsetMs = offsetMs;
  }
}
