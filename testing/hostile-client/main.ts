/** `npm run proof -- hostile`: a structure-aware fuzzer against real processes. README.md describes it. */
import { randomInt } from 'node:crypto';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { Command, InvalidArgumentError } from 'commander';
import { REPOSITORY } from '../fault-injection/repository.js';
import { Campaign } from './campaign.js';
import { Report } from './report.js';

/** The exit status for a run that neither passed nor failed, because the machine lacks something. */
const NOT_RUN = 77;
/** Long enough for a slow host and an election. */
const PATIENCE_MS = 30_000;

interface Options {
  readonly seconds: number;
  readonly seed?: number;
  readonly tree?: string;
}

const program = new Command('hostile')
  .description('Sends hostile requests to every port of a cluster with TLS and users.')
  .option('--seconds <number>', 'how long to attack', wholeNumber, 45)
  .option('--seed <number>', 'default: a random one', wholeNumber)
  .option('--tree <folder>', 'attack another built checkout, with its .proto files')
  .parse();

process.exitCode = await main(program.opts<Options>());

async function main({ seconds, seed = randomInt(2 ** 31), tree }: Options): Promise<number> {
  if (process.platform !== 'linux') {
    console.error('hostile: it needs the addresses 127.0.0.0/8, which only Linux has');
    return NOT_RUN;
  }
  const command = `npm run proof -- hostile --seconds ${seconds} --seed ${seed}${tree === undefined ? '' : ` --tree ${tree}`}`;
  console.log(command);
  const report = new Report(join('results', 'hostile', `seed-${seed}`), console.log);
  const options = { tree: resolve(tree ?? REPOSITORY), seed, patienceMs: PATIENCE_MS };
  const campaign = await Campaign.start(options, report);
  try {
    report.begin();
    await campaign.attack(() => report.seconds >= seconds);
    await campaign.repeat();
    await campaign.restart();
  } finally {
    await campaign.close();
    report.summary();
  }
  if (report.violations.size === 0) return 0;
  console.log(`to repeat it: ${command}`);
  return 1;
}

function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('Give a whole number.');
  return Number(text);
}
