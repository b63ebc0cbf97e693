/** The client processes of a case, and the calls that they have recorded. */
import { mkdirSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { kill } from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import type { Random } from '#simulator/cluster/random.js';
import { ClusterProcess, until } from '#tools/cluster/index.js';
import type { Case } from '../case.js';
import { REPOSITORY } from '../repository.js';
import type { System } from '../systems/system.js';
import { POLITE_ADDRESS, tlsDirectoryOf } from '../systems/users.js';
import { PLAN, REST_SIGNAL, type ClientPlan } from './plan.js';
import { FLUSH_MS, isAcknowledgedWrite, monotonicMs, type RecordedCall } from './record.js';

/** Longer than the longest call. */
const END_MS_MAX = 40_000;
const READ_BYTES = 1 << 20;
const WRITES_AGAIN = 50;
const WRITES_AGAIN_MS_MAX = 30_000;

interface Client {
  readonly process: ClusterProcess;
  /** The open file of its calls. Each read continues where the last one ended. */
  readonly file: number;
  /** The start of a line that was not complete yet. */
  rest: string;
}

export class Load {
  readonly #clients: readonly Client[];
  readonly #callers: number;
  readonly #buffer = Buffer.alloc(READ_BYTES);
  #calls: RecordedCall[] = [];

  constructor({ clients, mix, rate, isSecure }: Case, system: System, random: Random) {
    const { hardware, endpoints } = system;
    const folder = join(hardware.directory, 'calls');
    mkdirSync(folder);
    const slots = Object.values(mix.slots).reduce((sum, count) => sum + count);
    this.#callers = clients.length * mix.connections * slots;
    const turnMs = (1_000 * this.#callers) / rate;
    this.#clients = hardware.hostsOf('client').map((host, at) => {
      const { name, number } = host;
      const plan: ClientPlan = {
        name,
        number,
        kind: clients[at] ?? 'relevo',
        // Our client prefers its first endpoint. Every second pair of clients begins at the other end.
        endpoints: at % 4 < 2 ? endpoints : endpoints.toReversed(),
        tlsDirectory: isSecure ? tlsDirectoryOf(system.cluster, 'polite') : undefined,
        address: isSecure ? POLITE_ADDRESS : undefined,
        mix,
        turnMs,
        seed: random.bits(),
        file: join(folder, `${name}.jsonl`),
      };
      const process = new ClusterProcess({
        name,
        kind: 'client',
        launcher: hardware.placementOf(host).launcher,
        program: join(REPOSITORY, 'dist/testing/fault-injection/load/main.js'),
        environment: { [PLAN]: JSON.stringify(plan) },
        workingDirectory: folder,
        logFile: join(folder, `${name}.log`),
      });
      return { process, file: openSync(plan.file, 'a+'), rest: '' };
    });
  }

  get processes(): readonly ClusterProcess[] {
    return this.#clients.map(({ process }) => process);
  }

  /** Resolves when writes are acknowledged. */
  async start(): Promise<void> {
    await Promise.all(this.#clients.map(({ process }) => process.start()));
    await this.untilWritesSucceed();
  }

  /** Resolves when every call has ended. Rejects if a client process failed, because its last calls are lost. */
  async stop(): Promise<void> {
    await Promise.all(
      this.#clients.map(async ({ process }) => {
        const exit = process.exit ?? (await process.stop(END_MS_MAX));
        if (exit.code !== 0)
          throw new Error(`${process.name} failed; see ${process.settings.logFile}`);
      }),
    );
  }

  /** No new call begins until the returned function is called. Then every caller begins one at once. */
  rest(): () => void {
    const signal = (): void => {
      for (const { pid } of this.processes) if (pid !== null) kill(pid, REST_SIGNAL);
    };
    signal();
    return signal;
  }

  /** All calls that have ended so far, in no order. */
  calls(): readonly RecordedCall[] {
    for (const client of this.#clients) this.#readCalls(client);
    return this.#calls;
  }

  /** Resolves when every caller has ended a call that began after this one, so that no earlier call still waits. */
  async untilEveryCallerContinues(): Promise<void> {
    const [callers, fromMs] = [new Set<number>(), monotonicMs()];
    let known = this.calls().length;
    const allContinue = (): boolean => {
      const recent = this.calls().slice(known);
      known += recent.length;
      for (const { caller, invokedAt } of recent) if (invokedAt > fromMs) callers.add(caller);
      return callers.size === this.#callers;
    };
    await until('every caller continues', allContinue, 2 * END_MS_MAX);
  }

  /** Resolves when writes that began after this call were acknowledged, or at once if no client runs. */
  async untilWritesSucceed(): Promise<void> {
    if (this.#clients.every(({ process }) => process.exit?.code === 0)) return;
    const [known, fromMs] = [this.calls().length, monotonicMs()];
    const isNew = (call: RecordedCall): boolean =>
      call.invokedAt > fromMs && isAcknowledgedWrite(call);
    const succeed = (): boolean => this.calls().slice(known).filter(isNew).length >= WRITES_AGAIN;
    await until('writes are acknowledged', succeed, WRITES_AGAIN_MS_MAX);
  }

  /** Waits for a second, and returns how many calls succeeded in it. */
  async measureRate(): Promise<number> {
    const [known, fromMs] = [this.calls().length, monotonicMs()];
    await pause(1_000 + FLUSH_MS);
    const isInTime = (atMs: number): boolean => atMs >= fromMs && atMs < fromMs + 1_000;
    const recent = this.calls().slice(known);
    return recent.filter(({ outcome, returnedAt }) => outcome === 'ok' && isInTime(returnedAt))
      .length;
  }

  /** For a fault that may destroy acknowledged writes: their outcome becomes unknown. Returns their number. */
  excuse(mayBeLost: (call: RecordedCall) => boolean): number {
    const excused = new Set(this.calls().filter(isAcknowledgedWrite).filter(mayBeLost));
    this.#calls = this.#calls.map((call) =>
      excused.has(call) ? { ...call, outcome: 'unknown', code: 'excused', answer: null } : call,
    );
    return excused.size;
  }

  /** Reads in parts, because the file of a long run is larger than the largest string. */
  #readCalls(client: Client): void {
    for (let bytes; (bytes = readSync(client.file, this.#buffer)) > 0;) {
      const lines = (client.rest + this.#buffer.toString('latin1', 0, bytes)).split('\n');
      client.rest = lines.pop() ?? '';
      for (const line of lines) this.#calls.push(JSON.parse(line) as RecordedCall);
    }
  }
}
