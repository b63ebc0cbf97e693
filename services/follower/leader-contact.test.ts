import { nodeId } from '#core/raft/index.js';
import { LeaderContact } from './leader-contact.js';

const LEADER = nodeId(2);
const SILENCE_MS = 200;

function newFollower() {
  const contact = new LeaderContact(nodeId(1));
  contact.follow(LEADER, 1, 0);
  /** Returns the problem just after a heartbeat. */
  const check = (now: number) => {
    contact.onMessage(LEADER, now);
    contact.check(5, now - SILENCE_MS, now);
    return contact.problem?.code;
  };
  const completeProbe = (now: number): void => {
    contact.onProbeReply(5);
    contact.completeProbe(5, now);
  };
  contact.beginProbe(false, 5, 0);
  return { contact, check, completeProbe };
}

test('heartbeats are not enough: a follower is healthy when it has applied the index of its probe', () => {
  const { contact, check } = newFollower();
  expect(check(1)).toBe('leader-silent');
  contact.onProbeReply(5);
  contact.completeProbe(4, 2);
  expect(check(2)).toBe('behind');
  contact.completeProbe(5, 3);
  expect(check(3)).toBeUndefined();
});

test('an idle follower sends no probes, and notices a silent leader', () => {
  const { contact, completeProbe } = newFollower();
  completeProbe(1);
  contact.check(5, 9_000 - SILENCE_MS, 9_000);
  expect(contact.beginProbe(false, 5, 9_000)).toBe(false);
  expect(contact.problem?.code).toBe('leader-silent');
});

test('a follower that lags stays behind until a probe is fast', () => {
  const { contact, check, completeProbe } = newFollower();
  check(2_100);
  completeProbe(2_100);
  expect(check(2_200)).toBe('behind');
  expect(contact.beginProbe(false, 5, 2_200)).toBe(true);
  completeProbe(2_210);
  expect(check(2_210)).toBeUndefined();
});

test('a leader is probed again in a new term and after a failed probe, one probe at a time', () => {
  const { contact, check, completeProbe } = newFollower();
  completeProbe(1);
  expect([contact.follow(LEADER, 1, 2), contact.follow(LEADER, 2, 2)]).toEqual([false, true]);
  expect([2, 3].map((now) => contact.beginProbe(false, 5, now))).toEqual([true, false]);
  contact.completeProbe(5, 3);
  expect([check(3), contact.deadline]).toEqual(['leader-silent', Infinity]);
  completeProbe(4);
  expect([53, 54].map((now) => contact.beginProbe(true, 5, now))).toEqual([false, true]);
  expect([check(55), contact.isSettled]).toEqual([undefined, false]);
  contact.onProbeFailed(60);
  expect([check(60), contact.deadline]).toEqual(['leader-silent', 80]);
});

test('the silence of a leader counts from its election, whatever other nodes send', () => {
  const { contact, completeProbe } = newFollower();
  contact.follow(nodeId(3), 2, 5_000);
  contact.beginProbe(false, 5, 5_000);
  completeProbe(5_001);
  contact.onMessage(LEADER, 5_100);
  const problems = [5_200, 5_201].map((now) => {
    contact.check(5, now - SILENCE_MS, now);
    return contact.problem?.code;
  });
  expect(problems).toEqual([undefined, 'leader-silent']);
});

test('a node that leads has no problem, and never probes itself', () => {
  const { contact, check } = newFollower();
  contact.follow(null, 2, 1);
  expect(check(1)).toBe('no-leader');
  contact.follow(nodeId(1), 2, 2);
  contact.check(500, 9_000 - SILENCE_MS, 9_000);
  expect(contact.beginProbe(true, 500, 9_000)).toBe(false);
  expect([contact.problem, contact.isSettled]).toEqual([null, true]);
});
