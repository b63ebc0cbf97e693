/** The faults that aim at the programs. The simulator adds its own faults of the cluster (`world.ts`). */
import type { Process } from '#simulator/cluster/process.js';
import type { Random } from '#simulator/cluster/random.js';
import type { Host } from './host.js';
import type { LibraryWorld } from './world.js';

const STRIKE_EVERY_MS = 2_000;
/** The longest outage makes a mirror stale. */
const OUTAGES_MS = [1_500, 3_000, 3_000, 11_000];

export class ProgramFaults {
  /** The number of faults that have begun and not ended. */
  active = 0;
  readonly #world: LibraryWorld;
  readonly #random: Random;

  /** `timekeeper` runs the timers of the faults, and is never paused. */
  constructor(
    private readonly timekeeper: Host,
    private readonly hosts: readonly Host[],
  ) {
    this.#world = timekeeper.world;
    this.#random = this.#world.random.fork();
  }

  begin(): void {
    const random = this.#random;
    const { nodes, proxies, plan } = this.#world;
    if (random.chance(0.25)) {
      this.#world.note('cluster starts late');
      this.#keepDown([...nodes, ...proxies], random.between(500, 5_000));
    }

    for (const host of this.hosts) host.onLoginEnded = () => this.#disturbLogin(host);

    const strikes = [
      () => this.#pause(random.pick(this.hosts)),
      () => this.#deafen(random.pick(this.hosts), random.exponential(2_000)),
      () => random.pick(this.hosts).line.forgetConnections(),
      () => this.#slowDown(random.pick(this.hosts)),
      () => this.#loseNextAnswer(),
      () => this.#loseNextAnswer(),
    ];
    for (let count = 0; count < plan.faultsMs / STRIKE_EVERY_MS; count++)
      this.timekeeper.spawn(random.below(plan.faultsMs), random.pick(strikes));
  }

  #pause(host: Host): void {
    this.#world.note('program paused');
    if (this.#random.chance(0.7)) host.freeze();
    else host.sleep();
    this.#endAfter(this.#random.between(100, 6_000), () => host.resume());
  }

  #slowDown({ line }: Host): void {
    line.bytesPerMs = this.#random.pick([1, 10]);
    this.#endAfter(this.#random.between(500, 5_000), () => (line.bytesPerMs = Infinity));
  }

  #disturbLogin(host: Host): void {
    const world = this.#world;
    if (world.now > world.plan.faultsMs || !this.#random.chance(0.3)) return;
    world.note('new login gets no answer');
    this.#deafen(host, this.#random.between(500, 5_000));
  }

  /** The host's requests still arrive, but it gets no answer. */
  #deafen(host: Host, ms: number): void {
    const world = this.#world;
    const servers = [...world.nodes, ...world.proxies];
    host.say(`receives nothing for ${ms.toFixed(0)} ms`);
    for (const { number } of servers) world.network.cut(number, host.number);
    this.#endAfter(ms, () => {
      for (const { number } of servers) world.network.heal(number, host.number, world.now);
    });
  }

  /** All links of the programs break just after the next commit. The retry may then meet an outage. */
  #loseNextAnswer(): void {
    const world = this.#world;
    const stopListening = world.reference.listen(() => {
      stopListening();
      if (world.now > world.plan.faultsMs) return;

      world.note('answer lost');
      for (const { links } of this.hosts)
        for (const stream of links.keys()) world.network.break(stream, world.now);
      if (this.#random.chance(0.4)) this.timekeeper.spawn(0, () => this.#beginOutage());
    });
  }

  #beginOutage(): void {
    const { nodes, proxies } = this.#world;
    this.#world.note('outage');
    const servers = this.#random.pick<readonly Process[]>([nodes, nodes.slice(1), proxies]);
    this.#keepDown(servers, this.#random.pick(OUTAGES_MS));
  }

  #keepDown(servers: readonly Process[], ms: number): void {
    for (const server of servers) server.crash('is switched off');
    this.#endAfter(ms, () => {
      for (const server of servers) server.start();
    });
  }

  #endAfter(ms: number, end: () => void): void {
    this.active += 1;
    this.timekeeper.spawn(ms, () => {
      this.active -= 1;
      end();
    });
  }
}
