/** The commands with which an operator looks into a running cluster: `status`, `leader`, `inspect`, `logs` and `shell`. */
import { IGNORE_UNHEALTHY, findLeader, RELEVO } from './cluster.js';
import { findCommandHost, findHost, listHosts, runOn } from './hosts.js';
import type { OperatorIo } from './io.js';

/** Prints the instances as AWS sees them, and then the nodes as a proxy sees them. */
export async function showStatus(io: OperatorIo, cluster: string): Promise<void> {
  for (const { name, instanceId, state, zone, address, type } of await listHosts(io, cluster)) {
    io.print([name, instanceId, state, zone, address, type].join('\t'));
  }
  const commandHost = await findCommandHost(io, cluster);
  io.print((await runOn(io, commandHost, `${RELEVO} cluster || ${IGNORE_UNHEALTHY}`)).trimEnd());
}

export async function showLeader(io: OperatorIo, cluster: string): Promise<void> {
  io.print(await findLeader(io, cluster));
}

/** Run Command returns at most 24,000 characters, so a long keys.txt is cut. */
const INSPECT = [
  'set -e',
  'cd /var/lib/relevo/data',
  'head -c 12000 keys.txt',
  `[ "$(wc -c <keys.txt)" -le 12000 ] || printf '\\n(cut here; the whole file is %s/keys.txt)\\n' "$PWD"`,
  'echo',
  'sha256sum keys.txt',
  'echo',
  `${RELEVO} inspect /var/lib/relevo/data`,
].join('\n');

/** Prints the keys on a node's disk, their checksum, and an explanation of its data files. */
export async function inspect(io: OperatorIo, cluster: string, name: string): Promise<void> {
  const host = await findHost(io, cluster, name);
  io.print((await runOn(io, host, INSPECT)).trimEnd());
}

/** Prints the last 15 minutes of a host's log from CloudWatch. Returns the exit status of `aws`. */
export async function showLogs(
  io: OperatorIo,
  cluster: string,
  name: string,
  follow: boolean,
): Promise<number> {
  const followFlag = follow ? ['--follow'] : [];
  return io.awsInteractive([
    'logs',
    'tail',
    `/relevo/${cluster}`,
    '--log-stream-names',
    name,
    '--since',
    '15m',
    '--format',
    'short',
    ...followFlag,
  ]);
}

/** Opens a shell on a host through Session Manager. Returns the exit status of `aws`. */
export async function openShell(io: OperatorIo, cluster: string, name: string): Promise<number> {
  const { instanceId } = await findHost(io, cluster, name);
  return io.awsInteractive(['ssm', 'start-session', '--target', instanceId]);
}
