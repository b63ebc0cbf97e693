/** Mutants that let one wrong clock decide about keys, or that take right clocks for wrong ones. */
import { courseOf } from '#simulator/mutants/catalogue/courses.js';
import type { Edit } from './edit.js';

const CLIENTS = { counterClients: 4, tokenClients: 2, clockSkewMax: 0, faultsMs: 5_000 };
const ONE = courseOf(['transfer'], { ...CLIENTS, farClocks: 'one' });
const ALL = courseOf([], { ...CLIENTS, farClocks: 'all' });
const CLOCK = 'services/node/clock/node-clock.ts';
const POLL = 'services/node/clock/clock-poll.ts';
const WRONG_DEADLINE = 'has got a deadline that is wrong';

export const CLOCK_EDITS: readonly Edit[] = [
  {
    name: 'an outvoted leader uses its own clock',
    file: CLOCK,
    right: 'if (this.#outvoted === null) return this.#wallClockMs;',
    wrong: 'return this.#wallClockMs;',
    symptom: 'wrong clock: ',
    course: ONE,
  },
  {
    name: 'an outvoted leader does not hand over',
    file: 'services/leader/leader.ts',
    right: 'handover.checkClock(now);',
    wrong: '',
    symptom: 'stays the leader',
    course: ONE,
  },
  {
    name: 'a leader in doubt deletes keys by its clock',
    file: 'services/leader/leader.ts',
    right: 'return isInDoubt ? 0 : timeMs;',
    wrong: 'return timeMs;',
    symptom: 'too early',
    course: ONE,
  },
  {
    name: 'a leader in doubt sets deadlines',
    file: 'services/leader/writes.ts',
    right: 'if (clock.isInDoubt) {',
    wrong: 'if (false) {',
    symptom: WRONG_DEADLINE,
    course: ONE,
  },
  {
    name: 'the last two nodes do not remember whose clock is wrong',
    file: POLL,
    right: 'RANKS[standing];',
    wrong: '0;',
    symptom: 'wrong clock: ',
    course: courseOf(['crash-leader'], { ...CLIENTS, farClocks: 'one', faultsMs: 10_000 }),
  },
  {
    name: 'reports from before a step of all clocks outvote the leader',
    file: CLOCK,
    right: 'this.#poll = new ClockPoll(',
    wrong: 'this.#poll ??= new ClockPoll(',
    symptom: 'deadline: ',
    course: ALL,
  },
];
