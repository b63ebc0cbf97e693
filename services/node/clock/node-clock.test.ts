import { logIndex, nodeId, term, type Message } from '#core/raft/index.js';
import type { ClockReport, Standing } from '#services/replica/clock.js';
import { NodeClock } from './node-clock.js';

const START_MS = 1.8e12;
const HOUR_MS = 3_600_000;
const TERM = term(2);
const NUMBERS = { term: TERM, round: 0 };
const HEARTBEAT: Message = { type: 'heartbeat-request', ...NUMBERS, commitIndex: logIndex(0) };
const REPLY: Message = { type: 'heartbeat-reply', ...NUMBERS, matchIndex: logIndex(0) };

/** Node 1, which follows at first. */
class Node {
  readonly clock: NodeClock;
  now = 1_000;
  errorMs = 0;

  constructor(voters = [1, 2, 3]) {
    const membership = { voters: voters.map(nodeId), learners: [] };
    const wallClockMs = (): number => START_MS + this.now + this.errorMs;
    this.clock = new NodeClock(nodeId(1), { term: TERM, membership }, { wallClockMs });
    this.pass(0);
  }

  /** How far the time of the leader is ahead, or `doubt`. */
  get timeErrorMs(): number | 'doubt' {
    return this.clock.isInDoubt ? 'doubt' : (this.clock.timeMs ?? 0) - START_MS - this.now;
  }

  pass(ms: number, errorMs = this.errorMs): this {
    this.now += ms;
    this.errorMs = errorMs;
    this.clock.beginEvent(this.now);
    return this;
  }

  lead(): this {
    this.clock.setLeading(true);
    return this;
  }

  /** A leader judges the clock as it is now. The returned function delivers the verdict. */
  judge(isRight: boolean): () => this {
    const { offsetMs } = this.clock.noteFor(nodeId(2), REPLY) as ClockReport;
    const question = { type: 'question', askedAtUs: 0, verdict: { isRight, offsetMs } } as const;
    return () => {
      this.clock.receive(nodeId(2), HEARTBEAT, question);
      return this;
    };
  }

  /** Receives a report that was requested and written `ageMs` ago. */
  hear(from: number, errorMs: number, standing: Standing = 'unknown', ageMs = 0): this {
    const askedAt = this.now - ageMs;
    const wallClockMs = START_MS + askedAt + errorMs;
    const report = {
      type: 'report',
      askedAtUs: askedAt * 1_000,
      wallClockMs,
      offsetMs: 0,
      standing,
    } as const;
    this.clock.receive(nodeId(from), REPLY, report);
    return this;
  }
}

test('a single voter, and a new leader whose clock was right, know the time at once', () => {
  expect(new Node([1]).lead().timeErrorMs).toBe(0);
  expect(new Node().judge(true)().lead().timeErrorMs).toBe(0);
  expect(new Node().lead().timeErrorMs).toBe('doubt');
});

test('a verdict does not cover a step that came after the report', () => {
  const node = new Node();
  const deliver = node.judge(true);
  node.pass(1, HOUR_MS);
  expect(deliver().lead().timeErrorMs).toBe('doubt');
});

test('a slow network is no wrong clock', () => {
  const node = new Node().lead().pass(5_000);
  node.hear(2, 0, 'right', 5_000).hear(3, 0, 'right', 5_000).pass(2_000);
  expect([node.timeErrorMs, node.clock.successors]).toEqual([0, []]);
});

test('a report that was requested before a step does not count', () => {
  const node = new Node().lead().pass(10, HOUR_MS);
  expect(node.hear(2, 0, 'right', 5).hear(3, 0, 'right', 5).timeErrorMs).toBe('doubt');
});

test('a jump of both clocks is noticed', () => {
  const node = new Node().lead().hear(2, 0);
  expect(node.pass(HOUR_MS).timeErrorMs).toBe('doubt');
});

test('a node that remembers a wrong clock gives way to one that has just started', () => {
  const node = new Node().pass(0, HOUR_MS).judge(false)().lead().hear(2, 0);
  expect([node.timeErrorMs, node.pass(1_000).clock.successors]).toEqual([0, [2]]);
});

test('a clock that has missed the step of all others does not outvote the leader', () => {
  const node = new Node().lead().hear(2, 0).pass(10, HOUR_MS).hear(2, 0, 'right');
  expect([node.timeErrorMs, node.hear(3, HOUR_MS).timeErrorMs]).toEqual(['doubt', HOUR_MS]);
});

test('without a majority or a memory, the leader waits a second, and then uses its own clock', () => {
  const node = new Node().pass(0, HOUR_MS).lead().hear(2, 0);
  expect([node.pass(999).timeErrorMs, node.pass(1).timeErrorMs]).toEqual(['doubt', HOUR_MS]);
  expect(node.hear(3, 0).timeErrorMs).toBe(0);
});

test('a learner has no vote', () => {
  const node = new Node().lead().hear(4, 0);
  expect([node.timeErrorMs, node.hear(2, 0).timeErrorMs]).toEqual(['doubt', 0]);
});

test('the report of a dead node stops counting', () => {
  const node = new Node().lead().hear(3, 0).hear(2, HOUR_MS).pass(6_000).hear(3, HOUR_MS);
  expect(node.timeErrorMs).toBe(0);
});
