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
