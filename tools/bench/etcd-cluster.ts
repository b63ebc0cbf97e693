/** Three etcd members with default settings, for comparisons. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdConnection } from './etcd-connection.js';
import { EtcdProcess } from './etcd-process.js';

const READY_MS_MAX = 20_000;

/** Where a member runs. */
export interface EtcdHost {
  /** `host:port` for clients, and for the other members. */
  readonly client: string;
  readonly peer: string;
  /** A command prefix that replaces itself with the program, such as `nsenter`. */
  readonly launcher: readonly string[];
}

export interface EtcdClusterOptions {
  readonly program?: string;
  /** Default: three free places on this host. */
  readonly hosts?: readonly EtcdHost[];
  /** More arguments for each member, by its index. */
  readonly flags?: (at: number) => readonly string[];
}

export class EtcdCluster {
  readonly version: string;
  readonly addresses: readonly string[];
  /** Contains the data and the log of each member. */
  readonly directory: string;
  readonly #commands: readonly (readonly string[])[];
  readonly #members: EtcdProcess[] = [];

  private constructor(
    version: string,
    addresses: readonly string[],
    commands: readonly (readonly string[])[],
    directory: string,
  ) {
    this.version = version;
    this.addresses = addresses;
    this.directory = directory;
    this.#commands = commands;
  }

  /** Returns the version of the program, or null if there is none. */
  static installed(program = 'etcd'): string | null {
    const result = spawnSync(program, ['--version'], { encoding: 'utf8' });
    return /etcd Version: (\S+)/.exec(result.stdout)?.[1] ?? null;
  }

  /** `root`: a folder on a real disk. The data of the members goes there, and `stop` removes it. */
  static async start(
    root: string,
    version: string,
    { program = 'etcd', hosts, flags = () => [] }: EtcdClusterOptions = {},
  ): Promise<EtcdCluster> {
    mkdirSync(root, { recursive: true });
    const directory = mkdtempSync(join(root, 'etcd-'));
    const places = hosts ?? (await freeHosts(3));
    const list = places.map(({ peer }, i) => `m${i}=http://${peer}`).join(',');
    const commands = places.map(({ client, peer, launcher }, i) => [
      ...launcher,
      program,
      '--name',
      `m${i}`,
      '--data-dir',
      join(directory, `m${i}`),
      '--listen-client-urls',
      `http://${client}`,
      '--advertise-client-urls',
      `http://${client}`,
      '--listen-peer-urls',
      `http://${peer}`,
      '--initial-advertise-peer-urls',
      `http://${peer}`,
      '--initial-cluster',
      list,
      '--initial-cluster-state',
      'new',
      ...flags(i),
    ]);
    const clients = places.map(({ client }) => client);
    const cluster = new EtcdCluster(version, clients, commands, directory);
    await Promise.all(commands.map((_, member) => cluster.startMember(member)));
    await cluster.#ready();
    return cluster;
  }

  get processIds(): readonly number[] {
    return this.#members.map(({ pid }) => pid);
  }

  /** `at`: from 0. */
  member(at: number): EtcdProcess {
    const member = this.#members[at];
    if (member === undefined) throw new RangeError(`there is no member ${at}`);
    return member;
  }

  /** Starts a member, or restarts it with its data. */
  async startMember(at: number): Promise<void> {
    const logFile = join(this.directory, `m${at}.log`);
    this.#members[at] = await EtcdProcess.start(this.#commands[at] ?? [], { logFile });
  }

  /** `keeps`: do not remove the data and the logs. */
  async stop(keeps = false): Promise<void> {
    await Promise.all(this.#members.map((member) => member.kill()));
    if (!keeps) rmSync(this.directory, { recursive: true, force: true });
  }

  async #ready(): Promise<void> {
    const deadline = Date.now() + READY_MS_MAX;
    for (const address of this.addresses) {
      while (!(await answers(address))) {
        if (Date.now() > deadline) {
          await this.stop(true);
          throw new Error(
            `etcd at ${address} did not answer within ${READY_MS_MAX} ms; see ${this.directory}`,
          );
        }
        await sleep(200);
      }
    }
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

async function freeHosts(count: number): Promise<EtcdHost[]> {
  const ports = await freePorts(2 * count);
  return Array.from({ length: count }, (_, i) => ({
    client: `127.0.0.1:${ports[i]}`,
    peer: `127.0.0.1:${ports[count + i]}`,
    launcher: [],
  }));
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(
    servers.map((server) => {
      server.close();
      return once(server, 'close');
    }),
  );
  return ports;
}
