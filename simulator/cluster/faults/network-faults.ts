/** Network faults: links that are cut, slow or unstable, and streams that break or delay their messages. */
import type { Random } from '../random.js';
import { across, around, bridge, isolated, oneWay, parted, ring } from './cuts.js';
import type { Cut } from './cuts.js';
import type { FaultContext } from './fault-context.js';

export class NetworkFaults {
  readonly strikes = {
    partition: (random: Random) => this.cut(parted(random, this.context.everybody()), random),
    'isolate-leader': (random: Random) => {
      const { nodes } = this.context.targets;
      const leader = this.context.leader(random);
      this.cut(isolated(random, leader, nodes, this.context.everybody()), random);
    },
    'one-way': (random: Random) =>
      this.cut(oneWay(random, this.context.targets.nodes, this.context.everybody()), random),
    bridge: (random: Random) => this.cut(bridge(random, this.context.targets.nodes), random),
    ring: (random: Random) => this.cut(ring(random, this.context.targets.nodes), random),
    swizzle: (random: Random) => this.swizzle(random),
    clog: (random: Random) => this.clog(random),
    'break-streams': (random: Random) => this.disturbStreams('break-streams', random),
    'hold-streams': (random: Random) => this.disturbStreams('hold-streams', random),
    'late-requests': (random: Random) => this.delayRequests(random),
  };

  constructor(private readonly context: FaultContext) {}

  private cut({ what, links }: Cut, random: Random): void {
    this.context.say(what);
    for (const [from, to] of links) this.context.world.network.cut(from, to);
    this.context.add(random.exponential(2_000), { type: 'heal', links });
  }

  /** Cuts off one node after another, and reconnects them in a different order (as FoundationDB's tests do). */
  private swizzle(random: Random): void {
    const some = this.context.targets.nodes.filter(() => random.chance(0.6));
    this.context.say(`swizzled: ${some.map(({ name }) => name).join(' ')}`);
    let at = 0;
    for (const node of some) {
      at += random.exponential(200);
      this.context.add(at, { type: 'cut', links: around(node, this.context.everybody()) });
    }
    for (const node of random.shuffle([...some])) {
      at += random.exponential(200);
      this.context.add(at, { type: 'heal', links: around(node, this.context.everybody()) });
    }
  }

  private clog(random: Random): void {
    const { nodes } = this.context.targets;
    const links = across(nodes, this.context.everybody()).filter(() => random.chance(0.3));
    const factor = random.pick([5, 20, 100]);
    for (const [from, to] of links) this.context.world.network.clog(from, to, factor);
    this.context.add(random.exponential(2_000), { type: 'unclog', links });
  }

  private disturbStreams(kind: 'break-streams' | 'hold-streams', random: Random): void {
    const { network, now } = this.context.world;
    const share = random.pick([0.1, 0.3, 1]);
    for (const stream of [...network.streams.keys()]) {
      if (!random.chance(share)) continue;
      if (kind === 'hold-streams') network.hold(stream, random.exponential(1_000), now);
      else network.break(stream, now);
    }
  }

  /**
   * Delays requests of clients or proxies. The senders give up on the stream, and send again on a new one. The old
   * requests arrive after that.
   */
  private delayRequests(random: Random): void {
    const { network, now } = this.context.world;
    const { clients, proxies } = this.context.targets;
    const senders = random.chance(0.7) ? clients : proxies;
    this.context.say('requests are late');
    for (const { id, kind, ends } of [...network.streams.values()]) {
      if (kind !== 'envelope' || !senders.some(({ number }) => number === ends[0])) continue;
      network.hold(id, random.between(500, 3_000), now, [1]);
      this.context.add(random.between(20, 400), { type: 'break', stream: id });
    }
  }
}
