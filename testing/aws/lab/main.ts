/** `npm run proof -- lab` at the root: see USAGE. */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { allLost } from './five-hosts/backup-steps.js';
import { PAGE_STEPS } from './five-hosts/steps.js';
import { guard } from './guardian.js';
import { runInside } from './inner.js';
import type { Order } from './inner.js';
import { run } from './machine/commands.js';
import { missing } from './machine/permitted.js';
import { rootFileSystem } from './machine/rootfs.js';

const USAGE = `Usage: npm run proof -- lab [OPTIONS]

Boots five plain hosts on this machine, as root, and follows docs/ec2.md on them.

  --list        list the steps, and what each shows
  --ci          run only the steps for CI
  --only STEP   run only the first step and this one; can be repeated
  --keep        keep the lab running after the steps, until Ctrl+C

Exit code 77: the lab cannot run on this machine; the output says what is missing.`;

const say = (line: string) => process.stdout.write(`${line}\n`);

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      list: { type: 'boolean', default: false },
      ci: { type: 'boolean', default: false },
      only: { type: 'string', multiple: true },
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
  if (values.list) {
    for (const { name, shows, isLong } of PAGE_STEPS) {
      say(`${name.padEnd(16)} ${shows}${isLong === true ? ' (not with --ci)' : ''}`);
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
  const { only = [] } = values;
  const unknown = only.filter((name) => !PAGE_STEPS.some((step) => step.name === name));
  if (unknown.length > 0) {
    say(`Unknown step ${unknown.join(', ')}; --list shows all steps.`);
    return 2;
  }
  const steps = PAGE_STEPS.filter(
    ({ name, isLong }, index) =>
      index === 0 || (only.length > 0 ? only.includes(name) : !(values.ci && isLong === true)),
  ).map(({ name }) => name);
  if (steps.includes(allLost.name) && (await run('sh', ['-c', 'command -v weed'])).status !== 0) {
    say(
      `THE STEP ${allLost.name} CANNOT RUN HERE. Missing: the command weed (conda-forge package seaweedfs)`,
    );
    return 77;
  }
  return guard({ base: folder, steps, keeps: values.keep }, say);
}

// Servers and instances still run. The guardian ends them.
process.exit(await main());
