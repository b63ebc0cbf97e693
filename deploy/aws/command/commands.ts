/** The command line of `npm run aws`, and its small commands. docs/ec2.md describes them. */
import { rmSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import type { Cloud } from './cloud.js';
import { Cluster } from './cluster.js';
import type { Ec2Options } from './ec2.js';
import { nodesOf } from './plan.js';
import { COMMAND, confirm, Failure, runInTerminal } from './terminal.js';
import { terminateLeader } from './terminate-leader.js';
import { replace, up, type UpOptions } from './up.js';

const KEYS = '/var/lib/relevo/data/keys.txt';
const SHOWN_LINES_MAX = 20;
/** A node writes keys.txt a moment after a write, so unequal files are read again. */
const COMPARISONS_MAX = 5;

/** Runs the command in the arguments of this process, and sets its exit status: 1 after a failure. */
export async function runCommand(
  openCloud: (options: Ec2Options) => Promise<Cloud>,
): Promise<void> {
  const program = new Command(COMMAND)
    .description('Runs Relevo on EC2, with one service on each instance. See docs/ec2.md.')
    .option('--region <region>', 'default: AWS_REGION, or that of your profile')
    .option(
      '--name <name>',
      'for several clusters in one region',
      matching(/^[a-z][a-z0-9-]{2,39}$/i, '3 to 40 letters, digits and hyphens'),
      'relevo',
    )
    .option(
      '--from <block>',
      'who may use ssh; default: only this machine',
      matching(/^(?:\d{1,3}\.){3}\d{1,3}\/\d\d?$/, 'a CIDR block, such as 203.0.113.0/24'),
    )
    .showHelpAfterError(`An option needs "--" before the command, as in: ${COMMAND} up --nodes 5`)
    .configureHelp({ showGlobalOptions: true });
  const cloud = () => openCloud(program.opts<Ec2Options>());
  const withCluster =
    <Words extends unknown[]>(command: (cluster: Cluster, ...words: Words) => Promise<number>) =>
    async (...words: Words): Promise<void> => {
      process.exitCode = await command(await Cluster.open(await cloud()), ...words);
    };
  const add = (usage: string, summary: string) => program.command(usage).description(summary);
  add('up', 'make the cluster, finish it after a failure, or start its stopped instances')
    .addOption(new Option('--nodes <count>', 'default: 3').choices(['3', '5']))
    .option(
      '--type <type>',
      'an instance type with x86; default: t3.micro, or t2.micro for a small quota',
    )
    .option('--yes', 'do not ask')
    .action(async (options: UpOptions) => up(await cloud(), options));
  add('status', 'show the instances and the cluster').action(withCluster(status));
  add('ssh <name> [command...]', 'log in to a host, or run a command there')
    .allowUnknownOption()
    .action(withCluster((cluster, name: string, words: string[]) => ssh(cluster, name, words)));
  add('dashboard', 'open a tunnel to the dashboard').action(withCluster(dashboard));
  add('terminate-leader', "terminate the leader's instance while the client writes").action(
    withCluster(terminateLeader),
  );
  add('files', 'show keys.txt of each node, and whether they are equal').action(withCluster(files));
  add('replace', 'launch a new instance for each terminated one').action(async () =>
    replace(await cloud()),
  );
  add('down', 'remove the instances, with all data, and the stack')
    .option('--yes', 'do not ask')
    .action(async ({ yes }: { yes?: true }) => down(await cloud(), yes === true));
  await program.parseAsync().catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    console.error(error.message);
    process.exitCode = 1;
  });
}

function matching(pattern: RegExp, expected: string): (text: string) => string {
  return (text) => {
    if (pattern.test(text)) return text;
    throw new InvalidArgumentError(`Expected ${expected}.`);
  };
}

async function status(cluster: Cluster): Promise<number> {
  const rows = cluster.plan.hosts.map((host) => {
    const { id = '', state = 'none', zone = '', publicAddress } = cluster.instanceOf(host) ?? {};
    return [host.name, state, zone, host.address ?? '', publicAddress ?? '', id];
  });
  for (const row of [['HOST', 'STATE', 'ZONE', 'PRIVATE', 'PUBLIC', 'INSTANCE'], ...rows])
    console.log(
      row
        .map((cell, at) => cell.padEnd(at === 0 ? 8 : 17))
        .join('')
        .trimEnd(),
    );
  console.log();
  return ssh(cluster, 'client', ['relevo', 'cluster']);
}

/** Returns the exit status of the remote command. */
async function ssh(
  cluster: Cluster,
  name: string,
  words: readonly string[],
  options: readonly string[] = [],
): Promise<number> {
  // The exit status of a session cannot tell a failed connection from Ctrl+C, so this tries one first.
  await cluster.run(name, 'true');
  // With a terminal, Ctrl+C reaches the remote command. Without one, its output stays unchanged.
  const terminal = process.stdin.isTTY && process.stdout.isTTY ? ['-t'] : [];
  return runInTerminal('ssh', [...cluster.sshOptions, ...terminal, ...options, name, ...words]);
}

async function dashboard(cluster: Cluster): Promise<number> {
  // Without the second option, the address could show the dashboard of a local cluster.
  const tunnel = ['-L', '127.0.0.1:8080:127.0.0.1:8080', '-o', 'ExitOnForwardFailure=yes'];
  return ssh(cluster, 'proxy', ['relevo-dashboard'], tunnel);
}

/** Returns 0 if the files of all running nodes are equal. */
async function files(cluster: Cluster): Promise<number> {
  cluster.requireFinished();
  const nodes = nodesOf(cluster.plan);
  const names = nodes.flatMap((node) =>
    cluster.instanceOf(node)?.state === 'running' ? node.name : [],
  );
  if (names.length === 0) throw new Failure(`No node runs. Run: ${COMMAND} up`);
  let texts: string[] = [];
  for (let attempt = 0; attempt < COMPARISONS_MAX && new Set(texts).size !== 1; attempt += 1) {
    if (attempt > 0) await sleep(1_000);
    texts = await Promise.all(names.map((name) => cluster.must(name, `sudo cat ${KEYS}`)));
  }
  for (const node of nodes) {
    const lines = texts[names.indexOf(node.name)]?.trimEnd().split('\n');
    const more = (lines?.length ?? 0) - SHOWN_LINES_MAX;
    console.log(lines === undefined ? `--- ${node.name} does not run` : `--- ${node.name}:${KEYS}`);
    for (const line of lines?.slice(0, SHOWN_LINES_MAX) ?? []) console.log(line);
    if (more > 0) console.log(`(and ${more} more lines)`);
  }
  const areEqual = new Set(texts).size === 1;
  const verdict = areEqual ? 'are equal.' : 'differ. That is normal only while a client writes.';
  console.log(`\nThe files of ${names.join(', ')} ${verdict}`);
  return areEqual ? 0 : 1;
}

/** It needs no plan, so it also works on another machine. */
async function down(cloud: Cloud, isConfirmed: boolean): Promise<void> {
  const { length } = await cloud.list();
  if (length === 0 && !(await cloud.hasStack())) {
    console.log(
      `There is no cluster ${cloud.label}. One in another region or with another name needs --region or --name.`,
    );
    return;
  }
  if (!isConfirmed)
    await confirm(
      `Remove the cluster ${cloud.label}, with all its instances (${length}) and their data?`,
    );
  console.log('Terminating the instances, and deleting the stack ...');
  await cloud.remove();
  rmSync(cloud.folder, { recursive: true, force: true });
  console.log(`The cluster ${cloud.label} is gone, and costs nothing any more.`);
}
