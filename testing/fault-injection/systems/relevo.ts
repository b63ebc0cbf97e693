/** Relevo's nodes and proxies, started as `npm start` starts them. */
import { join, resolve } from 'node:path';
import type { Status } from '#simulator/cluster/oracle/index.js';
import { Cluster } from '#tools/cluster/index.js';
import type { Case } from '../case.js';
import { statusOfPair } from '../clients/relevo-store.js';
import type { Hardware } from '../hosts/hardware.js';
import type { Machine } from '../hosts/machine.js';
import { BALLAST, READ_MS_MAX, READY_MS_MAX, System, type Replica } from './system.js';
import { addUsers } from './users.js';

/** The last write of a run. Files that contain it also contain all earlier writes. */
export const LAST_KEY = 'the-last-write';
const PAGE = 2_000;
const CONNECTION = { name: 'checks', timeoutMs: READ_MS_MAX, plaintext: true };

export class RelevoSystem extends System {
  private constructor(
    hardware: Hardware,
    readonly cluster: Cluster,
  ) {
    super(hardware);
  }

  static async start(
    { nodes, proxies, settings, heap, isSecure, node }: Case,
    hardware: Hardware,
  ): Promise<System> {
    // This launcher drops its first argument, which is the Node of the harness.
    const otherNode = node === '' ? [] : ['/bin/sh', '-c', 'shift; exec "$0" "$@"', resolve(node)];
    const placements = hardware.hosts.map((host) => {
      const placement = hardware.placementOf(host);
      return [
        host.name,
        { ...placement, launcher: [...placement.launcher, ...otherNode] },
      ] as const;
    });
    const cluster = await Cluster.create({
      dataDirectory: join(hardware.directory, 'data'),
      nodes,
      proxies: proxies.length,
      ports: 'random',
      breakable: hardware.needs.has('breakable'),
      placements: new Map(placements),
      tls: isSecure,
      environment: {
        ...settings,
        PLAINTEXT: hardware.network === null ? undefined : 'all',
        NODE_OPTIONS: heap === 0 ? undefined : `--max-old-space-size=${heap}`,
      },
    });
    await cluster.startAll();
    if (isSecure) {
      await cluster.waitUntilReady(READY_MS_MAX);
      await addUsers(cluster);
    }
    return new RelevoSystem(hardware, cluster);
  }

  get nodes(): readonly Machine[] {
    return this.cluster.nodes.map(({ process, name }) => this.machineOf(process, name, 'node'));
  }

  get proxies(): readonly Machine[] {
    return this.cluster.proxies.map(({ process, name }) => this.machineOf(process, name, 'proxy'));
  }

  get endpoints(): readonly string[] {
    return this.cluster.endpoints;
  }

  get nodeAddresses(): readonly string[] {
    return this.cluster.nodes.map(({ address }) => address);
  }

  async leader(): Promise<Machine | null> {
    const leader = await this.cluster.leader().catch(() => null);
    return this.nodes.find(({ name }) => name === leader) ?? null;
  }

  protected async terms(): Promise<readonly number[]> {
    const status = await this.cluster.status().catch(() => null);
    return status?.nodes.map(({ state }) => state?.term ?? 0) ?? [];
  }

  waitUntilReady(): Promise<void> {
    return this.cluster.waitUntilReady(READY_MS_MAX);
  }

  async readReplicas(): Promise<readonly Replica[]> {
    const replicas: Replica[] = [];
    for (const { name } of this.nodes) replicas.push(await this.#read(name, replicas.length === 0));
    return replicas;
  }

  stop(): Promise<void> {
    return this.cluster.stopAll();
  }

  async #read(name: string, isFirst: boolean): Promise<Replica> {
    const client = await this.cluster.connectTo(name, CONNECTION);
    try {
      if (isFirst) await client.put(LAST_KEY, LAST_KEY);
      const keys = new Map<string, Status>();
      // Nobody writes any more, so the pages need no common revision.
      for (let key = '\0'; ;) {
        const page = await client.range({ key, end: BALLAST }, { limit: PAGE });
        for (const pair of page.pairs) keys.set(pair.keyText, statusOfPair(pair));
        if (!page.more) return { name, keys };
        key = `${page.pairs.at(-1)?.keyText ?? ''}\0`;
      }
    } finally {
      await client.close();
    }
  }
}
