/** `npm run aws`: runs Relevo on EC2. docs/ec2.md describes the commands. The exit status is 1 after a failure. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import process from 'node:process';
import { Command, InvalidArgumentError, Option } from 'commander';
import { shellQuote } from '#core/text/shell-quote.js';
import { invocationDirectory } from '#runtime/config/index.js';
import { WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import { backup } from './backup.js';
import { Cluster } from './cluster.js';
import { down } from './down.js';
import { Ec2, hasLaunched, type Selection } from './ec2.js';
import { InstancesEnded } from './ended-instances.js';
import { proxiesOf } from './plan.js';
import type { UpOptions } from './planning.js';
import { files, status } from './status.js';
import { ARGUMENTS, COMMAND, Failure, STILL_COSTS, type Consent } from './terminal.js';
import { terminateLeader } from './terminate-leader.js';
import { replace, up, upgrade, type UpgradeOptions } from './up.js';

const NEEDS_DASHES = 'An option needs "--" before the command, as in: npm run aws -- up --nodes 5';

const program = new Command('npm run aws --')
  .description(
    'Runs Relevo on EC2, with one service on each instance. This is a preview: see docs/ec2.md.\nIf the cluster has users, set RELEVO_USER=root:PASSWORD.',
  )
  .option('--region <region>', 'default: that of your cluster, else AWS_REGION or your profile')
  .option(
    '--name <name>',
    'for several clusters',
    matching(/^[a-z][a-z0-9-]{2,39}$/i, '3 to 40 letters, digits and hyphens'),
    'relevo',
  )
  .configureHelp({ showGlobalOptions: true });
const add = (usage: string, summary: string) => program.command(usage).description(summary);
const openEc2 = () => Ec2.open(program.opts<Selection>());
const openCluster = async () => Cluster.open(await openEc2());

add('up', 'make, finish, change or start the cluster; it remembers its options')
  .addOption(new Option('--nodes <count>', 'default: 3').choices(['3', '5']))
  .addOption(new Option('--proxies <count>', 'default: 1').choices(['1', '2']))
  .option(
    '--type <type>',
    'an instance type with x86; default: t3.micro, or t2.micro for a small quota',
  )
  .option(
    '--from <block>',
    'who may use ssh; default, or "off": only this machine',
    matching(/^(?:off|(?:\d{1,3}\.){3}\d{1,3}\/\d\d?)$/, 'a CIDR block, such as 203.0.113.0/24'),
  )
  .option('--app-group <group>', 'the security group of your own program, by id or name, or "off"')
  .option('--settings <file>', 'your settings for nodes and proxies, as in .env', existingPath)
  .option(
    '--archive <location>',
    'keep a continuous backup in s3://BUCKET/PATH, or "off"',
    matching(
      /^(?:off|s3:\/\/\w[\w.-]*(?:\/\w[\w.=-]*)*\/?)$/,
      's3://BUCKET/PATH. A folder would be lost with its host',
    ),
  )
  .option('--archive-env <file>', "the keys for S3, and the archiver's login", existingPath)
  .option('--restore <source>', 'begin a new cluster with a backup, or with an archive', (text) =>
    text.startsWith('s3://') ? text : existingPath(text),
  )
  .option('--at <moment>', 'with --restore: a revision or a time of the archive')
  .option('--keep-revisions', 'with --restore: for a snapshot of etcd')
  .option('--yes', 'do not ask')
  .action(async (options: UpOptions) => up(await openEc2(), options));
add('client [words...]', 'open the prompt of relevo, or run one of its commands').action(
  exitingWith(client),
);
add('terminate-leader', "cut the power of the leader's instance while the client writes")
  .option('--orderly', 'let the system shut down, so that the leader hands over')
  .action(exitingWith(terminateLeader));
add('files', 'show the keys and the newest writes of each node').action(exitingWith(files));
add('status', 'show the instances, the cluster and the archive').action(async () => {
  process.exitCode = await status(await openCluster());
});
add('dashboard', 'open a tunnel to the dashboard').action(exitingWith(dashboard));
add('ssh <name> [command...]', 'log in to a host, or run a command there').action(exitingWith(ssh));
add('replace', 'launch a new instance for each terminated one')
  .option('--yes', 'after the loss of a majority, recover without asking')
  .action(async (consent: Consent) => replace(await openCluster(), consent));
add('upgrade', "install this clone's release, and certificates for another year")
  .option('--allow-downgrade', 'also if this clone has a lower version than the cluster')
  .action(async (options: UpgradeOptions) => upgrade(await openCluster(), options));
add('backup <file>', 'save all data on this machine').action(async (file: string) =>
  backup(await openCluster(), userPath(file)),
);
add('down', 'remove the instances, with all data, and the stack')
  .option('--yes', 'do not ask')
  .action(async (consent: Consent) => down(await openEc2(), consent));

try {
  refuseWindows();
  refuseOptionsOfNpm();
  await program.parseAsync([...ARGUMENTS.own, ...ARGUMENTS.selection], { from: 'user' });
} catch (error) {
  if (!(error instanceof Failure || error instanceof WriteFailed)) throw error;
  console.error(error.message);
  // Without parsed arguments, it is not known which cluster the user means.
  const mayCost = program.args.length > 0 && hasLaunched(program.opts<Selection>());
  if (mayCost && !(error instanceof InstancesEnded)) console.error(STILL_COSTS);
  process.exitCode = 1;
}

function refuseWindows(): void {
  if (process.platform !== 'win32') return;
  throw new Failure(
    'This command does not run on Windows itself, and has created nothing. Run it in WSL, or in your browser with AWS CloudShell: ' +
      'see docs/ec2.md#in-a-browser-aws-cloudshell',
  );
}

/** Without `--`, npm takes an option for its own, and `down --name=test` would remove another cluster. */
function refuseOptionsOfNpm(): void {
  const names = [program, ...program.commands].flatMap(({ options }) =>
    options.map((option) => option.name()),
  );
  // `yes` is also a setting of npm. If it is lost, the command only asks.
  const taken = names.find(
    (name) => name !== 'yes' && `npm_config_${name.replaceAll('-', '_')}` in process.env,
  );
  if (taken !== undefined)
    throw new Failure(`npm has taken --${taken} for itself. ${NEEDS_DASHES}`);
}

/** Returns an action that uses the hosts that answer. The result of `command` becomes the exit status. */
function exitingWith<Words extends unknown[]>(
  command: (cluster: Cluster, ...words: Words) => Promise<number>,
) {
  return async (...words: Words): Promise<void> => {
    const cluster = await openCluster();
    await cluster.skipUnreachable();
    process.exitCode = await command(cluster, ...words);
  };
}

function matching(pattern: RegExp, expected: string): (text: string) => string {
  return (text) => {
    if (pattern.test(text)) return text;
    throw new InvalidArgumentError(`Expected ${expected}.`);
  };
}

function userPath(text: string): string {
  return resolve(invocationDirectory(process.env, process.cwd()), text);
}

function existingPath(text: string): string {
  if (existsSync(userPath(text))) return userPath(text);
  throw new InvalidArgumentError(`${userPath(text)} does not exist.`);
}

function client(cluster: Cluster): Promise<number> {
  const [command, file] = ARGUMENTS.remote;
  if (command === 'backup' && file !== '-')
    throw new Failure(
      `That file would be lost with the client's instance. Run: ${COMMAND} backup backup.jsonl`,
    );
  return cluster.runInTerminal(
    cluster.client,
    ['relevo', ...ARGUMENTS.remote].map(shellQuote).join(' '),
  );
}

/** A single word is a line for the host's shell. Several words arrive unchanged. */
function ssh(cluster: Cluster, name: string): Promise<number> {
  const { remote } = ARGUMENTS;
  const line = remote.length > 1 ? remote.map(shellQuote).join(' ') : remote[0];
  return cluster.runInTerminal(name, line ?? 'exec "$SHELL" -l');
}

function dashboard(cluster: Cluster): Promise<number> {
  // Without the second option, the address could show the dashboard of a local cluster.
  const tunnel = ['-L', '127.0.0.1:8080:127.0.0.1:8080', '-o', 'ExitOnForwardFailure=yes'];
  const proxy = proxiesOf(cluster.plan).find((host) => cluster.isRunning(host));
  return cluster.runInTerminal(proxy?.name ?? 'proxy', 'relevo-dashboard', tunnel);
}
