/** Real members of etcd, with or without Relevo's proxies in front of them. */
import { join } from 'node:path';
import { EtcdCluster, untilItAnswers } from '../../bench/etcd/etcd-cluster.js';
import { proxyFor, type ProxyPlace } from '../../bench/etcd/etcd-proxy.js';
import { until } from '#tools/cluster/index.js';
import type { Case } from '../case.js';
import { EtcdRpc, type Responses } from '../clients/etcd-rpc.js';
import { readBelow } from '../clients/etcd-store.js';
import type { Hardware } from '../hosts/hardware.js';
import type { Machine } from '../hosts/machine.js';
import { BALLAST, READ_MS_MAX, READY_MS_MAX, System, type Replica } from './system.js';

const STATUS_MS_MAX = 700;

export class EtcdSystem extends System {
  readonly #members: readonly EtcdRpc[];

  private constructor(
    hardware: Hardware,
    private readonly etcd: EtcdCluster,
    private readonly places: readonly ProxyPlace[],
  ) {
    super(hardware);
    this.#members = etcd.addresses.map((address) => new EtcdRpc(address));
  }

  /** The proxies do not run yet. */
  static async start({ etcd: program, proxies }: Case, hardware: Hardware): Promise<System> {
    const root = join(hardware.directory, 'data');
    const etcd = await EtcdCluster.start(root, String(EtcdCluster.installed(program)), {
      program,
      placements: hardware.hostsOf('node').map((host) => hardware.placementOf(host)),
    });
    const places: ProxyPlace[] = [];
    for (const host of hardware.hostsOf('proxy')) {
      const settings = proxies[places.length];
      places.push(await proxyFor(etcd, host.name, settings, hardware.placementOf(host)));
    }
    return new EtcdSystem(hardware, etcd, places);
  }

  get nodes(): readonly Machine[] {
    const hosts = this.hardware.hostsOf('node');
    return hosts.map(({ name }, at) => this.machineOf(this.etcd.member(at), name, 'node'));
  }

  get proxies(): readonly Machine[] {
    return this.places.map(({ process }) => this.machineOf(process, process.name, 'proxy'));
  }

  get endpoints(): readonly string[] {
    return this.places.length > 0 ? this.places.map(({ address }) => address) : this.nodeAddresses;
  }

  get nodeAddresses(): readonly string[] {
    return this.etcd.addresses;
  }

  get cluster(): never {
    throw new Error("this fault needs Relevo's own nodes");
  }

  /** If several members claim to lead, the one with the highest term. */
  async leader(): Promise<Machine | null> {
    const terms = (await this.#statuses()).map((status) =>
      status !== null && status.leader === status.header.member_id ? Number(status.raftTerm) : 0,
    );
    const highest = Math.max(...terms);
    return highest === 0 ? null : (this.nodes[terms.indexOf(highest)] ?? null);
  }

  protected async terms(): Promise<readonly number[]> {
    return (await this.#statuses()).map((status) => Number(status?.raftTerm ?? 0));
  }

  async waitUntilReady(): Promise<void> {
    const followOneLeader = async (): Promise<boolean> => {
      const leaders = new Set((await this.#statuses()).map((status) => status?.leader ?? '0'));
      return leaders.size === 1 && !leaders.has('0');
    };
    await until('all members of etcd follow one leader', followOneLeader, READY_MS_MAX);
    await Promise.all(this.endpoints.map(untilItAnswers));
  }

  async readReplicas(): Promise<readonly Replica[]> {
    const replicas: Replica[] = [];
    for (const name of this.nodeAddresses)
      replicas.push({ name, keys: await readBelow(name, BALLAST, READ_MS_MAX) });
    return replicas;
  }

  async stop(): Promise<void> {
    for (const member of this.#members) member.close();
    await Promise.all(this.proxies.map((proxy) => proxy.stop()));
    await this.etcd.stop(true);
  }

  #statuses(): Promise<(Responses['Status'] | null)[]> {
    return Promise.all(
      this.#members.map((member) => member.call('Status', {}, STATUS_MS_MAX).catch(() => null)),
    );
  }
}
