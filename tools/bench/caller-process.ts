/** Starts and controls the process that runs the clients of one system (callers.ts). */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Done, Task } from './callers.js';
import type { LoopOptions, LoopResult } from './loops.js';
import type { ClientKind, Kind } from './operations.js';

const PROGRAM = fileURLToPath(new URL('./callers.js', import.meta.url));

export class CallerProcess {
  readonly #child: ChildProcess;
  readonly #target: Omit<Task, 'kind' | 'loop'>;

  constructor(client: ClientKind, endpoints: readonly string[], valueBytes = 100) {
    this.#child = fork(PROGRAM);
    this.#target = { client, endpoints, valueBytes };
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Writes a value to every key. */
  async fill(): Promise<void> {
    await this.#do({ ...this.#target, kind: 'put', loop: null });
  }

  async loop(kind: Kind, options: LoopOptions): Promise<LoopResult> {
    const result = await this.#do({ ...this.#target, kind, loop: options });
    if (result === null) throw new Error('the process of the callers sent no result');
    return result;
  }

  async close(): Promise<void> {
    if (!this.#child.connected) return;
    this.#child.disconnect();
    await once(this.#child, 'exit');
  }

  /** Runs one task at a time. Rejects if the process ends during the task. */
  async #do(task: Task): Promise<LoopResult | null> {
    const child = this.#child;
    const ended = new AbortController();
    const { signal } = ended;
    child.send(task);
    const answer = once(child, 'message', { signal }) as Promise<[Done]>;
    const exit = once(child, 'exit', { signal }).then(([code]) => {
      throw new Error(`the process of the callers ended with ${String(code)}`);
    });
    try {
      const [done] = await Promise.race([answer, exit]);
      if (done.type === 'failed') throw new Error(done.message);
      return done.result;
    } finally {
      answer.catch(() => undefined);
      exit.catch(() => undefined);
      ended.abort();
    }
  }
}
