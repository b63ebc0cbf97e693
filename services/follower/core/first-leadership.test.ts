import { nodeId } from '../../../core/raft/index.js';
import { LeadershipRetries } from './first-leadership.js';

const FOLLOWS = { role: 'follower', leader: nodeId(2) } as const;
const TIMES = Array.from({ length: 50 }, (_, at) => 100 * at);

test('a node that does not get the leadership asks three more times', () => {
  const retries = new LeadershipRetries(0);
  expect(TIMES.filter((now) => retries.isDue(FOLLOWS, now))).toEqual([500, 1_000, 1_500]);
});

test('it does not disturb an election', () => {
  const retries = new LeadershipRetries(0);
  expect(retries.isDue({ role: 'candidate', leader: null }, 900)).toBe(false);
  expect(retries.isDue(FOLLOWS, 901)).toBe(true);
});

test('once it has led, it does not ask for the role back', () => {
  const retries = new LeadershipRetries(0);
  retries.isDue({ role: 'leader', leader: nodeId(1) }, 0);
  expect(TIMES.filter((now) => retries.isDue(FOLLOWS, now))).toEqual([]);
});
