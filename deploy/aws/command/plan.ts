/**
 * What a cluster should be, and how far each host has come. `up`, `replace` and `upgrade` change the plan,
 * and make the hosts match it. They save it after each step, so they can be run again after any failure.
 * It has no secret: those are other files of its folder.
 *
 * A host keeps its private address for ever, also when its instance is replaced.
 * So no list of nodes and no certificate changes.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROGRAM } from '#core/identity/versions.js';
import { writeAtomically } from '#runtime/lifecycle/atomic-file.js';

/** The contents of a cluster's folder. */
export const FILES = {
  plan: 'plan.json',
  sshKey: 'ssh-key',
  sshConfig: 'ssh-config',
  settings: '.env',
  archiveEnv: 'archive.env',
  certificates: 'certificates',
  releases: 'releases',
} as const;

/** install.sh gives these names to the nodes 1 to 5. */
const NODE_NAMES = ['ada', 'bob', 'cy', 'dee', 'eve'];
const PROXY_NAMES = ['proxy', 'proxy2'];
export const ARCHIVER_HOST = 'proxy';

/** What a host has got. */
export interface Installation {
  readonly instanceId: string;
  readonly release: string;
  /** The checksum of the user's settings. A change of them, or of the release, restarts the service. */
  readonly settings: string;
  /** The checksum of all that changes without a restart: the certificates, the archive, and the list of proxies. */
  readonly rest: string;
}

export interface Host {
  readonly name: string;
  readonly role: 'node' | 'proxy' | 'client';
  readonly subnet: string;
  address?: string;
  /** Its newest instance, which may be gone. */
  instanceId?: string;
  /** It belongs to an earlier instance while the host is being replaced. */
  installed?: Installation;
  /** A change of the running host has begun, and may have left its service down. */
  isChanging?: true;
}

/**
 * The source and the options of `relevo restore`. The source is an absolute path on this machine,
 * or begins with `s3://`.
 */
export interface Restore {
  readonly source: string;
  readonly options: readonly string[];
}

/** The options of `up` that a later `up` may change. */
export interface Choices {
  /** The CIDR block that may use ssh. Without one, it is the current address of this machine. */
  from?: string | undefined;
  /** The id of the security group that may reach the proxies and the nodes. */
  appGroup?: string | undefined;
  /** `s3://BUCKET/PATH` */
  archive?: string | undefined;
  /** The paths of the user's two files. Each `up` copies them into the folder again. */
  settings?: string | undefined;
  archiveEnv?: string | undefined;
  /** It is removed when the first node has this data. */
  restore?: Restore | undefined;
}

export interface Plan extends Choices {
  /** Makes the tokens of launches differ from those of an earlier cluster. */
  readonly id: string;
  readonly type: string;
  /** The nodes come first, in the order of their ids. */
  readonly hosts: Host[];
  /** The release for a new host: the name of a folder in `FILES.releases`. */
  release?: string;
  /** The highest version that a host has installed and kept, such as `1.2.0`. */
  version: string;
  /** The protocol version of all its releases. */
  readonly protocol: number;
  /** The cluster began with the data of a backup or an archive. */
  isRestored?: true;
  /** The cluster has served, so its nodes may have data. */
  hasServed: boolean;
  /** An unfinished recovery: the node whose data stays is chosen, or is already the first node of the new cluster. */
  recovery?: { readonly survivor: string; readonly step: 'chosen' | 'recovered' };
}

export interface Size {
  readonly nodes: number;
  readonly proxies: number;
  readonly hasClient: boolean;
}

/** Spreads the hosts over the subnets. */
export function layOutHosts(size: Size, subnets: readonly string[]): Host[] {
  const hosts = [
    ...NODE_NAMES.slice(0, size.nodes).map((name) => ({ name, role: 'node' }) as const),
    ...PROXY_NAMES.slice(0, size.proxies).map((name) => ({ name, role: 'proxy' }) as const),
    ...(size.hasClient ? [{ name: 'client', role: 'client' } as const] : []),
  ];
  return hosts.map((host, at) => ({ ...host, subnet: subnets[at % subnets.length] ?? '' }));
}

export function createPlan(type: string, hosts: Host[]): Plan {
  const id = randomBytes(8).toString('hex');
  return {
    id,
    type,
    hosts,
    version: PROGRAM.release,
    protocol: PROGRAM.protocol,
    hasServed: false,
  };
}

/** Compares versions such as `1.10.0` by their numbers. It ignores a suffix such as `-rc.1`, as upgrade.sh does. */
export function isLowerVersion(version: string, other: string): boolean {
  const numbers = (text: string) => text.replace(/[-+].*/, '');
  return numbers(version).localeCompare(numbers(other), 'en', { numeric: true }) < 0;
}

export const nodesOf = ({ hosts }: Plan): Host[] => hosts.filter(({ role }) => role === 'node');
export const proxiesOf = ({ hosts }: Plan): Host[] => hosts.filter(({ role }) => role === 'proxy');

/** For install.sh, as in `172.31.0.11,172.31.0.12`. */
export const addressesOf = (hosts: readonly Host[]): string =>
  hosts.map(({ address }) => address).join();

/** For a sentence, as in `ada and bob`. */
export const namesOf = (hosts: readonly Pick<Host, 'name'>[]): string =>
  new Intl.ListFormat('en-GB').format(hosts.map(({ name }) => name));

/** True if the installation has ended on the host's newest instance. */
export const isInstalled = ({ installed, instanceId }: Host): boolean =>
  installed !== undefined && installed.instanceId === instanceId;

/** Returns the nodes whose data was on an instance that is terminated. `missing`: the hosts without an instance. */
export function findLostNodes(plan: Plan, missing: readonly Host[]): Host[] {
  return nodesOf(plan).filter(
    (node) => node.installed !== undefined && (missing.includes(node) || !isInstalled(node)),
  );
}

/** Returns null if this machine has no plan for the cluster. */
export function readPlan(folder: string): Plan | null {
  const file = join(folder, FILES.plan);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Plan) : null;
}

export function savePlan(folder: string, plan: Plan): void {
  writeAtomically({ path: join(folder, FILES.plan), text: `${JSON.stringify(plan, null, 2)}\n` });
}
