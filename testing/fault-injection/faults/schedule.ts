/** When the faults of a case occur: one after the other, or at random and several at a time. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Random } from '#simulator/cluster/random.js';
import type { Case } from '../case.js';
import { shapesFor } from '../hosts/partitions.js';
import { monotonicMs } from '../load/record.js';
import { Deck } from './deck.js';
import { FaultBudget } from './fault-budget.js';
import type { Run, World } from './fault.js';
import { FAULTS, type FaultName } from './index.js';

export interface FaultEvent {
  readonly kind: FaultName;
  readonly text: string;
  /** On the clock of the calls. */
  readonly fromMs: number;
  readonly toMs: number;
  /** By how much the term rose since the end of the previous fault. Only faults that occur in turn have it. */
  readonly terms?: number;
}

const REST_MS_MAX = 1_800;
const STORM_CHANCE = 0.12;
/** A process that has just started is slower than it will be, so the load gets several seconds to reach its rate. */
const RATE_TRIES = 10;
const RATE_SHARE_MIN = 2 / 3;

/** Resolves when all faults have occurred and are healed. */
export async function injectFaults(
  run: Run,
  { firstFaults, faults, lastFaults }: Case<FaultName>,
  random: Random,
): Promise<FaultEvent[]> {
  const { row, system } = run;
  const budget = new FaultBudget(system.nodes.length, system.proxies.length);
  const deck = new Deck(faults, random.fork());
  const shapes = new Deck(shapesFor(system.hosts), random.fork());
  const newWorld = (): World => ({ ...run, random: random.fork(), budget, shapes });
  if (row.lanes === 0) return inTurn(newWorld(), faults);
  const first = firstFaults.length === 0 ? [] : await inTurn(newWorld(), firstFaults);
  // No call from the time of these faults may still be in flight when the random ones begin.
  if (first.length > 0) await run.load.untilEveryCallerContinues();
  const endMs = monotonicMs() + row.seconds * 1_000;
  const missing = new Set(row.needsEveryFault ? faults : []);
  const lanes = Array.from({ length: row.lanes }, () => atRandom(newWorld(), deck, missing, endMs));
  const events = [...first, ...(await Promise.all(lanes)).flat()];
  return lastFaults.length === 0 ? events : [...events, ...(await inTurn(newWorld(), lastFaults))];
}

/** Each fault meets a healthy system under load. */
async function inTurn(world: World, faults: readonly FaultName[]): Promise<FaultEvent[]> {
  const { row, system, load } = world;
  const events: FaultEvent[] = [];
  let term = await system.term();
  for (const kind of Array.from({ length: row.runs }, () => faults).flat()) {
    await pause(row.gap * 1_000);
    await warmUp(world, kind);
    const event = await inject(world, kind, Infinity);
    if (event === null) throw new Error(`${kind} found no victim`);
    await system.waitUntilReady();
    await load.untilWritesSucceed();
    const [toMs, before] = [monotonicMs(), term];
    term = await system.term();
    events.push({ ...event, toMs, terms: term - before });
  }
  return events;
}

async function warmUp({ row, load, problems }: World, kind: FaultName): Promise<void> {
  const rateMin = row.checks.includes('rate') ? row.rate * RATE_SHARE_MIN : 0;
  for (let tries = 0; tries < RATE_TRIES; tries += 1) {
    if ((await load.measureRate()) >= rateMin) return;
  }
  problems.push(`before ${kind}, fewer than ${Math.round(rateMin)} calls per second succeeded`);
}

/**
 * The faults come from a shuffled deck, so each occurs once before any occurs twice.
 * Those in `missing` also occur after `endMs`, and last their full time.
 */
async function atRandom(
  world: World,
  deck: Deck<FaultName>,
  missing: Set<FaultName>,
  endMs: number,
): Promise<FaultEvent[]> {
  const { random, budget } = world;
  const events: FaultEvent[] = [];
  for (;;) {
    await pauseAtMostUntil(random.between(0, REST_MS_MAX), missing.size > 0 ? Infinity : endMs);
    const [kind] = monotonicMs() < endMs ? [deck.deal()] : random.shuffle([...missing]);
    if (kind === undefined) return events;
    const wasMissing = missing.delete(kind);
    budget.storm = random.chance(STORM_CHANCE);
    const event = await inject(world, kind, wasMissing ? Infinity : endMs);
    if (event === null && wasMissing) missing.add(kind);
    if (event === null) deck.putBack(kind);
    else events.push(event);
  }
}

/** Injects one fault, lets it last, and heals it. Null: it found no victim. */
async function inject(world: World, kind: FaultName, endMs: number): Promise<FaultEvent | null> {
  const fromMs = monotonicMs();
  const active = await FAULTS[kind].strike(world);
  if (active === null) return null;
  await pauseAtMostUntil(world.random.between(...FAULTS[kind].holdsMs), endMs);
  await active.heal();
  const toMs = monotonicMs();
  console.error(`${kind}: ${active.text}; ${((toMs - fromMs) / 1_000).toFixed(1)} s`);
  return { kind, text: active.text, fromMs, toMs };
}

function pauseAtMostUntil(ms: number, endMs: number): Promise<void> {
  return pause(Math.max(0, Math.min(ms, endMs - monotonicMs())));
}
