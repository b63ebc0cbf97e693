/** What the nodes tell each other about their wall clocks, and what a leader learns from it (services/node/clock/). */
import type { NodeId } from '#core/raft/index.js';

/**
 * What a node remembers about its wall clock. `right`: a majority has agreed with it, and it has not stepped since.
 * `wrong`: a majority has contradicted it, and none has agreed since.
 */
export type Standing = 'right' | 'unknown' | 'wrong';

/** A leader adds this to each heartbeat. */
export interface ClockQuestion {
  readonly type: 'question';
  /** On the leader's monotonic clock, in whole microseconds. */
  readonly askedAtUs: number;
  /** It is absent while the leader knows no majority that agrees on the time. */
  readonly verdict?: ClockVerdict | undefined;
}

export interface ClockVerdict {
  readonly isRight: boolean;
  /** A copy from the judged report. With it, the follower notices that its clock has stepped since. */
  readonly offsetMs: number;
}

/** A follower adds this to the reply. */
export interface ClockReport {
  readonly type: 'report';
  /** A copy from the newest question of this term, if there was one. The clock was read after that time. */
  readonly askedAtUs?: number | undefined;
  readonly wallClockMs: number;
  /** The follower's wall clock minus its monotonic clock, as a whole number of at least 0. */
  readonly offsetMs: number;
  readonly standing: Standing;
}

export type ClockNote = ClockQuestion | ClockReport;

export interface LeaderClock {
  /** The time of this event in ms since 1970, as well as this node knows it. Undefined without a wall clock. */
  readonly timeMs: number | undefined;
  /** The time for reads, which must see no key that is due then. In doubt, it is `UNKNOWN_TIME_MS`. */
  readonly readTimeMs: number;
  /** Whether the leader does not know the time yet. It must then set no deadline, and call no key due. */
  readonly isInDoubt: boolean;
  /** The voters that should lead instead, because this node's clock has been wrong for a while. */
  readonly successors: readonly NodeId[];
}
