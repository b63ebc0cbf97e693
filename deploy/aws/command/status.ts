/** `status` and `files`, which only look. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  checkValidity,
  describeExpiry,
  mergeWarnings,
} from '#core/diagnostics/certificate-expiry.js';
import { readFileValidity } from '#runtime/tls/index.js';
import { checkArchive } from './backup.js';
import type { Cluster } from './cluster.js';
import { APP, certificatesOf } from './installation.js';
import { summariseLog } from './log-summary.js';
import { namesOf, nodesOf, proxiesOf, type Host } from './plan.js';
import { COMMAND, Failure } from './terminal.js';

const KEYS = '/var/lib/relevo/data/keys.txt';
const SHOWN_LINES_MAX = 20;
/** Enough to look past the writes that the probe makes in eight minutes. */
const INSPECTED_WRITES = 10_000;
/** A node writes keys.txt a moment after a write, so unequal files are read again. */
const COMPARISONS_MAX = 5;

/** Returns the exit status of `relevo cluster`. If that is 0, but a host or the archive has stopped, it returns 1. */
export async function status(cluster: Cluster): Promise<number> {
  const { plan } = cluster;
  const rows = plan.hosts.map((host) => {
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
  cluster.requireFinished();
  await cluster.skipUnreachable();
  const health = await cluster.runInTerminal(cluster.client, 'relevo cluster');
  if (plan.appGroup !== undefined) console.log(`\n${describeApp(cluster)}`);
  const problems = plan.hosts
    .filter((host) => !cluster.isRunning(host))
    .map((host) => cluster.explainAbsence(host));
  if (
    plan.hosts.some(
      ({ installed }) => installed !== undefined && installed.release !== plan.release,
    )
  )
    problems.push(`An upgrade is not finished. Run: ${COMMAND} upgrade`);
  if (plan.archive !== undefined) {
    const { works, text } = await checkArchive(cluster);
    if (works) console.log(`\n${text}`);
    else problems.push(text);
  }
  for (const problem of problems) console.log(`\n${problem}`);
  const renewal = describeRenewal(cluster, Date.now());
  if (renewal !== null) console.log(`\n${renewal}`);
  return health === 0 && problems.length > 0 ? 1 : health;
}

/**
 * Returns null unless a certificate is near its end. It reads the cluster's folder, which also has the certificate of
 * the user's program. Unlike the hosts, it knows the options that select this cluster.
 */
export function describeRenewal(
  { folder, plan }: Pick<Cluster, 'folder' | 'plan'>,
  now: number,
): string | null {
  const apps = plan.appGroup === undefined ? [] : [{ name: APP, role: 'client' } as const];
  const warning = mergeWarnings(
    [...plan.hosts, ...apps].map((holder) => {
      const validity = readFileValidity(join(certificatesOf(folder, holder), 'client.pem'));
      return checkValidity(holder.name, validity, now);
    }),
  );
  if (warning === undefined) return null;
  return `Warning: ${describeExpiry(warning, now)}. Run: ${COMMAND} up`;
}

export function describeApp({ folder, plan }: Cluster): string {
  const list = (hosts: readonly Host[], port: number): string =>
    hosts.map(({ address }) => `${address}:${port}`).join();
  return [
    `A program in the security group ${plan.appGroup} needs:`,
    `  the addresses         ${list(proxiesOf(plan), 2379)}`,
    `  a copy of the folder  ${certificatesOf(folder, { name: APP, role: 'client' })}`,
    "To start while no proxy answers, Relevo's library also needs, after those addresses:",
    `  the nodes             ${list(nodesOf(plan), 6787)}`,
  ].join('\n');
}

/** Shows the keys and the newest writes of each node. Returns 0 if the keys of all running nodes are equal. */
export async function files(cluster: Cluster): Promise<number> {
  cluster.requireFinished();
  const nodes = nodesOf(cluster.plan);
  const running = nodes.filter((node) => cluster.isRunning(node));
  if (running.length === 0) throw new Failure(`No node runs. Run: ${COMMAND} up`);
  let texts: string[] = [];
  for (let attempt = 0; attempt < COMPARISONS_MAX && new Set(texts).size !== 1; attempt += 1) {
    if (attempt > 0) await sleep(1_000);
    texts = await Promise.all(
      running.map(({ name }) => cluster.runOrThrow(name, `sudo cat ${KEYS}`)),
    );
  }
  for (const node of nodes) {
    const lines = texts[running.indexOf(node)]?.trimEnd().split('\n');
    if (lines === undefined) {
      console.log(`--- ${node.name} does not run\n`);
      continue;
    }
    console.log(`--- ${node.name}:${KEYS}`);
    for (const line of lines.slice(0, SHOWN_LINES_MAX)) console.log(line);
    if (lines.length > SHOWN_LINES_MAX)
      console.log(`(and ${lines.length - SHOWN_LINES_MAX} more lines)`);
    const log = await cluster.run(node.name, `relevo inspect --entries ${INSPECTED_WRITES}`);
    console.log(`--- ${node.name}: the newest writes in its Raft log`);
    // The first line names any damage.
    const shown = log.status === 0 ? summariseLog(log.out) : log.out.split('\n', 1);
    console.log(`${shown.join('\n')}\n${log.err}`);
  }
  const areEqual = new Set(texts).size === 1;
  const verdict = areEqual ? 'are equal.' : 'differ. That is normal only while a client writes.';
  console.log(`The keys of ${namesOf(running)} ${verdict}`);
  return areEqual ? 0 : 1;
}
