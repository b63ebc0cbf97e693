/**
 * etcd's Go client, as a child process (testing/etcd/clients/go/harness). It gets each call as a line of JSON. So the
 * callers, their records and their clock are those of all other clients, and a call's time includes two pipes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { status } from '@grpc/grpc-js';
import type { Action, Answer } from '#simulator/cluster/oracle/history.js';
import { GO_HARNESS } from '../../bench/etcd/go-programs.js';
import { CallFailed, NO_ANSWER, type Store } from './store.js';

interface Response {
  readonly id: number;
  readonly answer?: Partial<Answer>;
  readonly failure?: { readonly code: status; readonly message: string; readonly endpoint: string };
}

export class GoStore implements Store {
  readonly hasStaleReads = false;
  readonly #child;
  readonly #pending = new Map<number, (response: Response) => void>();
  #lastId = 0;

  constructor(endpoints: readonly string[]) {
    this.#child = spawn(GO_HARNESS, ['calls', endpoints.join(',')], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#child.on('exit', (code, signal) => {
      if (code !== 0) throw new Error(`the Go client ended with ${String(code ?? signal)}`);
    });
    createInterface(this.#child.stdout).on('line', (line) => {
      const response = JSON.parse(line) as Response;
      this.#pending.get(response.id)?.(response);
      this.#pending.delete(response.id);
    });
  }

  async perform(action: Action, timeoutMs: number): Promise<Answer> {
    const id = ++this.#lastId;
    const { answer, failure } = await new Promise<Response>((resolve) => {
      this.#pending.set(id, resolve);
      this.#child.stdin.write(`${JSON.stringify({ id, timeoutMs, action })}\n`);
    });
    if (failure === undefined) return { ...NO_ANSWER, ...answer };
    throw new CallFailed(status[failure.code], 'unknown', '', failure.message, failure.endpoint);
  }

  async close(): Promise<void> {
    this.#child.stdin.end();
    await once(this.#child, 'exit');
  }
}
