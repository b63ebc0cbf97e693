/** The system under test, as the faults and the checks see it. */
import type { Status } from '#simulator/cluster/oracle/index.js';
import { poll, type Cluster, type ClusterProcess } from '#tools/cluster/index.js';
import type { Hardware } from '../hosts/hardware.js';
import type { Host } from '../hosts/hosts.js';
import { Machine } from '../hosts/machine.js';
import type { Network } from '../hosts/network.js';

export const READY_MS_MAX = 45_000;
export const READ_MS_MAX = 30_000;

/** The keys from this one on only fill the store. No check reads them. */
export const BALLAST = '~';

/** All keys of one node, except for the ballast. */
export interface Replica {
  readonly name: string;
  readonly keys: ReadonlyMap<string, Status>;
}

export abstract class System {
  readonly #machines = new Map<ClusterProcess, Machine>();

  constructor(readonly hardware: Hardware) {}

  abstract get nodes(): readonly Machine[];
  abstract get proxies(): readonly Machine[];
  /** `host:port` of the proxies, or of the nodes if there are no proxies. */
  abstract get endpoints(): readonly string[];
  /** `host:port` of each node, for clients. */
  abstract get nodeAddresses(): readonly string[];
  /** Throws if the nodes are not Relevo's. */
  abstract get cluster(): Cluster;
  /** Null if no process knows a leader. */
  abstract leader(): Promise<Machine | null>;
  /** The terms of the nodes that answer now. */
  protected abstract terms(): Promise<readonly number[]>;
  /** Resolves when all processes serve and follow one leader. Rejects after `READY_MS_MAX`. */
  abstract waitUntilReady(): Promise<void>;
  /** Reads each node directly, with a linearizable read. */
  abstract readReplicas(): Promise<readonly Replica[]>;
  abstract stop(): Promise<void>;

  get machines(): readonly Machine[] {
    return [...this.nodes, ...this.proxies];
  }

  get hosts(): readonly Host[] {
    return this.hardware.hosts;
  }

  get network(): Network {
    const { network } = this.hardware;
    if (network === null) throw new Error("this fault must declare that it needs 'network'");
    return network;
  }

  /** The highest term of any node. Rejects if none answers within `READY_MS_MAX`. */
  async term(): Promise<number> {
    const term = await poll(READY_MS_MAX, async () => Math.max(0, ...(await this.terms())) || null);
    if (term === null) throw new Error('no node says its term');
    return term;
  }

  /** Starts every process that does not run, and waits until the system is ready. */
  async recover(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.start()));
    await this.waitUntilReady();
  }

  /** Processes that ended without a reason, also those of nodes that have left the cluster. */
  deaths(): readonly string[] {
    const relay = this.hardware.network?.problem ?? [];
    return [...this.#machines.values()].flatMap(({ deaths }) => deaths).concat(relay);
  }

  /** Always the same machine for one process. */
  protected machineOf(process: ClusterProcess, name: string, role: Host['role']): Machine {
    const { clocks, disks } = this.hardware;
    const machine =
      this.#machines.get(process) ??
      new Machine(name, role, process, clocks.get(name) ?? null, disks.get(name) ?? null);
    this.#machines.set(process, machine);
    return machine;
  }
}
