/** One client of the real library, from its creation to its close. It checks what must hold for every call. */
import { RelevoError } from '#library/error.js';
import { Relevo } from '#library/relevo.js';
import type { CallOptions } from '#library/types.js';
import { passwordOf } from '#simulator/cluster/etcd-api/users.js';
import { addressOf } from '#simulator/cluster/node/config.js';
import type { Process } from '#simulator/cluster/process.js';
import type { Random } from '#simulator/cluster/random.js';
import { UNKNOWN_HOST, type Host } from './host.js';
import { BALANCER, type LibraryWorld } from './world.js';

export type Setup = 'right' | 'wrong endpoint' | 'wrong password';

/** A program that is `finishing` begins nothing new. `deadline` is the latest one of its calls of `close`. */
type Phase =
  | { readonly name: 'working' | 'finishing' }
  | { readonly name: 'closing' | 'closed'; readonly deadline: number };

const SAYS_NOT_DONE = /nothing (happened|was written)|was not (updated|won)/;
const SAYS_UNKNOWN = /may have (happened|been (updated|applied))|not known/;

const CLOSE_TIMEOUTS_MS = [0, 30, 1_000, 5_000, Infinity, Infinity];
/** The session looks for expired calls every 5 ms, and timers round up. */
export const LATE_MS_MAX = 8;
/** A candidate that gives up may take a second to withdraw. */
const WITHDRAW_MS_MAX = 1_100;
/** `close` ends these calls at once. It must wait for all others. */
const WAITS = ['lock', 'tryLock', 'campaign', 'watch', 'observe'];
/** Timers count whole milliseconds. */
const ROUNDING_MS = 2;

export class Program {
  readonly world: LibraryWorld;
  readonly random: Random;
  readonly client: Relevo;
  readonly endpoints: readonly string[];
  /** The client's default timeout. */
  readonly timeoutMs: number;
  /** Whether it prefers the proxies, and goes on without them. */
  readonly usesLastResort: boolean;
  /** The calls that have not settled. */
  readonly pending = new Set<{ readonly name: string }>();
  /** The keys of the locks whose functions run. */
  readonly jobs = new Set<string>();
  /** For each living watch or mirror: whether it has all changes. */
  readonly followers = new Set<() => boolean>();
  #phase: Phase = { name: 'working' };
  #token: string | undefined;
  /** When the client last had a connection, by the clock of the world. */
  #connectedAt = -Infinity;

  /** It must be created in a turn of its host. */
  constructor(
    readonly host: Host,
    readonly setup: Setup,
  ) {
    const { world } = host;
    this.world = world;
    this.random = world.random.fork();
    this.timeoutMs = this.random.pick([1_500, 4_000, 30_000]);

    const { random } = this;
    const namesOf = (servers: readonly Process[]) =>
      random.shuffle(servers.map(({ name }) => name));
    const allProxies = random.chance(0.4) ? [BALANCER] : namesOf(world.proxies);
    const proxies = random.chance(0.8) ? allProxies : [];
    const names = [
      ...proxies,
      ...(proxies.length === 0 || random.chance(0.2) ? namesOf(world.nodes) : []),
    ];
    const proxyOnly = proxies.length > 0 && random.chance(0.2);
    this.usesLastResort = setup === 'right' && proxies.length > 0 && !proxyOnly;
    if (random.chance(0.3)) host.foreignAddress = addressOf(random.pick(world.nodes).id);
    const endpoints = setup === 'wrong endpoint' ? ['nowhere'] : names;
    this.endpoints = endpoints;
    const password = setup === 'wrong password' ? 'wrong' : passwordOf('ada');
    const user = world.plan.hasUsers === true ? { name: 'ada', password } : undefined;
    this.client = new Relevo(endpoints, { timeoutMs: this.timeoutMs, user, proxyOnly }, host);
    host.afterTurn = () => this.#inspect();
  }

  get phase(): Phase['name'] {
    return this.#phase.name;
  }

  get isOpen(): boolean {
    return this.phase === 'working' || this.phase === 'finishing';
  }

  check(property: string, holds: boolean, detail: string): void {
    this.world.check(property, holds, `${this.host.name}: ${detail}`);
  }

  /** Draws a timeout, a signal that is aborted soon, or neither. */
  drawOptions(): CallOptions {
    const { random } = this;
    if (random.chance(0.6)) return {};
    const ms = random.integer(3, random.pick([30, 3_000]));
    return random.chance(0.7) ? { timeoutMs: ms } : { signal: AbortSignal.timeout(ms) };
  }

  /** Makes a call that must settle within `limitMs`, and at its `signal`. Resolves with its result or its error. */
  async call<Result>(
    name: string,
    limitMs: number,
    start: () => Promise<Result>,
    signal?: AbortSignal,
  ): Promise<Result | RelevoError> {
    const { host, world } = this;
    const isAwaited = this.isOpen && !WAITS.includes(name);
    let abortedAt = Infinity;
    signal?.addEventListener('abort', () => (abortedAt = world.now));
    const call = { name };
    const beganAt = world.now;
    this.pending.add(call);
    host.say(`calls ${name}`);

    try {
      const result = await start();
      host.say(`${name}: ok`);
      return result;
    } catch (error) {
      if (!(error instanceof RelevoError)) throw error;
      host.say(`${name}: ${error.code}, ${error.outcome}`);
      // A message may name the real host, so it is not part of the hash.
      world.trace.detail(world.now, host.name, () => error.message);
      this.#checkError(name, error, beganAt);
      if (isAwaited && error.code === 'closed') this.#checkDropped(name);
      return error;
    } finally {
      this.pending.delete(call);
      const tookMs = world.now - beganAt;
      const lateMsMax = WAITS.includes(name) ? WITHDRAW_MS_MAX : LATE_MS_MAX;
      const keeps = (endsAt: number): boolean =>
        world.now <= endsAt + lateMsMax || !host.isPunctual;
      this.check(
        'a call keeps its timeout',
        keeps(beganAt + limitMs),
        `${name} took ${tookMs} of ${limitMs} ms`,
      );
      this.check('a call keeps its signal', keeps(abortedAt), `${name} took ${tookMs} ms`);
    }
  }

  /** Like `call`, for a lock, a campaign or a watch. These have no default timeout once the client has connected. */
  async wait<Result>(
    name: string,
    { timeoutMs, signal }: CallOptions,
    start: () => Promise<Result>,
  ): Promise<Result | RelevoError> {
    const { host } = this;
    // A greeting is not enough: the client leaves a listed node at once, because it prefers its proxies.
    const hadConnected = this.#connectedAt > -Infinity;
    const watchdog = host.startTimer((timeoutMs ?? this.timeoutMs) + WITHDRAW_MS_MAX, () => {
      this.check('no wait hides a wrong setup', host.connections > 0 || !host.isPunctual, name);
    });
    watchdog.unref();

    // The timeout and the signal of `lock` do not cover its job.
    const result = await (name === 'lock'
      ? this.call(name, Infinity, start)
      : this.call(name, timeoutMs ?? Infinity, start, signal));
    watchdog.clear();
    if (!(result instanceof RelevoError) || timeoutMs !== undefined) return result;

    if (['timeout', 'no-leader', 'connection-lost', 'stopping'].includes(result.code)) {
      this.check('a wait outlives an outage', !hadConnected, `${name}: ${result.message}`);
      this.world.note('wait fails without a first connection');
    }
    return result;
  }

  finish(): void {
    if (this.phase === 'working') this.#phase = { name: 'finishing' };
  }

  /** Some programs close twice, as from a signal handler and from `finally`. */
  closeAfter(ms: number, timeoutsMs = CLOSE_TIMEOUTS_MS): void {
    const { host, random } = this;
    const close = (): Promise<void> => this.#close(random.pick(timeoutsMs));
    host.spawn(ms, close);
    if (random.chance(0.5)) host.spawn(ms + random.exponential(50), close);
  }

  async #close(timeoutMs: number): Promise<void> {
    const { host, world } = this;
    if (this.phase !== 'closed') {
      const earlier = this.#phase.name === 'closing' ? this.#phase.deadline : 0;
      this.#phase = { name: 'closing', deadline: Math.max(earlier, host.clock + timeoutMs) };
    }
    if (host.connections === 0) world.note('close before the first connection');
    const hadJob = this.jobs.size > 0;

    await this.call(`close(${timeoutMs})`, Infinity, () => this.client.close(timeoutMs));
    if (this.#phase.name !== 'closing') return;
    const leftMs = this.#phase.deadline - host.clock;
    this.#phase = { ...this.#phase, name: 'closed' };
    if (!host.isPunctual) return;

    const hasJob = this.jobs.size > 0;
    this.check('close waits for the jobs', !hasJob || leftMs < ROUNDING_MS, `${leftMs} ms early`);
    this.check('close keeps its timeout', leftMs > -ROUNDING_MS, `${-leftMs} ms late`);
    if (hadJob) world.note(hasJob ? 'close gives up a job' : 'close waits for a job');
  }

  /** A call that began before `close` has failed with `closed`. */
  #checkDropped(name: string): void {
    if (!('deadline' in this.#phase) || !this.host.isPunctual) return;
    const leftMs = this.#phase.deadline - this.host.clock;
    this.check('close waits for the calls', leftMs < ROUNDING_MS, `${name}, ${leftMs} ms early`);
  }

  #checkError(name: string, { code, outcome, message }: RelevoError, beganAt: number): void {
    const detail = `${name}: ${code}, ${outcome}: ${message}`;
    const contradiction = outcome === 'unknown' ? SAYS_NOT_DONE : SAYS_UNKNOWN;
    this.check('a message agrees with its outcome', !contradiction.test(message), detail);
    this.check('no false alarm', !message.includes('lost writes'), detail);
    this.check('only a closed client says so', code !== 'closed' || !this.isOpen, detail);

    const hadConnection = this.#connectedAt >= beganAt || this.client.peer !== null;
    if (code !== 'timeout' || hadConnection || !this.isOpen || !this.host.isPunctual) return;
    this.world.note('timeout without a connection');
    const cause = this.setup === 'wrong endpoint' ? UNKNOWN_HOST : 'no connection';
    this.check('a timeout names a missing connection', message.includes(cause), detail);
  }

  #inspect(): void {
    const { token, peer } = this.client;
    if (this.#token !== undefined && token !== this.#token) this.world.note('login renewed');
    if (this.phase === 'closing' && token !== this.#token)
      this.world.note('login renewed during close');
    this.#token = token;
    if (this.client.cluster.proxyProblem !== null && this.jobs.size > 0)
      this.world.note('job runs without a proxy');
    this.#connectedAt = peer === null ? Math.min(this.#connectedAt, this.world.now) : Infinity;

    if (this.phase !== 'closed') return;
    const { timers, links } = this.host;
    const left = `${timers.size} timers and ${links.size} connections`;
    this.check('close leaves nothing', timers.size + links.size === 0, left);
  }
}
