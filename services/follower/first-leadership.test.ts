import { nodeId } from '#core/raft/index.js';
import type { Identity } from '#core/storage/index.js';
import { FirstLeadership } from './first-leadership.js';

const FOLLOWS = { role: 'follower', leader: nodeId(2) } as const;
const TIMES = Array.from({ length: 50 }, (_, at) => 100 * at);

const IDENTITY = { nodeId: nodeId(1), askedToLead: false } as Identity;
const RAFT = {
  ...FOLLOWS,
  isMuted: false,
  membership: { voters: [1, 2, 3].map(nodeId), learners: [] },
};

function afterFirstRequest(): FirstLeadership {
  const leadership = new FirstLeadership(IDENTITY);
  leadership.onRequested(0);
  return leadership;
}

test('without a leader, the node asks to lead once, when it reaches a majority', () => {
  const leadership = new FirstLeadership(IDENTITY);
  const poll = (...peers: number[]) =>
    leadership.poll({ ...RAFT, leader: null }, false, new Set(peers.map(nodeId)));
  expect([poll(), poll(2), poll(2)]).toEqual([null, { ...IDENTITY, askedToLead: true }, null]);
});

test('the node keeps its request until its cluster is founded', () => {
  const waiting = { ...RAFT, leader: null, isMuted: true };
  expect(new FirstLeadership(IDENTITY).poll(waiting, false, new Set([nodeId(2)]))).toBeNull();
});

test('with a leader, the node asks when it is ready, and does not retry before that', () => {
  const leadership = new FirstLeadership(IDENTITY);
  expect(leadership.poll(RAFT, false, new Set())).toBeNull();
  expect(leadership.poll(RAFT, true, new Set())).not.toBeNull();
  expect(leadership.takeRetry(RAFT, 9_000)).toBe(false);
});

test('a node that does not get the leadership asks three more times', () => {
  const retries = afterFirstRequest();
  expect(TIMES.filter((now) => retries.takeRetry(FOLLOWS, now))).toEqual([500, 1_000, 1_500]);
});

test('the node does not retry during an election', () => {
  const retries = afterFirstRequest();
  expect(retries.takeRetry({ role: 'candidate', leader: null }, 900)).toBe(false);
  expect(retries.takeRetry(FOLLOWS, 901)).toBe(true);
});

test('once it has led, it does not ask for the role back', () => {
  const retries = afterFirstRequest();
  retries.takeRetry({ role: 'leader', leader: nodeId(1) }, 0);
  expect(TIMES.filter((now) => retries.takeRetry(FOLLOWS, now))).toEqual([]);
});
