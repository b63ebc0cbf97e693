/**
 * Runs one seed. Programs start, work and close at random times, under faults. Then the faults end. The remaining
 * programs must finish their calls without the help of `close`, and their watches and mirrors must catch up. At
 * last they must outlive their proxies, and bad connections. Then a holder is cut off while a clock is slewed.
 */
import process from 'node:process';
import { RelevoError } from '#library/error.js';
import { Administrator } from '#simulator/cluster/etcd-api/administrator.js';
import { Trace } from '#simulator/cluster/index.js';
import { PropertyBroken } from '#simulator/cluster/invariants/index.js';
import { outliveConnections } from './bad-connections.js';
import { connectRepeatedly } from './connects.js';
import { ProgramFaults } from './faults.js';
import { mirror, watch } from './followers.js';
import { Host } from './host.js';
import { Owners } from './owners.js';
import { Program, type Setup } from './program.js';
import { cutOffHolder } from './slewed-clock.js';
import { outliveProxies } from './without-proxy.js';
import { LibraryWorld } from './world.js';
import { Writes } from './writes.js';

export interface LibraryResult {
  /** A hash of all steps. The same seed gives the same hash. */
  readonly hash: string;
  readonly counts: ReadonlyMap<string, number>;
  /** The broken rule and the command that repeats the run, or null. */
  readonly violation: string | null;
}

const PROGRAMS = 5;
/** Each of these is the last call of one further, small program. Only the faults of the cluster reach such a script. */
const SCRIPTS = ['put', 'put', 'increment', 'timeToLive', 'history'] as const;
/** Above the numbers of the simulator's own processes. */
const FIRST_HOST = 200;
/** A few of the longest timeouts in a row. */
const SETTLE_MS = 120_000;
/** These calls last as long as their client. */
const ENDLESS_CALLS = ['watch', 'observe'];

/** `sink` gets each line of the trace. */
export async function runLibrary(
  seed: number,
  sink?: (line: string) => void,
): Promise<LibraryResult> {
  const world = new LibraryWorld(seed, new Trace(sink));
  let violation: string | null = null;

  // An unhandled rejection also arrives here. It would end a real program.
  process.on('uncaughtException', world.fail);
  try {
    await new Run(world).live();
  } catch (error) {
    const reason = error instanceof PropertyBroken ? error.message : (error as Error).stack;
    const replay = `npm run test:long -- simulated-library --seed ${seed} --trace`;
    violation = `seed ${seed}: ${reason ?? String(error)}\n  replay: ${replay}`;
  } finally {
    process.off('uncaughtException', world.fail);
  }
  return { hash: world.trace.hash, counts: world.counts, violation };
}

class Run {
  readonly #programs: Program[] = [];
  readonly #writes: Writes;
  readonly #owners: Owners;

  constructor(private readonly world: LibraryWorld) {
    this.#writes = new Writes(world);
    this.#owners = new Owners(world, this.#writes);
  }

  async live(): Promise<void> {
    const { world } = this;
    world.begin();
    // The administrator enables authentication, and ends logins. The other clients of etcd's API only cost time.
    for (const client of world.etcdClients)
      if (!(client instanceof Administrator)) client.calling = false;

    const hosts = Array.from({ length: PROGRAMS }, (_, at) => this.#createHost(at + 1));
    const faults = new ProgramFaults(new Host(world, FIRST_HOST, 'faults'), hosts);
    if (!world.isFaultless) faults.begin();
    let lastHost = FIRST_HOST + PROGRAMS;
    for (const [at, lastCall] of SCRIPTS.entries()) {
      const host = new Host(world, ++lastHost, `script${at + 1}`);
      host.spawn(0, () => this.#runScript(new Program(host, 'right'), lastCall));
    }
    const visitor = new Host(world, ++lastHost, 'visitor');
    visitor.spawn(0, () => connectRepeatedly(visitor));
    await world.advance(world.plan.faultsMs);

    for (const program of this.#programs) program.finish();
    for (const client of world.etcdClients) client.calling = false;
    await world.advance(SETTLE_MS, () => faults.active === 0);
    world.faults.healAround(new Set(world.nodes));
    await this.#mustEnd('each call settles', (program) =>
      callsOf(program).filter((name) => !ENDLESS_CALLS.includes(name)),
    );
    await this.#mustEnd('watches and mirrors catch up', ({ isOpen, followers }) =>
      isOpen && [...followers].some((hasAll) => !hasAll()) ? ['behind'] : [],
    );
    await outliveProxies(world, this.#programs, () => this.#startIdle(++lastHost));
    await outliveConnections(world, this.#programs);

    for (const program of this.#programs) program.closeAfter(0);
    await this.#mustEnd('close ends each call', (program) =>
      program.isOpen ? ['open'] : callsOf(program),
    );
    this.#writes.check();
    await cutOffHolder(world, ++lastHost);
    world.throwIfFailed();
  }

  #createHost(number: number): Host {
    const { world } = this;
    const { random } = world;
    const clockRate = !world.isFaultless && random.chance(0.1) ? random.pick([0.5, 2]) : 1;
    const host = new Host(world, FIRST_HOST + number, `app${number}`, clockRate);
    const mistake = random.pick<Setup>(['wrong endpoint', 'wrong password']);
    const setup = number === PROGRAMS ? mistake : 'right';
    host.spawn(random.below(number * 1_000), () => this.#start(new Program(host, setup)));
    return host;
  }

  async #startIdle(number: number): Promise<Program> {
    const host = new Host(this.world, number, 'idle');
    const started = new Promise<Program>((resolve) => {
      host.spawn(0, () => resolve(new Program(host, 'right')));
    });
    await this.world.advance(1);
    this.#programs.push(await started);
    return started;
  }

  #start(program: Program): void {
    const { host, random } = program;
    const { now, plan } = this.world;
    this.#programs.push(program);
    // A pause may have delayed the start.
    if (now >= plan.faultsMs) program.finish();

    const activities = [
      () => this.#writes.make(program),
      () => this.#writes.make(program),
      () => this.#owners.lock(program),
      () => this.#owners.lock(program),
      () => this.#owners.campaign(program),
      () => this.#owners.observe(program),
      () => host.wait(random.below(2_000)).then(() => this.#owners.evict(program)),
      () => watch(program),
      () => mirror(program),
    ];
    for (const activity of random.shuffle(activities).slice(0, random.integer(1, 5))) {
      host.spawn(0, async () => {
        while (program.phase === 'working') {
          await activity();
          await host.wait(random.exponential(600));
        }
        // A careless program also calls during and after `close`.
        if (!program.isOpen) await activity();
      });
    }

    if (program.setup !== 'right' || random.chance(0.4))
      program.closeAfter(random.below(random.chance(0.15) ? 50 : 8_000));
  }

  /** A script is idle while its login may end. Then it begins its last call, and closes without waiting for it. */
  async #runScript(program: Program, lastCall: (typeof SCRIPTS)[number]): Promise<void> {
    const { client, host, random, timeoutMs } = program;
    const key = `last-run/${host.name}`;
    this.#programs.push(program);

    // The first two calls share a login, and one of them may give up.
    const signal = AbortSignal.timeout(random.integer(3, 1_000));
    const [, put] = await Promise.all([
      program.call('get', timeoutMs, () => client.get(key, { signal }), signal),
      program.call('put', timeoutMs, () => client.put(key, '', { ttl: 3_600 })),
    ]);
    // This counts as a call, so that the run does not end before the script.
    await program.call('sleep', Infinity, () => host.wait(random.between(2_000, 6_000)));

    program.closeAfter(random.below(3), [1_000, Infinity]);
    if (lastCall === 'put' || lastCall === 'increment')
      await this.#writes.make(program, undefined, lastCall);
    // Both reads need several requests. For a missing key, `history` needs `setInterval`, which is not simulated.
    else if (!(put instanceof RelevoError))
      await program.call<unknown>(lastCall, timeoutMs, () => client[lastCall](key, { timeoutMs }));
  }

  /** Runs the world until `leftOf` lists nothing for any program. */
  async #mustEnd(property: string, leftOf: (program: Program) => string[]): Promise<void> {
    const isDone = (): boolean => this.#programs.every((program) => leftOf(program).length === 0);
    await this.world.advance(SETTLE_MS, isDone);

    for (const program of this.#programs) {
      const left = leftOf(program);
      program.check(property, left.length === 0, left.join(', '));
    }
    this.world.throwIfFailed();
  }
}

const callsOf = ({ pending }: Program): string[] => [...pending].map(({ name }) => name);
