/** `npm run simulate -- --over-etcd`: the writes of a proxy in front of a model of etcd. */
import { etcdWire } from '../../over-etcd/wire.js';
import { EVENTS, runOverEtcd, type WorldEvent } from '../../over-etcd/world.js';
import type { Options } from './options.js';

/** With fewer seeds, an event may be missing by chance. */
const SEEDS_THAT_SHOW_ALL = 200;

/** Returns the exit status. */
export function runOverEtcdSeeds({ seed, start, seeds, trace, keepGoing }: Options): number {
  const counts = new Map<WorldEvent, number>();
  const note = (event: WorldEvent, detail: () => string): void => {
    counts.set(event, (counts.get(event) ?? 0) + 1);
    if (trace) console.log(`${event.padEnd(16)}${detail()}`);
  };
  const began = performance.now();
  let ran = 0;
  let failed = 0;
  while (ran < (seed === null ? seeds : 1) && (failed === 0 || keepGoing)) {
    const violation = runOverEtcd((seed ?? start) + ran++, { wire: etcdWire, note });
    if (violation === null) continue;
    failed += 1;
    console.log(violation);
  }
  const never = ran < SEEDS_THAT_SHOW_ALL ? [] : EVENTS.filter((event) => !counts.has(event));
  if (never.length > 0) {
    console.log(
      `the run proves too little, because these events never happened: ${never.join('; ')}`,
    );
  }
  const counters = EVENTS.map((event) => `${event} ${counts.get(event) ?? 0}`).join(', ');
  const seconds = ((performance.now() - began) / 1_000).toFixed(0);
  console.log(`simulate over etcd: ${ran} seeds, ${failed} failed; ${counters}; ${seconds} s`);
  return failed + never.length > 0 ? 1 : 0;
}
