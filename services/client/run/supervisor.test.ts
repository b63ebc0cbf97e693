import fc from 'fast-check';
import {
  BURST_MS_MAX,
  QUIET_MS,
  SPREAD_MS_MAX,
  Supervisor,
  type SupervisorAction,
  type SupervisorEvent,
  type SupervisorOptions,
} from './supervisor.js';
import type { Version } from './version.js';

const GRACE_MS = 4_000;
const TRIAL_MS = 10_000;

/** What the program does with these settings. By default, it is healthy, runs for ever, and obeys SIGTERM at once. */
interface Behaviour {
  readonly name: string;
  readonly exitsAfterMs?: number;
  readonly status?: number;
  readonly stopsAfterMs?: number;
  /** Its check fails from this time on. */
  readonly failsAt?: number;
}
type Settings = Behaviour & Version;
type Step = readonly [at: number, event: Behaviour | 'stop'];
type Entry = SupervisorAction<Settings> & { readonly at: number };
interface Setup extends Partial<SupervisorOptions> {
  readonly cached?: Behaviour;
  readonly endsAt?: number;
}

const toSettings = (behaviour: Behaviour): Settings => ({
  ...behaviour,
  tags: {},
  revision: 0,
  writtenAt: 0,
  fingerprint: behaviour.name,
  problem: null,
});

/** Runs a supervisor with a model of its program until nothing is left to do, and checks that only one runs. */
function simulate(
  first: Behaviour,
  steps: readonly Step[],
  { cached, endsAt = Infinity, ...given }: Setup = {},
) {
  const start = {
    first: toSettings(first),
    newest: toSettings(first),
    good: cached ? toSettings(cached) : null,
  };
  const supervisor = new Supervisor(start, {
    graceMs: GRACE_MS,
    trialMs: TRIAL_MS,
    hasCheck: false,
    hasKey: false,
    mode: 'restart',
    random: () => 0.5,
    ...given,
  });
  const log: Entry[] = [];
  const world = { now: 0, running: null as Settings | null, exitAt: Infinity };

  function send(event: SupervisorEvent<Settings>): void {
    for (const action of supervisor.handle(event, world.now)) {
      if (action.type === 'check') {
        const isFailing = world.now >= (world.running?.failsAt ?? Infinity);
        send({ type: 'checked', problem: isFailing ? 'down' : null });
        continue;
      }
      log.push({ ...action, at: world.now });
      if (action.type === 'withdraw') send({ type: 'withdrawn' });
      if (action.type === 'terminate') stopIn(world.running?.stopsAfterMs ?? 0);
      if (action.type === 'kill') stopIn(0);
      if (action.type === 'finish') expect(world.running).toBeNull();
      if (action.type !== 'start') continue;
      expect(world.running).toBeNull();
      world.running = action.version;
      world.exitAt = world.now + (action.version.exitsAfterMs ?? Infinity);
    }
  }
  const stopIn = (ms: number) => (world.exitAt = Math.min(world.exitAt, world.now + ms));

  send({ type: 'tick' });
  for (const queue = [...steps]; ;) {
    const next = Math.min(queue[0]?.[0] ?? Infinity, world.exitAt, supervisor.deadline);
    if (next >= endsAt) return { log, running: world.running };
    world.now = Math.max(world.now, next);
    if (next === world.exitAt) {
      const status = world.running?.status ?? 1;
      [world.running, world.exitAt] = [null, Infinity];
      send({ type: 'exited', status });
      send({ type: 'gone' });
    } else if (next === supervisor.deadline) send({ type: 'tick' });
    else {
      const [, event] = queue.shift() as Step;
      if (event === 'stop') stopIn(world.running === null ? Infinity : 100);
      send(event === 'stop' ? { type: 'stop' } : { type: 'settings', version: toSettings(event) });
    }
  }
}

const storyWith = (setup: Setup, first: Behaviour, ...steps: Step[]): string[] =>
  simulate(first, steps, setup).log.map((entry) =>
    `${entry.at} ${entry.type} ${'version' in entry ? entry.version.name : ''}`.trim(),
  );
const story = (first: Behaviour, ...steps: Step[]): string[] => storyWith({}, first, ...steps);
const starts = (lines: string[]): string[] => lines.filter((line) => line.includes('start'));

const [A, B, C] = ['a', 'b', 'c'].map((name) => ({ name })) as [Behaviour, Behaviour, Behaviour];
const BAD = { name: 'bad', exitsAfterMs: 100 };

test('restarts once for a burst, and saves only what has survived', () => {
  expect(story(A, [1_000, B], [1_900, C])).toEqual([
    '0 start a',
    '3900 terminate',
    '3900 start c',
    '13900 good c',
  ]);
});

test('does not restart for a change that is taken back', () => {
  expect(story(A, [1_000, B], [1_500, A])).toEqual(['0 start a', '10000 good a']);
});

test('falls back, and does not try the failed settings again when they are read again', () => {
  expect(story(A, [20_000, BAD], [30_000, BAD]).slice(2)).toEqual([
    '22000 terminate',
    '22000 start bad',
    '22100 failed bad',
    '22100 start a',
    '32100 good a',
  ]);
});

test('falls back to the last good settings, and without any to those that it has replaced', () => {
  const slow = { name: 'slow', exitsAfterMs: 8_000 };
  expect(starts(story(A, [20_000, slow], [23_000, BAD])).slice(3)).toEqual(['25100 start a']);
  expect(starts(story(A, [1_000, slow], [4_000, BAD])).slice(3)).toEqual([
    '6100 start slow',
    '14100 start a',
  ]);
});

test.each([
  [{ name: 'x', exitsAfterMs: TRIAL_MS + 1, status: 7 }, ['12000 good x', '12001 finish']],
  [{ name: 'x', exitsAfterMs: 5, status: 0 }, ['2005 good x', '2005 finish']],
])('ends with a program whose settings are not to blame: %j', (next, end) => {
  expect(story(A, [0, next]).slice(3)).toEqual(end);
});

test('the first settings fall back to the cache, but only with --restart', () => {
  const once = ['0 start bad', '100 failed bad', '100 finish'];
  expect(story(BAD)).toEqual(once);
  expect(storyWith({ cached: A, mode: 'once' }, BAD)).toEqual(once);
  expect(starts(storyWith({ cached: A }, BAD))).toEqual(['0 start bad', '100 start a']);
});

test('ends if the program ends with both settings', () => {
  const lines = storyWith({ cached: { ...BAD, name: 'old' } }, BAD);
  expect(lines.slice(2)).toEqual(['100 start old', '200 failed old', '200 finish']);
});

test('a program that is stopped proves nothing, also if it ends with 0', () => {
  expect(story({ name: 'a', status: 0 }, [1_000, 'stop'])).toEqual(['0 start a', '1100 finish']);
});

describe('with a check', () => {
  const CHECKED = { hasCheck: true, endsAt: 200_000 };

  test('settings are good after 30 s, or 3 s if they were good before, and the key goes 2 s early', () => {
    const slow = { name: 'slow', exitsAfterMs: 29_000, status: 0 };
    expect(storyWith({ ...CHECKED, hasKey: true }, A, [40_000, slow])).toEqual([
      '0 start a',
      '0 announce',
      '30000 good a',
      '42000 withdraw',
      '44000 terminate',
      '44000 start slow',
      '44000 announce',
      '73000 failed slow',
      '73000 withdraw',
      '73000 start a',
      '73000 announce',
      '76000 good a',
    ]);
  });

  test('a program without good settings is never stopped', () => {
    expect(storyWith(CHECKED, { name: 'a', failsAt: 0 })).toEqual(['0 start a', '10000 failed a']);
  });

  test('if the old settings fail too, both get trials, with growing pauses', () => {
    const lines = storyWith(CHECKED, { name: 'a', failsAt: 40_000 }, [
      40_000,
      { name: 'b', failsAt: 0 },
    ]);
    expect(starts(lines).slice(1)).toEqual([
      '42000 start b',
      '52000 start a',
      '72000 start b',
      '102000 start a',
      '152000 start b',
    ]);
  });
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
  const planned = (log: readonly Entry[]) =>
    log.filter((entry) => entry.type === 'start').filter(({ cause }) => cause === 'plan');

  test('a good first program keeps running, with the last settings unless they fail', () => {
    const property = fc.property(steps, spread, (changes, fraction) => {
      const { log, running } = simulate(A, changes, { random: () => fraction });
      const last: Behaviour = changes.at(-1)?.[1] ?? A;
      expect(planned(log).at(-1)?.version).toEqual(toSettings(last));
      expect(running).not.toBeNull();
      if (last.exitsAfterMs === undefined) expect(running).toEqual(toSettings(last));

      const saved = log.filter((entry) => entry.type === 'good').map(({ version }) => version);
      expect(saved.filter(({ exitsAfterMs }) => exitsAfterMs !== undefined)).toEqual([]);
      expect(saved.at(-1)).toEqual(running);

      const delayMsMax = BURST_MS_MAX + SPREAD_MS_MAX + GRACE_MS;
      for (const [at] of changes)
        expect(planned(log).some((each) => each.at >= at && each.at <= at + delayMsMax)).toBe(true);
    });
    fc.assert(property);
  });

  test('nothing starts after a request to stop', () => {
    const property = fc.property(steps, spread, fc.nat(60_000), (changes, fraction, stopAt) => {
      const all: Step[] = [...changes, [stopAt + 0.5, 'stop']];
      const { log } = simulate(
        A,
        all.toSorted(([a], [b]) => a - b),
        { random: () => fraction },
      );
      const later = log.filter(({ at, type }) => at > stopAt && type !== 'kill');
      expect(later.map(({ type }) => type)).toEqual(['finish']);
    });
    fc.assert(property);
  });
});
