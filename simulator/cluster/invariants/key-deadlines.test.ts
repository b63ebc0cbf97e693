import { Replica } from '#services/node/replica.js';
import { WRONG_CLOCKS } from '../../mutants/catalogue/courses.js';
import type { ReplicaMaker } from '../process.js';
import { run } from '../run.js';

/** The fault: the node keeps its time from going back, so a clock that was ahead spoils the time after its repair. */
const withHighestTime: ReplicaMaker = (config, recovered, ports) => {
  let highestMs = 0;
  const wallClockMs = (): number => (highestMs = Math.max(highestMs, ports.wallClockMs?.() ?? 0));
  return new Replica(config, recovered, { ...ports, wallClockMs });
};

/** The fault: the timers of the node see a wall clock that is ahead, and its requests see the correct one. */
const withEarlyTimers: ReplicaMaker = (config, recovered, ports) => {
  let aheadMs = 0;
  const wallClockMs = (): number => (ports.wallClockMs?.() ?? 0) + aheadMs;
  const replica = new Replica(config, recovered, { ...ports, wallClockMs });
  const handle = replica.handle.bind(replica);
  replica.handle = (event, now) => {
    aheadMs = event.type === 'tick' ? 100 : 0;
    handle(event, now);
  };
  return replica;
};

test.each([
  ['has the deadline', withHighestTime],
  ['before its deadline', withEarlyTimers],
])('a leader that does not follow its clock is found: %s', (symptom, makeReplica) => {
  const seeds = Array.from({ length: 30 }, (_, at) => at + 1);
  const shows = (seed: number) =>
    run(seed, { ...WRONG_CLOCKS, makeReplica }).failure?.reason.includes(symptom);
  expect(seeds.some(shows)).toBe(true);
});
