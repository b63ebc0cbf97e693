/**
 * After the loss of a majority: makes the best surviving node the first node of a new cluster,
 * as docs/runbooks.md#quorum-lost does by hand.
 */
import type { Cluster } from './cluster.js';
import { addressesOf, namesOf, nodesOf, type Host } from './plan.js';
import { COMMAND, confirm, Failure, type Consent } from './terminal.js';

const DATA = '/var/lib/relevo/data';
const RECOVER = `cd / && sudo -u relevo relevo recover ${DATA}`;

/** A node, and what `relevo recover -o json` says about its data. `last` is the index of its last entry. */
export interface Survivor {
  readonly name: string;
  readonly lastTerm: number;
  readonly last: number;
  readonly keys: number;
  readonly revision: number;
  readonly damage: string | null;
}

/** Returns the survivor whose log is the most up to date (Raft paper, section 5.4.1). */
export function bestSurvivor(survivors: readonly Survivor[]): Survivor | undefined {
  return survivors.toSorted((a, b) => b.lastTerm - a.lastTerm || b.last - a.last)[0];
}

/** Says what may be lost, and asks. Then it stops all survivors, and notes the best one in the plan. */
export async function chooseSurvivor(
  cluster: Cluster,
  lost: readonly Host[],
  consent: Consent,
): Promise<void> {
  const { plan } = cluster;
  const nodes = await findNodesWithData(cluster);
  const restore = `run \`${COMMAND} down\`, and then \`${COMMAND} up --restore\` with ${plan.archive ?? 'your backup'}`;
  if (nodes.length === 0)
    throw new Failure(
      `All nodes are terminated, so their data is gone. To begin again, ${restore}.`,
    );
  console.log(
    `EC2 has terminated ${namesOf(lost)}, so the cluster has lost its majority. A recovery makes a new cluster from the newest data ` +
      `of ${namesOf(nodes)}.\nWrites that never arrived there are lost, even acknowledged ones. These are usually those of the last ` +
      `moment, but more if a node was down or cut off. Watches and logins end.\nIf you have newer data, answer no, ${restore}.`,
  );
  await confirm('Recover the cluster?', consent);
  await stopNodes(cluster, nodes);
  const survivors = await Promise.all(
    nodes.map(async ({ name }) => ({
      ...(JSON.parse(await cluster.runOrThrow(name, `${RECOVER} -o json`)) as Survivor),
      name,
    })),
  );
  for (const { name, keys, revision, damage } of survivors)
    console.log(
      `${name} has ${keys} keys at revision ${revision}${damage === null ? '.' : `, but is damaged: ${damage}`}`,
    );
  // A second run must not choose again: the log of a new cluster looks older than those of the other survivors.
  plan.recovery = { survivor: bestSurvivor(survivors)?.name ?? '', step: 'chosen' };
  cluster.save();
}

/**
 * Afterwards the survivor runs, and the plan has all other nodes as new ones. No data is deleted,
 * and an interrupted call can be repeated.
 */
export async function recoverFrom(cluster: Cluster, survivor: string): Promise<void> {
  const { plan } = cluster;
  const setAside = (path: string) =>
    `sudo test ! -e ${path} || sudo mv -T ${path} ${path}-$(date +%s)`;
  const nodes = await findNodesWithData(cluster);
  await stopNodes(cluster, nodes);
  await cluster.runOrThrow(survivor, setAside(`${DATA}.before-recovery`));
  await cluster.runOrThrow(
    survivor,
    `${RECOVER} --new-cluster --nodes ${addressesOf(nodesOf(plan))}`,
  );
  for (const { name } of nodes)
    if (name !== survivor) await cluster.runOrThrow(name, setAside(DATA));
  await cluster.runOrThrow(survivor, 'sudo systemctl start --no-block relevo-node');
  for (const node of nodesOf(plan)) if (node.name !== survivor) delete node.installed;
  plan.recovery = { survivor, step: 'recovered' };
  cluster.save();
  console.log(
    `${survivor} is the first node of the new cluster. Its voters are ${namesOf(nodesOf(plan))}.`,
  );
}

async function findNodesWithData(cluster: Cluster): Promise<Host[]> {
  const found: Host[] = [];
  for (const node of nodesOf(cluster.plan).filter((each) => cluster.isRunning(each))) {
    if ((await cluster.run(node.name, `sudo test -e ${DATA}/identity.json`)).status === 0)
      found.push(node);
  }
  return found;
}

async function stopNodes(cluster: Cluster, nodes: readonly Host[]): Promise<void> {
  for (const { name } of nodes) await cluster.runOrThrow(name, 'sudo systemctl stop relevo-node');
}
