import fc from 'fast-check';
import {
  BURST_MS_MAX,
  QUIET_MS,
  SPREAD_MS_MAX,
  Supervisor,
  TRIAL_MS,
  type SupervisorAction,
  type SupervisorEvent,
} from './supervisor.js';

const GRACE_MS = 4_000;

/** What the program does with these settings. By default, it runs for ever, and obeys SIGTERM at once. */
interface Behaviour {
  readonly name: string;
  readonly exitsAfterMs?: number;
  readonly status?: number;
  readonly stopsAfterMs?: number;
}
type Step = readonly [at: number, event: Behaviour | 'stop'];
type Entry = SupervisorAction<Behaviour> & { readonly at: number };

/** Runs a supervisor with a model of its program until nothing is left to do, and checks that only one runs. */
function simulate(first: Behaviour, steps: readonly Step[], spread = 0.5) {
  const areEqual = (a: Behaviour, b: Behaviour): boolean => a.name === b.name;
  const options = { graceMs: GRACE_MS, areEqual, random: () => spread };
  const supervisor = new Supervisor(first, options, 0);
  const log: Entry[] = [{ type: 'start', settings: first, at: 0 }];
  const world = {
    now: 0,
    running: first as Behaviour | null,
    exitAt: first.exitsAfterMs ?? Infinity,
  };

  function send(event: SupervisorEvent<Behaviour>): void {
    for (const action of supervisor.handle(event, world.now)) {
      log.push({ ...action, at: world.now });
      if (action.type === 'terminate') stopIn(world.running?.stopsAfterMs ?? 0);
      if (action.type === 'kill') stopIn(0);
      if (action.type === 'finish') expect(world.running).toBeNull();
      if (action.type !== 'start' && action.type !== 'fall-back') continue;
      expect(world.running).toBeNull();
      world.running = action.settings;
      world.exitAt = world.now + (action.settings.exitsAfterMs ?? Infinity);
    }
  }
  const stopIn = (ms: number) => (world.exitAt = Math.min(world.exitAt, world.now + ms));

  for (const queue = [...steps]; ;) {
    const next = Math.min(queue[0]?.[0] ?? Infinity, world.exitAt, supervisor.deadline);
    if (next === Infinity) return { log, running: world.running };
    world.now = next;
    if (next === world.exitAt) {
      const status = world.running?.status ?? 1;
      [world.running, world.exitAt] = [null, Infinity];
      send({ type: 'exited', status });
      send({ type: 'gone' });
    } else if (next === supervisor.deadline) send({ type: 'tick' });
    else {
      const [, event] = queue.shift() as Step;
      if (event === 'stop') stopIn(world.running === null ? Infinity : 100);
      send(event === 'stop' ? { type: 'stop' } : { type: 'settings', settings: event });
    }
  }
}

const story = (first: Behaviour, ...steps: Step[]): string[] =>
  simulate(first, steps).log.map((entry) => {
    const detail =
      'settings' in entry ? entry.settings.name : 'status' in entry ? entry.status : '';
    return `${entry.at} ${entry.type} ${detail}`.trim();
  });

const [A, B, C] = ['a', 'b', 'c'].map((name) => ({ name })) as [Behaviour, Behaviour, Behaviour];
const BAD = { name: 'bad', exitsAfterMs: 100 };

test('restarts once for a burst, and saves only what has survived', () => {
  expect(story(A, [1_000, B], [1_900, C])).toEqual([
    '0 start a',
    '3900 terminate',
    '3900 start c',
    '13900 save c',
  ]);
});

test('does not restart for a change that is taken back', () => {
  expect(story(A, [1_000, B], [1_500, A])).toEqual(['0 start a', '10000 save a']);
});

test('falls back, and does not try the failed settings again when they are read again', () => {
  expect(story(A, [20_000, BAD], [30_000, BAD]).slice(2)).toEqual([
    '22000 terminate',
    '22000 start bad',
    '22100 fall-back a',
    '32100 save a',
  ]);
});

test('falls back further if the previous settings were replaced before they could fail', () => {
  const slow = { name: 'slow', exitsAfterMs: 8_000 };
  const fallbacks = story(A, [20_000, slow], [23_000, BAD]).filter((line) => line.includes('fall'));
  expect(fallbacks).toEqual(['25100 fall-back slow', '33100 fall-back a']);
});

test.each([
  [{ name: 'x', exitsAfterMs: TRIAL_MS + 1, status: 7 }, ['12000 save x', '12001 finish 7']],
  [{ name: 'x', exitsAfterMs: 5, status: 0 }, ['2005 save x', '2005 finish 0']],
])('ends with a program whose settings are not to blame: %j', (next, end) => {
  expect(story(A, [0, next]).slice(3)).toEqual(end);
});

test('the first settings have no fallback, and are not saved if they fail', () => {
  expect(story(BAD)).toEqual(['0 start bad', '100 finish 1']);
});

test('kills a program after its grace, and then starts with the newest settings', () => {
  const stubborn = { name: 'stubborn', stopsAfterMs: Infinity };
  expect(story(stubborn, [0, B], [3_000, C]).slice(1, 4)).toEqual([
    '2000 terminate',
    '6000 kill',
    '6000 start c',
  ]);
});

describe('for random changes and programs', () => {
  const behaviour = fc.record(
    {
      exitsAfterMs: fc.integer({ min: 1, max: TRIAL_MS - 1 }),
      stopsAfterMs: fc.constantFrom(0, 500, GRACE_MS + 1, Infinity),
    },
    { requiredKeys: [] },
  );
  const gap = fc.oneof(fc.nat(QUIET_MS), fc.nat(2 * TRIAL_MS));
  const steps = fc.array(fc.tuple(gap, behaviour), { maxLength: 60, size: 'max' }).map((list) => {
    let at = 0;
    return list.map(([ms, each], index) => [(at += ms), { ...each, name: `v${index}` }] as const);
  });
  const spread = fc.integer({ min: 0, max: 99 }).map((percent) => percent / 100);
  const starts = (log: readonly Entry[]) => log.filter((entry) => entry.type === 'start');

  test('a good first program keeps running, with the last settings unless they fail', () => {
    const property = fc.property(steps, spread, (changes, fraction) => {
      const { log, running } = simulate(A, changes, fraction);
      const last: Behaviour = changes.at(-1)?.[1] ?? A;
      expect(starts(log).at(-1)?.settings).toEqual(last);
      expect(running).not.toBeNull();
      if (last.exitsAfterMs === undefined) expect(running).toEqual(last);

      const saved = log.filter((entry) => entry.type === 'save').map(({ settings }) => settings);
      expect(saved.filter(({ exitsAfterMs }) => exitsAfterMs !== undefined)).toEqual([]);
      expect(saved.at(-1)).toEqual(running);

      const delayMsMax = BURST_MS_MAX + SPREAD_MS_MAX + GRACE_MS;
      for (const [at] of changes)
        expect(starts(log).some((each) => each.at >= at && each.at <= at + delayMsMax)).toBe(true);
    });
    fc.assert(property);
  });

  test('nothing starts after a request to stop', () => {
    const property = fc.property(steps, spread, fc.nat(60_000), (changes, fraction, stopAt) => {
      const all: Step[] = [...changes, [stopAt + 0.5, 'stop']];
      const { log } = simulate(
        A,
        all.toSorted(([a], [b]) => a - b),
        fraction,
      );
      const later = log.filter(({ at, type }) => at > stopAt && type !== 'save' && type !== 'kill');
      expect(later.map(({ type }) => type)).toEqual(['finish']);
    });
    fc.assert(property);
  });
});
