/**
 * `npm run test:long -- faults CASE`: runs one row of `cases.ts`. Exit status 0: passed; 1: failed; 77:
 * this machine can't run it.
 */
import process from 'node:process';
import { Command, InvalidArgumentError, Option } from 'commander';
import { GO_FOR_HARNESS, GO_FOR_ROBUSTNESS } from '../etcd/clients/clients.js';
import { prepare } from '../etcd/clients/program.js';
import { SYSTEMS } from './case.js';
import { adaptedToSystem, CASES, type Row } from './cases.js';
import { FAULTS, needsOf } from './faults/index.js';
import { isInside, prepareInside, runInside } from './hosts/namespaces.js';
import { missingFor, needsNamespaces } from './hosts/needs.js';
import { CLIENT_KINDS } from './load/plan.js';
import { runCase } from './run.js';

const NOT_RUN = 77;

const program = new Command('faults').description('Real processes under load and faults.');
for (const [name, row] of Object.entries<Row>(CASES)) {
  program
    .command(name)
    .description(row.about)
    .addOption(new Option('--system <name>', 'what runs').choices(SYSTEMS).default(row.system))
    .option('--seed <n>', 'of the faults and the calls', whole, row.seed)
    .option('--nodes <n>', 'how many nodes', whole, row.nodes)
    .option('--clients <list>', 'one process for each', listOf(CLIENT_KINDS), row.clients)
    .option('--rate <n>', 'calls per second', whole, row.rate)
    .option('--warm-up <seconds>', 'of load before the faults', whole, row.warmUp)
    .option('--faults <list>', 'which faults', listOf(Object.keys(FAULTS)), row.faults)
    .option('--runs <n>', 'how often, for faults that occur in turn', whole, row.runs)
    .option('--gap <seconds>', 'of load before each fault that occurs in turn', whole, row.gap)
    .option('--seconds <n>', 'how long, for random or lasting faults', whole, row.seconds)
    .option('--keys <n>', 'how many small keys some faults write first', whole, row.keys)
    .option('--busy <n>', 'how many processes the fault busy starts', whole, row.busy)
    .option('--rest <seconds>', 'without any call, before a host vanishes', whole, row.rest)
    .option('--value <bytes>', 'the size of the values of fill-quota', whole, row.value)
    .option('--heap <mib>', "the heap limit of Relevo's processes", whole, row.heap)
    .option('--memory <mib>', 'of each process of small-host', whole, row.memory)
    .option('--node <path>', "the program of Node for Relevo's processes", row.node)
    .option('--etcd <path>', 'the program of etcd', row.etcd)
    .action(async (options: Partial<Row>) => {
      const chosen = { ...row, ...options };
      const title = chosen.system === row.system ? name : `${name}-${chosen.system}`;
      // After an error, processes may be left. They end with this one.
      process.exit(await main(title, adaptedToSystem(chosen)));
    });
}
await program.parseAsync();

async function main(name: string, row: Row): Promise<number> {
  const needs = needsOf(row);
  if (isInside()) await prepareInside();
  else {
    const missing = missingFor(needs, row.system === 'relevo' ? null : row.etcd);
    if (missing.length > 0) {
      console.error(`NOT RUN: ${missing.join('; ')}`);
      return NOT_RUN;
    }
    const kit = row.robustness === null ? GO_FOR_HARNESS : GO_FOR_ROBUSTNESS;
    const obstacle = needs.has('go') ? await prepare(kit) : null;
    if (obstacle !== null) {
      if (!obstacle.isMissing) throw new Error(obstacle.text);
      console.error(`NOT RUN: it needs etcd's Go client: ${obstacle.text.replaceAll('\n', ' ')}`);
      return NOT_RUN;
    }
    if (needsNamespaces(needs)) return runInside();
  }
  const replay = `npm run test:long -- faults ${process.argv.slice(2).join(' ')}`;
  return (await runCase(name, row, replay)) ? 0 : 1;
}

function whole(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Give a whole number above 0.');
}

function listOf(known: readonly string[]): (text: string) => readonly string[] {
  return (text) => {
    const names = text.split(',');
    if (names.every((name) => known.includes(name))) return names;
    throw new InvalidArgumentError(`Give some of ${known.join(',')}.`);
  };
}
