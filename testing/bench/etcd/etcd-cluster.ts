/** Real members of etcd, with default settings. They end with this process, even if it is killed. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { ClusterProcess, until, type Placement } from '#tools/cluster/index.js';
import { choosePort } from '#tools/cluster/ports.js';
import { EtcdConnection } from './etcd-connection.js';

/**
 * A shell script that runs a server. A background shell kills it when the pipe from the parent closes,
 * and removes the directory `$0`, if any.
 */
export const GUARD =
  'exec 3<&0; { read _ <&3; kill -9 $$; test -z "$0" || rm -rf "$0"; } & exec "$@"';

export interface EtcdClusterOptions {
  readonly program?: string;
  /** Where each member runs; null means this host. By default, three members run on this host. */
  readonly placements?: readonly (Placement | null)[];
  /** More arguments for each member, by its position from 0. */
  readonly flags?: (at: number) => readonly string[];
  /** Clients use TLS, for which `flags` must name the files. `start` then does not wait for the members. */
  readonly tls?: boolean;
  /** The members use TLS among themselves, for which `flags` must give certificates. */
  readonly peerTls?: boolean;
  /** With false, `start` does not wait until the members answer a read without a login. */
  readonly waits?: false;
  /** Remove all data as soon as one member ends. */
  readonly isTemporary?: boolean;
}

export class EtcdCluster {
  private constructor(
    readonly version: string,
    /** `host:port` of each member, for clients. */
    readonly addresses: readonly string[],
    readonly members: readonly ClusterProcess[],
    /** Contains the data and the log of each member. */
    readonly directory: string,
  ) {}

  /** Returns the version of the program, or null if there is none. */
  static installed(program = 'etcd'): string | null {
    const result = spawnSync(program, ['--version'], { encoding: 'utf8' });
    return /etcd Version: (\S+)/.exec(result.stdout)?.[1] ?? null;
  }

  /** Starts the members with their data in a new directory below `root`. Rejects if one does not answer. */
  static async start(
    root: string,
    version: string,
    options: EtcdClusterOptions = {},
  ): Promise<EtcdCluster> {
    mkdirSync(root, { recursive: true });
    const directory = mkdtempSync(resolve(root, 'etcd-'));
    const plans = await planMembers(options.placements ?? [null, null, null], options.peerTls);
    const members = plans.map((plan) => memberProcess(plan, plans, directory, options));
    const addresses = plans.map(({ client }) => client);
    const cluster = new EtcdCluster(version, addresses, members, directory);
    try {
      await Promise.all(members.map((member) => member.start()));
      if (options.tls !== true && options.waits !== false)
        await Promise.all(addresses.map(untilItAnswers));
    } catch (error) {
      await cluster.stop(true);
      throw new Error(`etcd did not start; see ${directory}`, { cause: error });
    }
    return cluster;
  }

  get processIds(): readonly number[] {
    return this.members.map(({ pid }) => pid ?? NaN);
  }

  /** Returns the member at this position, counted from 0. */
  member(at: number): ClusterProcess {
    const member = this.members[at];
    if (member === undefined) throw new RangeError(`there is no member ${at}`);
    return member;
  }

  /** Kills all members. Removes their data and logs, unless `keepFiles` is set. */
  async stop(keepFiles = false): Promise<void> {
    const running = this.members.filter(({ state }) => state !== 'stopped');
    await Promise.all(running.map((member) => member.kill()));
    if (!keepFiles) rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Whether a server with etcd's API answers a read at this address. */
export async function answers(address: string): Promise<boolean> {
  try {
    const connection = await EtcdConnection.open(address);
    try {
      await connection.range(Buffer.from('health'), false);
      return true;
    } finally {
      connection.close();
    }
  } catch {
    return false;
  }
}

export function untilItAnswers(address: string): Promise<void> {
  return until(`${address} answers`, () => answers(address));
}

interface MemberPlan {
  readonly name: string;
  readonly client: string;
  readonly peerUrl: string;
  readonly placement: Placement | null;
}

async function planMembers(
  placements: readonly (Placement | null)[],
  hasTls = false,
): Promise<MemberPlan[]> {
  const taken = new Set<number>();
  const plans: MemberPlan[] = [];
  for (const placement of placements) {
    const freeAddress = async (): Promise<string> => {
      const port = await choosePort(0, 'random', taken);
      taken.add(port);
      return `${placement?.address ?? '127.0.0.1'}:${port}`;
    };
    const [client, peer] = [await freeAddress(), await freeAddress()];
    const peerUrl = `${hasTls ? 'https' : 'http'}://${peer}`;
    plans.push({ name: `m${plans.length}`, client, peerUrl, placement });
  }
  return plans;
}

function memberProcess(
  plan: MemberPlan,
  all: readonly MemberPlan[],
  directory: string,
  { program = 'etcd', flags = () => [], tls = false, isTemporary = false }: EtcdClusterOptions,
): ClusterProcess {
  const { name, client, peerUrl, placement } = plan;
  const clientUrl = `${tls ? 'https' : 'http'}://${client}`;
  return new ClusterProcess({
    name,
    kind: 'node',
    launcher: [...(placement?.launcher ?? []), 'sh', '-c', GUARD, isTemporary ? directory : ''],
    program,
    nativeArguments: [
      `--name=${name}`,
      `--data-dir=${placement?.dataDirectory ?? join(directory, name)}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${all.map((each) => `${each.name}=${each.peerUrl}`).join(',')}`,
      ...flags(all.indexOf(plan)),
    ],
    environment: placement?.environment ?? {},
    workingDirectory: process.cwd(),
    logFile: join(directory, `${name}.log`),
  });
}
