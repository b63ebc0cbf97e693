/**
 * A user who is logged in, has another address than the attackers, and works through each proxy during an attack:
 * with etcd's API, and with our library.
 */
import { once } from 'node:events';
import { get } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { Relevo } from '#library/index.js';
import type { Deployment, Port } from '../deployment.js';
import { COUNTER } from './contents.js';
import { retryIfOverloaded, type HonestClient } from './honest-client.js';
import { Violation } from './violation.js';

/** Linux chooses this address for a client on loopback that names none, such as our library. */
export const POLITE_ADDRESS = '127.0.0.1';

const CALL_EVERY_MS = 300;
/** A new client needs a handshake and a login, which are expensive. */
const NEWCOMER_EVERY_MS = 5_000;

export interface Service {
  calls: number;
  slowestMs: number;
  /** Who made the slowest call. */
  slowest: string;
}

const noService = (): Service => ({ calls: 0, slowestMs: 0, slowest: 'none' });

export class PoliteUser {
  readonly #deployment: Deployment;
  readonly #password: string;
  readonly #patienceMs: number;
  /** By the port of their proxy. */
  readonly #libraries = new Map<number, Relevo>();
  readonly #pending = new Set<{ readonly since: number }>();
  #newcomerAt = performance.now();
  #service = noService();

  constructor(deployment: Deployment, password: string, patienceMs: number) {
    this.#deployment = deployment;
    this.#password = password;
    this.#patienceMs = patienceMs;
  }

  /** Returns the counters since the last time. */
  takeService(): Service {
    const service = this.#service;
    this.#service = noService();
    return service;
  }

  /** The age of the oldest call without an answer. */
  get waitingMs(): number {
    return Math.max(0, ...[...this.#pending].map(({ since }) => performance.now() - since));
  }

  /**
   * Works until the signal comes, and returns the number of its writes. Then it rejects with a `Violation` if
   * any call has failed.
   */
  async work(
    clients: readonly HonestClient[],
    token: string,
    signal: AbortSignal,
  ): Promise<number> {
    const { ports, httpPorts } = this.#deployment;
    const proxies = ports.filter(({ kind }) => kind === 'proxy');
    const failures: string[] = [];
    const deadline = { 'grpc-timeout': `${this.#patienceMs}m` };
    let writes = 0;
    const repeat = async (who: string, ...calls: (() => Promise<unknown>)[]): Promise<void> => {
      do {
        for (const call of calls)
          await this.#time(who, call).catch((error: unknown) =>
            failures.push(`${who}: ${String(error)}`),
          );
        await pause(CALL_EVERY_MS, null, { signal }).catch(() => null);
      } while (!signal.aborted);
    };
    await Promise.all([
      ...clients.map((client) =>
        repeat(
          "etcd's API",
          () => client.call('KV/Put', { key: COUNTER }, token, deadline).then(() => (writes += 1)),
          () => client.call('KV/Range', { key: COUNTER }, token, deadline),
        ),
      ),
      ...proxies.map(({ number }) =>
        repeat(
          'the library',
          async () => (await this.#library(number)).put(COUNTER, '').then(() => (writes += 1)),
          async () => (await this.#library(number)).get(COUNTER),
        ),
      ),
      ...httpPorts.map((port) => repeat(port.name, () => probe(port, this.#patienceMs))),
    ]);
    if (failures.length > 0)
      throw new Violation(
        'not-served',
        `${failures.length} polite call(s) failed; ${[...new Set(failures)].slice(0, 3).join('; ')}`,
      );
    return writes;
  }

  /** The next call connects again. */
  async disconnect(): Promise<void> {
    const libraries = [...this.#libraries.values()];
    this.#libraries.clear();
    await Promise.all(libraries.map((library) => library.close(0)));
  }

  async #time(who: string, call: () => Promise<unknown>): Promise<void> {
    const entry = { since: performance.now() };
    this.#pending.add(entry);
    try {
      await call();
      this.#service.calls += 1;
    } finally {
      this.#pending.delete(entry);
      const slowestMs = performance.now() - entry.since;
      if (slowestMs > this.#service.slowestMs)
        this.#service = { ...this.#service, slowestMs, slowest: who };
    }
  }

  /** From time to time it is a new client, which must get a connection, a login and a session during the attack. */
  async #library(port: number): Promise<Relevo> {
    const old = this.#libraries.get(port);
    if (old !== undefined && performance.now() < this.#newcomerAt + NEWCOMER_EVERY_MS) return old;
    this.#newcomerAt = performance.now();
    const options = {
      tls: { directory: this.#deployment.certificateDirectory('stranger') },
      user: { name: 'app', password: this.#password },
      timeoutMs: this.#patienceMs,
      // A node must not hide that this port does not serve.
      proxyOnly: true,
    };
    // The library retries all calls but a login by itself.
    const connect = () => Relevo.connect(`127.0.0.1:${port}`, options);
    const library = await retryIfOverloaded(connect, this.#patienceMs);
    this.#libraries.set(port, library);
    await old?.close();
    return library;
  }
}

/** A supervisor would end a process that does not answer this. Like a supervisor, it connects each time. */
export function probe({ number }: Port, msMax: number): Promise<unknown> {
  const options = { agent: false, signal: AbortSignal.timeout(msMax) };
  return once(
    get(`http://127.0.0.1:${number}/livez`, options, (response) => response.resume()),
    'close',
  );
}
