/**
 * `npm run test:long -- attack`: attacks every way into real processes, while a polite user works. It checks the
 * promise in docs/decisions.md#admission after each *cell*, which is one tactic against one target. The targets come
 * from the `.proto` files and the table of methods, so a new method is attacked without a change here.
 */
import { randomInt } from 'node:crypto';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { Command, InvalidArgumentError, Option } from 'commander';
import { Random } from '#simulator/cluster/random.js';
import { EtcdCluster } from '../bench/etcd/etcd-cluster.js';
import { isNewest } from '../etcd/releases.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { Campaign } from './campaign.js';
import { Schema } from './inputs/schema.js';
import { interleave, planCells, type Cell } from './plan.js';
import { Report } from './report.js';

/** The exit status for a run that neither passed nor failed, because the machine lacks something. */
const NOT_RUN = 77;

interface Options {
  readonly backend: 'relevo' | 'etcd';
  readonly etcd: string;
  readonly seconds: number;
  readonly seed?: number;
  readonly memory: number;
  readonly patience: number;
  readonly only?: RegExp;
  readonly anonymous: boolean;
  readonly tree?: string;
  readonly list: boolean;
}

const program = new Command('attack')
  .description(
    'Starts a cluster with TLS and users, and attacks it. A polite user at another address must still be served.',
  )
  .addOption(
    new Option('--backend <name>', 'behind the proxies')
      .choices(['relevo', 'etcd'])
      .default('relevo'),
  )
  .option('--etcd <program>', 'for --backend etcd', 'etcd')
  .option('--seconds <number>', 'how long to attack', wholeNumber, 60)
  .option('--seed <number>', 'default: a random one', wholeNumber)
  .option('--memory <MiB>', 'for each node and proxy', wholeNumber, 768)
  .option('--patience <seconds>', 'a polite call that takes longer has starved', wholeNumber, 30)
  .option(
    '--only <pattern>',
    'a regular expression for the names of the cells',
    (text) => new RegExp(text),
  )
  .option('--anonymous', 'attack only without a login, from several addresses', false)
  .option('--tree <folder>', 'attack another built checkout, with its .proto files')
  .option('--list', 'print the names of the cells, and attack nothing', false)
  .parse();

process.exitCode = await main(program.opts<Options>());

async function main(options: Options): Promise<number> {
  const { backend, seconds, seed = randomInt(2 ** 31), only } = options;
  const tree = resolve(options.tree ?? REPOSITORY);
  const schema = new Schema(tree);
  const isWanted = ({ name, port }: Cell): boolean =>
    only?.test(name) !== false && (backend === 'relevo' || port.startsWith('proxy'));
  const groups = planCells(schema, new Random(seed))
    .map((group) => group.filter(isWanted))
    .filter((group) => group.length > 0);
  if (groups.length === 0)
    program.error('attack: --only matches no cell; --list prints their names');
  if (options.list) {
    for (const { name } of interleave(groups)) console.log(name);
    return 0;
  }
  const version = backend === 'etcd' ? EtcdCluster.installed(options.etcd) : null;
  if (process.platform !== 'linux' || (backend === 'etcd' && version === null)) {
    console.error(`attack: it needs Linux, and for --backend etcd the program ${options.etcd}`);
    return NOT_RUN;
  }
  console.log(`attack: ${groups.flat().length} cells, --backend ${backend} --seed ${seed}`);
  if (version !== null && !isNewest(version)) {
    console.log(
      `etcd ${version} itself lets users exceed their rights, so rights and secrets are not checked`,
    );
  }
  const report = new Report(join('results', 'attack', `${backend}-seed-${seed}`), console.log);
  const settings = {
    tree,
    seed,
    seconds,
    etcd: version === null ? null : { program: options.etcd, version },
    memoryMiB: options.memory,
    patienceMs: options.patience * 1_000,
    isAnonymous: options.anonymous,
    isFiltered: only !== undefined,
  };
  await new Campaign(settings, report, schema).run(groups).finally(() => report.summary());
  if (report.violations.size === 0) return 0;
  const words = process.argv.slice(2).map((word) => (/^[\w./-]+$/.test(word) ? word : `'${word}'`));
  if (options.seed === undefined) words.push('--seed', String(seed));
  console.log(`to repeat it: npm run test:long -- attack ${words.join(' ')}`);
  return 1;
}

function wholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('Give a whole number.');
  return Number(text);
}
