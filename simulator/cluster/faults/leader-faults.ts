/** Faults that hit leaders. They create the situations in which a mutant shows. */
import type { SimulatedNode } from '../node/node.js';
import { Random } from '../random.js';
import { across, around, between } from './cuts.js';
import type { FaultEvent, FaultContext } from './fault-context.js';

/** The mean downtime of a leader that was killed by the hunt, ms. */
const HUNTED_MS = 300;

export class LeaderFaults {
  readonly strikes = {
    'hunt-leaders': (random: Random) => this.hunt(random),
    'limp-leader': (random: Random) => this.limp(this.context.leader(random), random),
    'mislead-leader': (random: Random) => this.mislead(this.context.leader(random), random),
    'hang-leader-disk': (random: Random) => this.hangDisk(this.context.leader(random), random),
    'cut-leader-from-proxy': (random: Random) =>
      this.cutFromProxy(this.context.leader(random), random),
  };
  /** Until this time, new leaders are killed soon. */
  private huntUntil = 0;
  private hunter = new Random(0);
  /** Until this time, a misled leader exists. */
  private misledUntil = 0;
  /** Until this time, a limping leader exists. */
  private limpUntil = 0;

  constructor(private readonly context: FaultContext) {}

  /** A node has become leader. */
  rose({ number, incarnation }: SimulatedNode): void {
    if (this.context.world.now > this.huntUntil || !this.hunter.chance(0.7)) return;
    this.context.add(this.hunter.exponential(20), { type: 'hunted', process: number, incarnation });
  }

  /** Kills the leader, unless it has restarted since. */
  hunted({ process: number, incarnation }: FaultEvent & { readonly type: 'hunted' }): void {
    const process = this.context.process(number);
    if (process?.incarnation === incarnation) this.context.crash(process, this.hunter, HUNTED_MS);
  }

  /** The operator asks an isolated leader to add a member. The next leader then overwrites that entry. */
  addInIsolation(): void {
    const { world, targets, add, say } = this.context;
    const leader = targets.nodes.find(({ replica }) => replica?.raft.role === 'leader');
    if (leader === undefined) return;

    const links = around(leader, targets.nodes);
    say(`${leader.name} is isolated before a change of the members`);
    for (const [from, to] of links) world.network.cut(from, to);
    add(1.5 * world.plan.electionTimeoutMsMax, { type: 'heal', links });
    targets.operator.add();
  }

  /** The disk neither answers nor fails. The other nodes continue, and may elect a new leader. */
  private hangDisk({ name, number, disk }: SimulatedNode, random: Random): void {
    this.context.say(`${name}: its disk hangs`);
    disk.hang();
    this.context.add(random.exponential(3_000), { type: 'disk-well', process: number });
  }

  /** Cuts the link to one proxy, in one or both directions. All other links still work. */
  private cutFromProxy(leader: SimulatedNode, random: Random): void {
    const proxy = random.pick(this.context.targets.proxies);
    const both = between([leader], [proxy]);
    const links = random.pick([both, both.slice(0, 1), both.slice(1)]);
    this.context.say(`${leader.name} and ${proxy.name} are cut off from each other`);
    for (const [from, to] of links) this.context.world.network.cut(from, to);
    this.context.add(random.exponential(3_000), { type: 'heal', links });
  }

  private hunt(random: Random): void {
    this.huntUntil = this.context.world.now + random.between(1_000, 6_000);
    this.hunter = random;
    this.context.crash(this.context.leader(random), random, HUNTED_MS);
  }

  /**
   * Isolates a leader from its peers while its disk hangs. Both faults end at about the same time, and then the leader
   * dies. So its old pending writes mix with the new ones that the new leader requests.
   */
  private limp(leader: SimulatedNode, random: Random): void {
    const { network, now, plan } = this.context.world;
    const links = around(leader, this.context.targets.nodes);
    // With a second one at the same time, no majority would be left.
    if (now < this.limpUntil) return;
    const ms = plan.electionTimeoutMsMax * random.between(1, 2);
    this.limpUntil = now + ms + 1_000;
    this.context.say(`${leader.name} is isolated, and its disk hangs`);
    for (const [from, to] of links) network.cut(from, to);
    leader.disk.stall(ms + random.between(100, 1_500));
    this.context.add(ms, { type: 'heal', links });
    const { number, incarnation } = leader;
    const after = ms + random.exponential(1_500);
    this.context.add(after, { type: 'hunted', process: number, incarnation });
  }

  /**
   * The peers no longer receive the leader's messages, but the leader still receives their old answers, late. Clients
   * still reach it. Meanwhile another leader is elected, so the old answers do not confirm the leadership any more.
   * Some peers are silenced completely, so that the old leader does not learn of the new one from them.
   */
  private mislead(leader: SimulatedNode, random: Random): void {
    const { network, now, plan } = this.context.world;
    const leads = leader.replica?.raft.role === 'leader';
    // Only one at a time, otherwise no new leader could be elected.
    if (!leads || now < this.misledUntil) return;
    const ms = plan.electionTimeoutMsMax * random.between(0.85, 1);
    this.misledUntil = now + 2 * ms;
    this.context.say(`${leader.name} hears its peers late, and is not heard by them`);
    // Some nodes stay connected to the old leader, but too few for a majority.
    const others = random.shuffle(this.context.targets.nodes.filter((node) => node !== leader));
    const few = Math.max(0, Math.floor((others.length - 1) / 2));
    const loyal = others.splice(0, random.integer(0, few));
    for (const { id, kind, ends } of [...network.streams.values()]) {
      const isLate = ends[1] === leader.number && others.some(({ number }) => number === ends[0]);
      if (kind === 'peer' && isLate) network.hold(id, ms, now, [1]);
    }
    const links = [...across([leader], others), ...between(loyal, others)];
    // Cut the links one heartbeat later, so that there are answers to delay.
    this.context.add(1.1 * plan.heartbeatMs, { type: 'cut', links });
    const healedAfter = ms + random.between(200, 1_500);
    const silent = across(
      others.filter(() => random.chance(0.5)),
      [leader],
    );
    for (const [from, to] of silent) network.cut(from, to);
    this.context.add(healedAfter, { type: 'heal', links: [...links, ...silent] });
  }
}
