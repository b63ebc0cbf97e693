/**
 * The lab's network: a bridge in the namespace of this process, and for each instance a namespace with one network card
 * and one address. It has no access to the internet.
 */
import { must } from './commands.js';
import { rulesOf } from './firewall.js';
import type { Member, Rule } from './firewall.js';

const BRIDGE = 'lab';
/**
 * The bridge needs a fixed MAC address. Otherwise it takes the lowest address of its ports, and ARP caches become wrong
 * when that port is removed.
 */
const BRIDGE_CARD = '02:00:00:00:00:01';

export interface Card extends Member {
  readonly space: string;
}

export class Network {
  readonly #prefix: string;
  readonly #gateway: string;
  readonly #ingress: readonly Rule[];
  readonly #cards = new Map<string, Card>();
  #made = 0;
  #filtered: Promise<void> = Promise.resolve();

  /** `gateway` is the address of the bridge. Its network has the size /16. */
  constructor(prefix: string, gateway: string, ingress: readonly Rule[]) {
    this.#gateway = gateway;
    this.#prefix = prefix;
    this.#ingress = ingress;
  }

  async open(): Promise<void> {
    await ip(`link set lo up`);
    await ip(`link add ${BRIDGE} address ${BRIDGE_CARD} type bridge`);
    await ip(`address add ${this.#gateway}/16 dev ${BRIDGE}`);
    await ip(`link set ${BRIDGE} up`);
  }

  /** Creates a network card, as a member of the security group. */
  async connectAt(address: string, group: string): Promise<Card> {
    this.#made += 1;
    const space = `${this.#prefix}-${this.#made}`;
    const outside = `lab${this.#made}`;
    await ip(`netns add ${space}`);
    await ip(`link add ${outside} type veth peer name eth0 netns ${space}`);
    await ip(`link set ${outside} master ${BRIDGE} up`);
    // An IP address always has the same MAC address, so that no ARP cache becomes wrong.
    const hardware = address.split('.').map((part) => Number(part).toString(16).padStart(2, '0'));
    await ip(`-n ${space} link set eth0 address 02:00:${hardware.join(':')}`);
    await ip(`-n ${space} address add ${address}/16 dev eth0`);
    await ip(`-n ${space} link set lo up`);
    await ip(`-n ${space} link set eth0 up`);
    // Packets to other networks get lost, as they do behind a security group.
    await ip(`-n ${space} route add default via ${this.#gateway}`);
    const card = { space, address, group };
    this.#cards.set(space, card);
    await this.#filter();
    return card;
  }

  /** From now on, the card sends and receives nothing. */
  async unplug({ space }: Card): Promise<void> {
    await ip(`-n ${space} link set eth0 down`);
  }

  async plugIn({ space }: Card): Promise<void> {
    await ip(`-n ${space} link set eth0 up`);
    await ip(`-n ${space} route add default via ${this.#gateway}`);
  }

  async disconnect({ space }: Card): Promise<void> {
    if (!this.#cards.delete(space)) return;
    // An earlier update of the filters may still use the namespace.
    await this.#filter();
    await ip(`netns delete ${space}`);
  }

  /** The rules list the addresses of a group's members, so all rules change when an instance is added or removed. */
  #filter(): Promise<void> {
    // Updates run in order, so that older rules never replace newer ones.
    this.#filtered = this.#filtered.then(() => this.#filterAll());
    return this.#filtered;
  }

  async #filterAll(): Promise<void> {
    const members = [...this.#cards.values()];
    for (const { space, group } of members) {
      const input = rulesOf(group, this.#ingress, members);
      await must('ip', ['netns', 'exec', space, 'nft', '-f', '-'], { input });
    }
  }
}

const ip = (words: string): Promise<string> => must('ip', words.split(' '));
