/**
 * A leader's comparison of its wall clock with those of the voters. A poll begins with a term, and again when the
 * leader's clock steps. Only reports that were requested since then count. Otherwise clocks that step together, as
 * after the sleep of a laptop, would outvote the leader with their old times.
 */
import { isQuorum, type NodeId } from '#core/raft/index.js';
import type { ClockReport, ClockVerdict, Standing } from '#services/replica/clock.js';
import { agree, findMajority, type Reading } from './agreement.js';

/** When a majority has answered and does not agree, the other voters get this long. They may be dead. */
const WAIT_MS = 1_000;
/** A report is forgotten when another one is newer by this time, so that a dead node has no vote. */
const REPORT_AGE_MS_MAX = 5_000;
const RANKS: Readonly<Record<Standing, number>> = { wrong: 0, unknown: 1, right: 2 };
const US_PER_MS = 1_000;

/** Converts a time of the monotonic clock for a question. */
export const toUs = (now: number): number => Math.floor(now * US_PER_MS);

export interface Opinion extends Reading {
  readonly standing: Standing;
}

interface PeerOpinion extends Opinion {
  readonly askedAt: number;
  /** As in `ClockReport`. */
  readonly offsetMs: number;
}

export interface Outcome {
  /** The voters whose clocks are better than the leader's. The list is empty if the leader can use its own clock. */
  readonly better: readonly Reading[];
  /** Whether a majority agrees on the time. */
  readonly hasMajority: boolean;
}

export class ClockPoll {
  readonly #beganAt: number;
  /** Whether a majority had agreed with this clock before it stepped. */
  readonly #followsStep: boolean;
  readonly #opinions = new Map<NodeId, PeerOpinion>();
  /** It includes the nodes whose opinions were forgotten. */
  readonly #answered = new Set<NodeId>();
  #majority = new Set<Opinion>();
  #waitEndsAt = Infinity;

  constructor(now: number, followsStep: boolean) {
    this.#beganAt = toUs(now) / US_PER_MS;
    this.#followsStep = followsStep;
  }

  /** Records the reply to a heartbeat. */
  add(node: NodeId, report: ClockReport, now: number): void {
    const { askedAtUs = -Infinity, wallClockMs, offsetMs, standing } = report;
    const askedAt = askedAtUs / US_PER_MS;
    if (askedAt < (this.#opinions.get(node)?.askedAt ?? this.#beganAt) || askedAt > now) return;
    const [lowMs, highMs] = [wallClockMs - now, wallClockMs - askedAt];
    this.#answered.add(node);
    this.#opinions.set(node, { node, lowMs, highMs, standing, askedAt, offsetMs });
    for (const other of this.#opinions.values())
      if (other.askedAt < askedAt - REPORT_AGE_MS_MAX) this.#opinions.delete(other.node);
  }

  /** Returns null while the leader must wait for more reports. */
  decide(own: Opinion, voters: readonly NodeId[], now: number): Outcome | null {
    const all = [own, ...this.#opinions.values()];
    const majority = (this.#majority = findMajority(all, voters));
    const ofVoters = all.filter(({ node }) => voters.includes(node));
    if (majority.size > 0) {
      const better = majority.has(own) ? [] : ofVoters.filter((each) => majority.has(each));
      return { better, hasMajority: true };
    }

    // A wrong clock mostly leads because the good leader has died. Then two are left, and their memory must decide.
    const others = ofVoters.filter((each) => !agree(each, own));
    const ownRank = findBestRank(all.filter((each) => agree(each, own)));
    const bestRank = findBestRank(others);
    const better = others.filter((each) => bestRank > ownRank && rankOf(each) === bestRank);

    const isRemembered =
      own.standing === 'right' || (own.standing === 'wrong' && better.length > 0);
    const isOver = this.#isOver(own.node, voters, others.length > 0, now);
    return isRemembered || isOver ? { better, hasMajority: false } : null;
  }

  /** What the last `decide` has found out about the clock of this follower. */
  verdictOn(node: NodeId): ClockVerdict | undefined {
    const opinion = this.#opinions.get(node);
    if (opinion === undefined || this.#majority.size === 0) return undefined;
    return { isRight: this.#majority.has(opinion), offsetMs: opinion.offsetMs };
  }

  /**
   * Whether the wait for reports has ended. It never ends without answers from a majority: a leader that is cut off
   * would fill its log with wrong deadlines, and they could be committed later.
   */
  #isOver(self: NodeId, voters: readonly NodeId[], isDisputed: boolean, now: number): boolean {
    const answers = voters.filter((node) => node === self || this.#answered.has(node)).length;
    if (!isQuorum(answers, voters.length)) return false;
    this.#waitEndsAt = Math.min(this.#waitEndsAt, now + WAIT_MS);
    const isSuspect = isDisputed || this.#followsStep;
    return !isSuspect || answers === voters.length || now >= this.#waitEndsAt;
  }
}

const rankOf = ({ standing }: Opinion): number => RANKS[standing];
const findBestRank = (opinions: readonly Opinion[]): number => Math.max(...opinions.map(rankOf));
