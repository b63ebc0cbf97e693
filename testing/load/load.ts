/**
 * A load of callers that write and read continuously, and record the results. Each put uses a new key,
 * so the key's version shows whether the put was applied more than once. Counters are incremented by transactions,
 * so their value shows how many increments were applied.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { RelevoError, type RelevoClient } from '#library/index.js';
import { LoadRecord } from './load-record.js';

export interface LoadOptions {
  /** The callers are distributed over these clients. */
  readonly clients: readonly RelevoClient[];
  readonly callers: number;
  /** The limit for all callers together, or 0 for no limit. */
  readonly writesPerSecond: number;
  /** The prefix of all keys. No other keys may have this prefix. */
  readonly prefix: string;
  /** The time limit of one call, in milliseconds. Default 30,000. */
  readonly timeoutMs?: number;
}

const CALLERS_PER_COUNTER = 4;
/** Of eight turns, five write a new key, two increment a counter, and one reads a key back. */
const TURNS = ['put', 'put', 'increment', 'put', 'read', 'put', 'increment', 'put'] as const;
const WRITES_PER_TURN = 7 / 8;
/** A pause after a failure, so that an unavailable cluster is not flooded. */
const BACKOFF_MS = 50;

export class Load {
  readonly record: LoadRecord;
  readonly #options: LoadOptions;
  readonly #turnMs: number;
  #stopped = false;
  #callers: readonly Promise<void>[] = [];

  constructor(options: LoadOptions) {
    this.#options = options;
    this.record = new LoadRecord(options.prefix);
    const turns = options.writesPerSecond / WRITES_PER_TURN;
    this.#turnMs = turns === 0 ? 0 : (options.callers / turns) * 1_000;
  }

  start(): void {
    this.#callers = Array.from({ length: this.#options.callers }, (_, caller) =>
      this.#call(caller),
    );
  }

  /** Waits until each caller has finished its call. */
  async stop(): Promise<LoadRecord> {
    this.#stopped = true;
    await Promise.all(this.#callers);
    return this.record;
  }

  async #call(caller: number): Promise<void> {
    const client = this.#options.clients[caller % this.#options.clients.length];
    if (client === undefined) throw new Error('a load needs a client');
    // Spread the first calls over one turn, so that the callers do not send in bursts.
    let due = performance.now() + (this.#turnMs * caller) / this.#options.callers;
    let lastKey: string | null = null;
    for (let turn = 0; await this.#isDue(due); turn += 1) {
      due = Math.max(due + this.#turnMs, performance.now());
      const what = TURNS[(turn + caller) % TURNS.length];
      if (what === 'increment') await this.#increment(client, caller);
      else if (what === 'read' && lastKey !== null) await this.#readBack(client, lastKey);
      else lastKey = (await this.#put(client, caller, turn)) ?? lastKey;
    }
  }

  async #put(client: RelevoClient, caller: number, turn: number): Promise<string | null> {
    const key = `${this.#options.prefix}once/${String(caller)}/${String(turn)}`;
    try {
      await client.put(key, key, this.#callOptions());
      this.record.putEnded(key, 'acknowledged');
      return key;
    } catch (error) {
      this.record.putEnded(key, this.#failed(error).outcome);
      await pause(BACKOFF_MS);
      return null;
    }
  }

  async #increment(client: RelevoClient, caller: number): Promise<void> {
    const { prefix, callers } = this.#options;
    const key = `${prefix}counter/${caller % Math.ceil(callers / CALLERS_PER_COUNTER)}`;
    const counter = this.record.counters.get(key) ?? { acknowledged: 0, unknown: 0 };
    this.record.counters.set(key, counter);
    try {
      await client.increment(key, 1, this.#callOptions());
      counter.acknowledged += 1;
      this.record.acknowledged();
    } catch (error) {
      if (this.#failed(error).outcome === 'unknown') counter.unknown += 1;
      await pause(BACKOFF_MS);
    }
  }

  /** A linearizable read that begins after the acknowledgement must return the write. */
  async #readBack(client: RelevoClient, key: string): Promise<void> {
    try {
      const pair = await client.get(key, this.#callOptions());
      const showedTheWrite = pair?.text === key && pair.version === 1;
      this.record.readEnded(key, showedTheWrite);
    } catch (error) {
      this.#failed(error);
      await pause(BACKOFF_MS);
    }
  }

  #failed(error: unknown): RelevoError {
    if (!(error instanceof RelevoError)) throw error;
    const { code, outcome, message } = error;
    this.record.failures.push({ code, outcome, message });
    return error;
  }

  #callOptions(): { timeoutMs: number } {
    return { timeoutMs: this.#options.timeoutMs ?? 30_000 };
  }

  /** Waits until this time. Returns false if the load was stopped. */
  async #isDue(due: number): Promise<boolean> {
    const wait = due - performance.now();
    if (wait > 0) await pause(wait);
    return !this.#stopped;
  }
}
