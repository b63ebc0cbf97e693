/**
 * The hosts that a cluster should have, and how far each has come. The commands save it after each step, so they can be
 * run again after any failure.
 *
 * A host keeps its private address for ever, also when its instance is replaced. So no list of nodes and no certificate changes.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Instance } from './cloud.js';
import { COMMAND, Failure } from './terminal.js';

/** install.sh gives these names to the nodes 1 to 5. */
const NODE_NAMES = ['ada', 'bob', 'cy', 'dee', 'eve'];
const FILE = 'plan.json';

export interface Host {
  readonly name: string;
  readonly role: 'node' | 'proxy' | 'client';
  readonly subnet: string;
  address?: string;
  /** Its newest instance, which may be gone. */
  instanceId?: string;
  /** The instance on which its installation has ended. */
  installedOn?: string;
}

export interface Plan {
  /** Makes the tokens of launches differ from those of an earlier cluster. */
  readonly id: string;
  readonly type: string;
  /** The nodes come first, in the order of their ids. */
  readonly hosts: readonly Host[];
  /** The cluster has served, so its nodes may have data. */
  hasServed: boolean;
}

/** Spreads the hosts over the subnets. */
export function createPlan(nodeCount: number, type: string, subnets: readonly string[]): Plan {
  const hosts = [...NODE_NAMES.slice(0, nodeCount), 'proxy', 'client'].map((name, at): Host => {
    const role = name === 'proxy' || name === 'client' ? name : 'node';
    return { name, role, subnet: subnets[at % subnets.length] ?? '' };
  });
  return { id: randomBytes(8).toString('hex'), type, hosts, hasServed: false };
}

export const nodesOf = ({ hosts }: Plan): Host[] => hosts.filter(({ role }) => role === 'node');

/** Returns the hosts without an instance. Throws a `Failure` if the other nodes are too few to give the data to new ones. */
export function findMissing(plan: Plan, instances: readonly Instance[]): Host[] {
  const missing = plan.hosts.filter(
    (host) =>
      !instances.some(({ id, state }) => id === host.instanceId && state !== 'shutting-down'),
  );
  const nodes = nodesOf(plan);
  const empty = nodes.filter(
    (node) => missing.includes(node) || node.installedOn !== node.instanceId,
  );
  if (!plan.hasServed || 2 * empty.length < nodes.length) return missing;
  throw new Failure(
    `The data of ${empty.map(({ name }) => name).join(' and ')} is gone, so the cluster has lost its majority. ` +
      `To save what is left, see docs/runbooks.md#quorum-lost. To begin again, run: ${COMMAND} down`,
  );
}

/** Returns null if this machine has no plan for the cluster. */
export function readPlan(folder: string): Plan | null {
  const file = join(folder, FILE);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Plan) : null;
}

export function savePlan(folder: string, plan: Plan): void {
  const file = join(folder, FILE);
  writeFileSync(`${file}.tmp`, `${JSON.stringify(plan, null, 2)}\n`, { flush: true });
  renameSync(`${file}.tmp`, file);
}
