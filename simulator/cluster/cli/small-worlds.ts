/** `npm run simulate` with `--over-etcd`, `--archive` or `--rollout`. Their short seeds run in this process. */
import { EVENTS as ARCHIVE_EVENTS, runArchive } from '../../archive/run.js';
import { etcdWire } from '../../over-etcd/wire.js';
import { EVENTS, runOverEtcd } from '../../over-etcd/world.js';
import { EVENTS as ROLLOUT_EVENTS, runRollout } from '../../rollout/run.js';
import type { Options } from './options.js';

/** With fewer seeds, an event may be missing by chance. */
const SEEDS_THAT_SHOW_ALL = 200;

export const runOverEtcdSeeds = (options: Options): number =>
  runSeeds('over etcd', EVENTS, options, (seed, count) =>
    runOverEtcd(seed, {
      wire: etcdWire,
      note(event, detail) {
        count(event);
        if (options.trace) console.log(`${event.padEnd(16)}${detail()}`);
      },
    }),
  );

export const runArchiveSeeds = (options: Options): number =>
  runNarrated('archive', ARCHIVE_EVENTS, runArchive, options);

export const runRolloutSeeds = (options: Options): number =>
  runNarrated('rollout', ROLLOUT_EVENTS, runRollout, options);

/** For a world whose events are parts of its trace. */
const runNarrated = (
  name: string,
  events: readonly string[],
  run: (seed: number, note: (time: string, text: string) => void) => string | null,
  options: Options,
): number =>
  runSeeds(name, events, options, (seed, count) =>
    run(seed, (time, text) => {
      for (const event of events) if (text.includes(event)) count(event);
      if (options.trace) console.log(`${time} ${text}`);
    }),
  );

/** Returns the exit status. `runSeed` returns a violation or null. */
function runSeeds(
  name: string,
  events: readonly string[],
  { seed, start, seeds, keepGoing }: Options,
  runSeed: (seed: number, count: (event: string) => void) => string | null,
): number {
  const counts = new Map<string, number>();
  const count = (event: string): void => void counts.set(event, (counts.get(event) ?? 0) + 1);
  const began = performance.now();
  let ran = 0;
  let failed = 0;
  while (ran < (seed === null ? seeds : 1) && (failed === 0 || keepGoing)) {
    const violation = runSeed((seed ?? start) + ran++, count);
    if (violation === null) continue;
    failed += 1;
    console.log(violation);
  }
  const never = ran < SEEDS_THAT_SHOW_ALL ? [] : events.filter((event) => !counts.has(event));
  if (never.length > 0) {
    console.log(
      `the run proves too little, because these events never happened: ${never.join('; ')}`,
    );
  }
  const counters = events.map((event) => `${event} ${counts.get(event) ?? 0}`).join(', ');
  const seconds = ((performance.now() - began) / 1_000).toFixed(0);
  console.log(`simulate ${name}: ${ran} seeds, ${failed} failed; ${counters}; ${seconds} s`);
  return failed + never.length > 0 ? 1 : 0;
}
