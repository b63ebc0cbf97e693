/** Injects the planned faults, and ends each of them later. */
import type { SimulatedNode } from '../node/node.js';
import type { Process, Environment } from '../process.js';
import { Random } from '../random.js';
import { diskStrikes } from './disk-faults.js';
import { copyDisk, giveOlderDisk, lookWhetherRegained } from './older-disk.js';
import type { FaultKind, PlannedFault } from './kinds.js';
import { LeaderFaults } from './leader-faults.js';
import { NetworkFaults } from './network-faults.js';
import { processStrikes } from './process-faults.js';
import { endLeaderInReplay } from './replay-faults.js';
import { snapshotStrikes } from './snapshot-faults.js';
import { FaultContext, type FaultEvent, type Targets } from './fault-context.js';

export class Faults {
  /** How many cut links were restored. */
  healed = 0;
  /** No more faults are injected. */
  isOver = false;
  /** These processes stay down. */
  private held: ReadonlySet<Process> = new Set();
  private readonly context: FaultContext;
  private readonly leaders: LeaderFaults;
  private readonly strikes: Readonly<Record<FaultKind, (random: Random) => void>>;

  constructor(
    private readonly world: Environment,
    private readonly targets: Targets,
    private readonly add: (delayMs: number, event: FaultEvent) => void,
  ) {
    this.context = new FaultContext(world, targets, add);
    this.leaders = new LeaderFaults(this.context);
    this.strikes = {
      ...processStrikes(this.context),
      ...this.leaders.strikes,
      ...new NetworkFaults(this.context).strikes,
      ...diskStrikes(this.context),
      ...snapshotStrikes(this.context),
      'older-disk': (random) => copyDisk(this.context, random),
      'end-leader-in-replay': (random) => endLeaderInReplay(this.context, random),
      'add-member': () => targets.operator.add(),
      'add-in-isolation': () => this.leaders.addInIsolation(),
      'remove-member': (random) => this.removeMember(random),
    };
  }

  begin(): void {
    for (const strike of this.world.plan.strikes) this.add(strike.at, { type: 'strike', strike });
  }

  /** Ends all faults at once, and injects no more. Only the nodes outside `core` stay down. */
  healAround(core: ReadonlySet<Process>): void {
    this.isOver = true;
    const { network, now } = this.world;
    const all = this.context.everybody();
    for (const from of all) {
      for (const to of all) {
        network.heal(from.number, to.number, now);
        network.clog(from.number, to.number, 1);
      }
    }
    const down = this.targets.nodes.filter((node) => !core.has(node));
    this.held = new Set(down);
    for (const node of this.targets.nodes) node.disk.heal();
    for (const node of down) node.crash('is kept down');
    for (const proxy of this.targets.proxies) if (proxy.isStopping) proxy.crash('exits');
    revive(all.filter((process) => !this.held.has(process)));
  }

  healRest(): void {
    this.held = new Set();
    revive(this.targets.nodes);
  }

  handle(event: FaultEvent): void {
    const { network, now } = this.world;
    switch (event.type) {
      case 'strike':
        if (!this.isOver) this.strike(event.strike);
        return;
      case 'poll':
        if (!this.isOver) event.run();
        return;
      case 'restart': {
        const process = this.context.process(event.process);
        if (process !== null && !this.held.has(process)) process.start();
        return;
      }
      case 'resume':
        this.context.process(event.process)?.resume();
        return;
      case 'hunted':
        if (!this.isOver) this.leaders.hunted(event);
        return;
      case 'cut':
        if (this.isOver) return;
        for (const [from, to] of event.links) network.cut(from, to);
        return;
      case 'heal':
        this.context.say('links are healed');
        this.healed += 1;
        for (const [from, to] of event.links) network.heal(from, to, now);
        return;
      case 'break':
        network.break(event.stream, now, true);
        return;
      case 'unclog':
        for (const [from, to] of event.links) network.clog(from, to, 1);
        return;
      case 'older-disk':
        if (!this.isOver) giveOlderDisk(this.context, event.process, event.files);
        return;
      case 'regained':
        lookWhetherRegained(this.context, event.process);
        return;
      case 'disk-well':
        this.targets.nodes.find(({ number }) => number === event.process)?.disk.heal();
    }
  }

  /** Restarts a process that has stopped by itself, on request or because its disk failed. */
  restartLater(process: Process, random: Random): void {
    this.add(random.between(10, 1_000), { type: 'restart', process: process.number });
  }

  /** A node has become leader. */
  leaderRose(node: SimulatedNode): void {
    if (!this.isOver) this.leaders.rose(node);
  }

  private strike({ kind, seed }: PlannedFault): void {
    this.world.count(`fault: ${kind}`);
    this.strikes[kind](new Random(seed));
  }

  private removeMember(random: Random): void {
    const { nodes, losses, operator } = this.targets;
    const node = random.chance(0.3) ? this.context.leader(random) : random.pick(nodes);
    // Treat the node as lost: the remaining nodes must be able to continue without it.
    if (nodes.length > 3 && losses.mayLose(node)) operator.remove(node);
  }
}

function revive(processes: readonly Process[]): void {
  for (const process of processes) {
    process.resume();
    process.start();
  }
}
