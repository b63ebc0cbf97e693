/**
 * `npm run test:long -- etcd-check`: random programs of etcd's API, on a real etcd and on Relevo.
 * Ends with exit status 1 if an answer differs, and with 77 if there is no etcd.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Command, InvalidArgumentError } from 'commander';
import { Cluster } from '#tools/cluster/index.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { behindProxy } from './behind-proxy.js';
import { check } from './check.js';
import type { IsKnown } from './difference.js';
import { EtcdMember } from './etcd-member.js';
import { acceptedFor, isNewest } from './releases.js';
import { Server } from './system.js';

/** Data in memory, because neither system needs to survive a power failure here. */
const ROOT = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

/** `npm run test:long -- etcd-clients` builds the newest release. That of Debian is older. */
const BUILT = join(REPOSITORY, 'results', 'etcd-clients', 'go', 'bin', 'etcd');

/**
 * Only users who may read the keys of all leases see the list, and a proxy in front of etcd has a lease with keys that
 * clients may not read.
 */
const HIDDEN_LEASES = 'LeaseLeases: done | etcdserver: permission denied';

interface Options {
  readonly operations: number;
  readonly seed: number;
  readonly etcd: string;
  readonly nodes: number;
  readonly against?: string;
  readonly over?: true;
}

const program = new Command('etcd-check')
  .description(
    "Random programs of etcd's API, on a real etcd and on Relevo. The answers must be equal.",
  )
  .option('--operations <count>', 'how many operations each system executes', whole, 100_000)
  .option('--seed <number>', 'the first program', whole, 1)
  .option('--etcd <path>', 'the program to compare with', existsSync(BUILT) ? BUILT : 'etcd')
  .option('--nodes <count>', 'how many nodes Relevo has', whole, 3)
  .option('--against <path>', 'another etcd instead of Relevo, to test the test')
  .option(
    '--over',
    "another member of this etcd behind Relevo's proxy, instead of the nodes of Relevo",
  );
program.parse();
process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
process.exitCode = await main(program.opts());

async function main(options: Options): Promise<number> {
  const version = EtcdMember.version(options.etcd);
  if (version === null) {
    console.error(
      `NOT RUN: there is no etcd at ${options.etcd} (npm run test:long -- etcd-clients --only go, or apt-get install etcd-server).`,
    );
    return 77;
  }
  const member = await EtcdMember.start(options.etcd, ROOT);
  const [name, other] = await otherOf(options);
  const servers = [
    await Server.open(`etcd ${version}`, member.address),
    await Server.open(name, other.address),
  ] as const;
  try {
    const isAccepted: IsKnown = (kind) =>
      acceptedFor(version)(kind) || (options.over !== undefined && kind === HIDDEN_LEASES);
    return (await check(servers, { ...options, users: isNewest(version) }, isAccepted)) ? 0 : 1;
  } finally {
    for (const server of servers) server.close();
    await Promise.all([member.stop(), other.stop()]);
  }
}

type Running = Pick<EtcdMember, 'address' | 'stop'>;

async function otherOf({
  against,
  over,
  etcd,
  nodes,
}: Options): Promise<readonly [string, Running]> {
  const nameOf = (path: string): string => `etcd ${String(EtcdMember.version(path))}`;
  if (against !== undefined) return [nameOf(against), await EtcdMember.start(against, ROOT)];
  if (over === undefined) return ['Relevo', await startRelevo(nodes)];
  const proxy = await behindProxy(await EtcdMember.start(etcd, ROOT));
  return [`Relevo over ${nameOf(etcd)}`, proxy];
}

async function startRelevo(nodes: number): Promise<Running> {
  const dataDirectory = mkdtempSync(join(ROOT, 'relevo-etcd-check-'));
  const remove = (): void => rmSync(dataDirectory, { recursive: true, force: true });
  process.on('exit', remove);
  const cluster = await Cluster.start({ dataDirectory, ports: 'random', nodes });
  const stop = async (): Promise<void> => {
    await cluster.stopAll();
    remove();
  };
  return { address: cluster.endpoints[0] ?? '', stop };
}

function whole(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Give a whole number.');
}
