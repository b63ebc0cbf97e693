/** The lab's process, inside its network namespace and its control group. It sets up the lab, and runs the steps. */
import process from 'node:process';
import { rmSync } from 'node:fs';
import { runCourse } from './course.js';
import { FiveHosts } from './five-hosts/five-hosts.js';
import { PAGE_STEPS } from './five-hosts/steps.js';
import { TRANSCRIPT } from './five-hosts/terminal.js';
import type { Instance } from './machine/instance.js';
import { namesOf } from './machine/names.js';

/** The parameters that guardian.ts passes. */
export interface Order {
  readonly id: string;
  readonly base: string;
  readonly steps: readonly string[];
  readonly keeps: boolean;
}

const say = (line: string) => process.stdout.write(`${line}\n`);

/** Returns the exit status. */
export async function runInside({ id, base, steps, keeps }: Order): Promise<number> {
  rmSync(TRANSCRIPT, { force: true });
  const world = await FiveHosts.open(namesOf(id), base);
  const chosen = PAGE_STEPS.filter(({ name }) => steps.includes(name));
  const isGood = await runCourse(world, chosen, say);
  say(`All commands and their output: ${TRANSCRIPT}`);
  if (keeps) await keep(world.instances);
  return isGood ? 0 : 1;
}

async function keep(instances: readonly Instance[]): Promise<void> {
  say('kept until Ctrl+C. Enter a host:');
  for (const { settings, first } of instances.filter(({ state }) => state === 'running')) {
    say(`  nsenter --target ${first} --all bash    # ${settings.host} ${settings.card.address}`);
  }
  await new Promise(() => setInterval(() => undefined, 1 << 30));
}
