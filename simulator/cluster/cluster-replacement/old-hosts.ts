/**
 * Two of three hosts are lost, and the survivor is recovered as a cluster of one. Then the two return, and elect a
 * leader with their old data. No restart of a process may hand the clients to that old cluster.
 */
import { quietPlan } from '../experiments/availability.js';
import { namedNode } from '../node/config.js';
import type { SimulatedNode } from '../node/node.js';
import type { Process } from '../process.js';
import { SimulatedProxy } from '../proxy.js';
import { Random } from '../random.js';
import { Simulation } from '../simulation.js';
import type { WorldRules } from '../state-machines.js';
import { Trace } from '../trace.js';
import { LibraryClient } from './clients.js';
import { restoreNode } from './restore.js';
import { UNOBSERVED } from './world.js';

/** Time for an election, and for a few writes. */
const PHASE_MS = 6_000;
/** Hosts that boot together start within this time. A proxy can miss a cluster that is silent for longer. */
const BOOT_SPREAD_MS = 1_200;

/** Returns what went wrong, or null. */
export function returnOldHosts(seed: number, rules: WorldRules = {}): string | null {
  return new OldHostsWorld(seed, rules).live();
}

class OldHostsWorld extends Simulation<never> {
  readonly isCalm = true;
  private readonly survivor: SimulatedNode;
  private readonly oldHosts: readonly SimulatedNode[];
  private readonly proxy: SimulatedProxy;
  private readonly client: LibraryClient;

  constructor(seed: number, rules: WorldRules) {
    super(quietPlan(seed), new Trace(null), null, new Random(seed), { rules });
    const named = [0, 1, 2].map((at) => namedNode(at));
    const voters = named.map(({ id }) => id);
    const nodes = named.map((each, at) => this.makeNode(at, each, voters, UNOBSERVED));
    this.survivor = this.random.pick(nodes);
    this.oldHosts = nodes.filter((node) => node !== this.survivor);
    this.proxy = new SimulatedProxy(this, 3, 'proxy', 1, nodes);
    this.client = new LibraryClient(this, 4, 'client', 1, [this.proxy]);
    for (const node of nodes) node.peers.meet(nodes);
    for (const process of [...nodes, this.proxy, this.client]) this.put(process);
    for (const process of [...nodes, this.proxy, this.client]) process.start();
  }

  live(): string | null {
    const { survivor, oldHosts, proxy } = this;
    this.run(this.now + PHASE_MS);
    const backup = [...(survivor.replica?.store.lines() ?? [])];
    for (const node of [survivor, ...oldHosts]) node.losePower();
    restoreNode(survivor, [survivor], backup, `${this.clusterId}-0000000b`);
    return (
      this.reboot('the recovery', [survivor], 'served') ??
      this.reboot('the return of the old hosts', oldHosts, 'served') ??
      this.reboot('a restart of the survivor', [survivor], 'served') ??
      this.reboot('a restart of all nodes', [survivor, ...oldHosts], 'served') ??
      this.reboot('a restart of the proxy', [proxy], 'refused') ??
      this.reboot('a restart of the proxy and the survivor', [proxy, survivor], 'refused') ??
      this.reboot('a restart of all hosts', [proxy, survivor, ...oldHosts], 'refused') ??
      this.endOldCluster()
    );
  }

  protected readonly handleOwn = (): void => undefined;

  private endOldCluster(): string | null {
    for (const node of this.oldHosts) node.losePower();
    return this.reboot('the end of the old cluster', [], 'served');
  }

  /** Restarts these processes at random times. Then the client's writes must be served, or refused. */
  private reboot(what: string, processes: readonly Process[], expected: string): string | null {
    for (const process of processes) process.crash('reboots');
    const begunAt = this.now;
    const starts = processes
      .map((process) => ({ process, at: begunAt + this.random.integer(0, BOOT_SPREAD_MS) }))
      .sort((a, b) => a.at - b.at);
    const complaint = `the proxy serves the old cluster after ${what}`;
    for (const { process, at } of starts) {
      if (this.run(at, this.servesOldCluster)) return complaint;
      process.start();
    }
    if (this.run(this.now + PHASE_MS, this.servesOldCluster)) return complaint;
    this.proxy.checkNoLossAlarm();
    const before = this.client.acknowledgedWrites;
    const isServed = this.run(this.now + PHASE_MS, () => this.client.acknowledgedWrites > before);
    return isServed === (expected === 'served') ? null : `writes are not ${expected} after ${what}`;
  }

  /** The router may still have the state of an old host's earlier process. */
  private readonly servesOldCluster = (): boolean => {
    const used = this.proxy.router?.nodes.map(({ state }) => state?.incarnation) ?? [];
    return this.oldHosts.some((node) => node.isUp && used.includes(node.incarnationName));
  };
}
