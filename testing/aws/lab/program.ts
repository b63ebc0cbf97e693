/** The command line of a lab. The program starts itself again, inside the lab's network namespace and control group. */
import { rmSync } from 'node:fs';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { runCourse, type Course, type Step } from './course.js';
import { guard, type Order } from './guardian.js';
import { run } from './machine/commands.js';
import { namesOf } from './machine/names.js';
import { missing } from './machine/permitted.js';
import { rootFileSystem } from './machine/rootfs.js';
import { Site } from './machine/site.js';
import { TRANSCRIPT } from './machine/terminal.js';

const OPTIONS = `  --list        list the steps, and what each shows
  --short       skip the long steps
  --only STEP   run only the first step and this one; can be repeated
  --keep        keep the lab running after the steps, until Ctrl+C, and print how to get a shell on each host

Exit code 77: the lab cannot run on this machine; the output says what is missing.`;

const say = (line: string) => process.stdout.write(`${line}\n`);

/**
 * Returns the exit status. The caller must exit with it, because servers and instances still run.
 * The guardian ends them.
 */
export async function runLab<World>(course: Course<World>): Promise<number> {
  const { values } = parseArgs({
    options: {
      list: { type: 'boolean', default: false },
      short: { type: 'boolean', default: false },
      only: { type: 'string', multiple: true },
      keep: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
      inside: { type: 'string' },
    },
  });
  if (values.inside !== undefined) return runInside(course, JSON.parse(values.inside) as Order);
  if (values.help) {
    say(`${course.usage}\n\n${OPTIONS}`);
    return 0;
  }
  if (values.list) {
    for (const { name, shows, isLong } of course.steps) {
      say(`${name.padEnd(16)} ${shows}${isLong === true ? ' (not with --short)' : ''}`);
    }
    return 0;
  }
  const { only = [] } = values;
  const unknown = only.filter((name) => !course.steps.some((step) => step.name === name));
  if (unknown.length > 0) {
    say(`Unknown step ${unknown.join(', ')}; --list shows all steps.`);
    return 2;
  }
  const steps = course.steps.filter(
    ({ name, isLong }, index) =>
      index === 0 || (only.length > 0 ? only.includes(name) : !(values.short && isLong === true)),
  );
  return start(course, steps, values.keep);
}

async function start<World>(
  course: Course<World>,
  steps: readonly Step<World>[],
  keeps: boolean,
): Promise<number> {
  const lacking = [...(await missing())];
  const needsS3 = steps.some((step) => step.needsS3 === true);
  if (needsS3 && (await run('sh', ['-c', 'command -v weed'])).status !== 0)
    lacking.push('the command weed (conda-forge package seaweedfs)');
  if (lacking.length === 0) lacking.push(...((await course.install?.()) ?? []));
  if (lacking.length > 0) {
    say(`THE LAB CANNOT RUN HERE. Missing:\n${lacking.map((each) => `  ${each}`).join('\n')}`);
    return 77;
  }
  const { folder, madeInMs } = await rootFileSystem(say);
  if (madeInMs > 0) say(`ok   ${(madeInMs / 1000).toFixed(1).padStart(6)} s  debootstrap`);
  return guard({ base: folder, steps: steps.map(({ name }) => name), keeps }, say);
}

async function runInside<World>(
  course: Course<World>,
  { id, base, steps, keeps }: Order,
): Promise<number> {
  rmSync(TRANSCRIPT, { force: true });
  const site = await Site.open(namesOf(id), base, course.ingress);
  const chosen = course.steps.filter(({ name }) => steps.includes(name));
  const isGood = await runCourse(await course.open(site), chosen, say);
  say(`All commands and their output: ${TRANSCRIPT}`);
  if (keeps) await keep(site);
  return isGood ? 0 : 1;
}

async function keep({ instances }: Site): Promise<void> {
  say('kept until Ctrl+C. Enter a host:');
  for (const { settings, first } of instances.filter(({ state }) => state === 'running')) {
    say(`  nsenter --target ${first} --all su -    # ${settings.host} ${settings.card.address}`);
  }
  await new Promise(() => setInterval(() => undefined, 1 << 30));
}
