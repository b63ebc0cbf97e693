/** `npm run test:long -- simulated-library [--seeds N] [--start S] [--keep-going]`, or `--seed N [--trace]`. */
import { readOptions } from '#simulator/cluster/cli/options.js';
import { EVENTS } from './events.js';
import { runLibrary } from './run.js';

/** With fewer seeds, an event may be missing by chance. */
const SEEDS_THAT_SHOW_ALL = 90;

const { seed, start, seeds, keepGoing, trace } = readOptions(process.argv.slice(2));
const totals = new Map(EVENTS.map((event) => [event, 0]));
let ran = 0;
let failed = 0;

while (ran < (seed === null ? seeds : 1) && (failed === 0 || keepGoing)) {
  const result = await runLibrary((seed ?? start) + ran, trace ? console.log : undefined);
  ran += 1;
  for (const [event, total] of totals) totals.set(event, total + (result.counts.get(event) ?? 0));
  if (seed !== null) console.log(`hash ${result.hash}`);
  if (result.violation === null) continue;
  failed += 1;
  console.log(result.violation);
}

const never = ran < SEEDS_THAT_SHOW_ALL ? [] : EVENTS.filter((event) => totals.get(event) === 0);
if (never.length > 0)
  console.log(
    `the run proves too little, because these events never happened: ${never.join('; ')}`,
  );

const counters = [...totals].map(([event, total]) => `${event} ${total}`).join(', ');
const seconds = process.uptime().toFixed(0);
console.log(`simulated library: ${ran} seeds, ${failed} failed; ${counters}; ${seconds} s`);
process.exitCode = failed + never.length > 0 ? 1 : 0;
