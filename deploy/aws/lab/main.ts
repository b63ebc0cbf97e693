/** `npm run proof -- lab` at the root: see USAGE. */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { STEPS } from './course.js';
import { allLost } from './five-hosts/backup-steps.js';
import { PAGE_STEPS } from './five-hosts/steps.js';
import { guard } from './guardian.js';
import { runInside } from './inner.js';
import type { Order } from './inner.js';
import { run } from './machine/commands.js';
import { missing } from './machine/permitted.js';
import { rootFileSystem } from './machine/rootfs.js';
import { MUTATIONS } from './template/mutations.js';

const USAGE = `Usage: npm run proof -- lab [-- OPTIONS]

Boots all hosts of the template on this machine, as root, and runs the steps.

  --page        follow docs/ec2.md on five plain hosts instead
  --list        list the steps, and what each shows
  --ci          run only the steps for CI
  --only STEP   run only the first step and this one; can be repeated
  --mutate NAME plant a mistake, and check that the right step fails; all: every mistake
  --keep        keep the lab running after the steps, until Ctrl+C

Exit code 77: the lab cannot run on this machine; the output says what is missing.`;

/** The exit status after a signal is this plus the signal's number. */
const INTERRUPTED = 128;

const say = (line: string) => process.stdout.write(`${line}\n`);

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      list: { type: 'boolean', default: false },
      page: { type: 'boolean', default: false },
      ci: { type: 'boolean', default: false },
      only: { type: 'string', multiple: true },
      mutate: { type: 'string' },
      keep: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
      inside: { type: 'string' },
    },
  });
  if (values.inside !== undefined) return runInside(JSON.parse(values.inside) as Order);
  if (values.help) {
    say(USAGE);
    return 0;
  }
  const world = values.page ? 'page' : 'stacks';
  const all = values.page ? PAGE_STEPS : STEPS;
  if (values.list) {
    for (const { name, shows, isLong } of all) {
      say(`${name.padEnd(16)} ${shows}${isLong === true ? ' (not with --ci)' : ''}`);
    }
    say('\nMistakes that can be planted:');
    for (const { name, plants, caughtBy } of MUTATIONS) {
      say(`${name.padEnd(16)} ${plants}: caught by ${caughtBy}`);
    }
    return 0;
  }
  const lacking = await missing();
  if (lacking.length > 0) {
    say(`THE LAB CANNOT RUN HERE. Missing:\n${lacking.map((each) => `  ${each}`).join('\n')}`);
    return 77;
  }
  const { folder, madeInMs } = await rootFileSystem(say);
  if (madeInMs > 0) say(`ok   ${(madeInMs / 1000).toFixed(1).padStart(6)} s  debootstrap`);
  const { only = [], mutate } = values;
  if (mutate !== undefined) return plant(mutate, folder);
  const unknown = only.filter((name) => !all.some((step) => step.name === name));
  if (unknown.length > 0) {
    say(`Unknown step ${unknown.join(', ')}; --list shows all steps.`);
    return 2;
  }
  const steps = all
    .filter(
      ({ name, isLong }, index) =>
        index === 0 || (only.length > 0 ? only.includes(name) : !(values.ci && isLong === true)),
    )
    .map(({ name }) => name);
  if (steps.includes(allLost.name) && (await run('sh', ['-c', 'command -v weed'])).status !== 0) {
    say(
      `THE STEP ${allLost.name} CANNOT RUN HERE. Missing: the command weed (conda-forge package seaweedfs)`,
    );
    return 77;
  }
  return guard({ world, base: folder, steps, keeps: values.keep, mutation: null }, say);
}

/** Runs one lab for each planted mistake, up to the step that must fail. */
async function plant(name: string, base: string): Promise<number> {
  const chosen = MUTATIONS.filter((mutation) => name === 'all' || mutation.name === name);
  if (chosen.length === 0) {
    say(
      `Unknown mistake ${name}; expected one of ${MUTATIONS.map((each) => each.name).join(', ')}.`,
    );
    return 2;
  }
  let worst = 0;
  for (const { name: mutation, caughtBy } of chosen) {
    const steps = ['boot', caughtBy];
    const status = await guard({ world: 'stacks', base, steps, keeps: false, mutation }, say);
    worst = Math.max(worst, status);
    if (status > INTERRUPTED) break;
  }
  return worst;
}

// Servers and instances still run. The guardian ends them.
process.exit(await main());
