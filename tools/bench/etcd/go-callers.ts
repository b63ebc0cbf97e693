/** Runs etcd's Go client in a process of its own (testing/etcd/clients/go/callers). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { GO_CALLERS } from './go-programs.js';
import type { LoopResult } from '../loops.js';

export interface GoLoad {
  /** The kind of operation, by its name in kinds.go. */
  readonly kind: string;
  /** The number of keys, watches or leases, depending on the kind. */
  readonly keys: number;
  readonly valueBytes: number;
  readonly callers: number;
}

export interface GoResult extends LoopResult {
  /** The result of the large requests that ran beside the measured ones. */
  readonly beside?: LoopResult;
}

export class GoCallers {
  readonly #child = spawn(GO_CALLERS, { stdio: ['pipe', 'pipe', 'inherit'] });
  readonly #exited = once(this.#child, 'exit');
  readonly #lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
  readonly #task: GoLoad & { readonly endpoints: readonly string[] };

  constructor(endpoints: readonly string[], { kind, keys, valueBytes, callers }: GoLoad) {
    this.#task = { endpoints, kind, keys, valueBytes, callers };
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Writes the keys, and opens the watches and leases. */
  async prepare(): Promise<void> {
    await this.loop(0, 0);
  }

  /** Runs the callers in a closed loop. Rejects if the process ends. */
  async loop(warmUpMs: number, measureMs: number): Promise<GoResult> {
    this.#child.stdin.write(`${JSON.stringify({ ...this.#task, warmUpMs, measureMs })}\n`);
    const line = await this.#lines.next();
    if (line.done === true) throw new Error(`the Go client has failed in "${this.#task.kind}"`);
    return JSON.parse(line.value) as GoResult;
  }

  async close(): Promise<void> {
    this.#child.kill();
    await this.#exited;
  }
}
