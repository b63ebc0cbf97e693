/** The network of the hosts (switch.ts), and its faults. */
import { Firewall } from './firewall.js';
import type { Host } from './hosts.js';
import { DelayRelay } from './delay-relay.js';
import { buildSwitch, cableOf, enter, inside, SWITCH } from './switch.js';

export class Network {
  readonly firewall: Firewall;
  readonly #relay: DelayRelay | null;
  readonly #delayed = new Set<Host>();
  readonly #narrow = new Set<Host>();

  private constructor(hosts: readonly Host[], relay: DelayRelay | null) {
    this.firewall = new Firewall(hosts, enter);
    this.#relay = relay;
  }

  static async build(hosts: readonly Host[], hasDelays: boolean): Promise<Network> {
    await buildSwitch(hosts);
    const relay = hasDelays ? await DelayRelay.start(enter(SWITCH), hosts.map(cableOf)) : null;
    return new Network(hosts, relay);
  }

  /** Packets to the host come `ms` later, and up to `jitterMs` more, so that they also come in another order. */
  async delay(host: Host, ms: number, jitterMs: number): Promise<() => Promise<void>> {
    if (this.#relay === null) throw new Error("this fault must declare that it needs 'delay'");
    this.#delayed.add(host);
    const heal = await this.#relay.delay(cableOf(host), ms, jitterMs);
    return async () => {
      await heal();
      this.#delayed.delete(host);
    };
  }

  /** A host has one delay at a time, and one bandwidth. */
  isDelayed(host: Host): boolean {
    return this.#delayed.has(host);
  }

  isNarrow(host: Host): boolean {
    return this.#narrow.has(host);
  }

  /** Limits the outgoing bandwidth of the host, in kilobits per second. */
  async narrow(host: Host, kilobits: number): Promise<() => Promise<void>> {
    this.#narrow.add(host);
    const tc = (...args: string[]): Promise<string> => inside(host.name, 'tc', args);
    const limit = ['rate', `${kilobits}kbit`, 'burst', '16kb', 'latency', '300ms'];
    await tc('qdisc', 'add', 'dev', 'eth0', 'root', 'tbf', ...limit);
    return async () => {
      await tc('qdisc', 'del', 'dev', 'eth0', 'root');
      this.#narrow.delete(host);
    };
  }

  /** Null unless the relay has ended by itself. */
  get problem(): string | null {
    return this.#relay?.problem ?? null;
  }
}
