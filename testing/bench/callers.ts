/**
 * The load generator, in a process of its own: etcd's Go client (testing/etcd/clients/go/callers),
 * or a Node program (node-callers/).
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

export type Load = {
  /** The kind of operation, by its name in kinds.go. */
  readonly kind: string;
  /** The number of keys, watches or leases, depending on the kind. */
  readonly keys: number;
  readonly valueBytes: number;
  /**
   * The number of connections that share the watches of the kind `events`, or the callers of a
   * Node program. Default: 1.
   */
  readonly clients?: number;
} & Pace;

/** Each caller sends a request when it has its last response. With an interval, requests do not wait for responses. */
type Pace =
  | { readonly callers: number }
  | { readonly intervalMs: number; readonly timeoutMs: number };

/** A program with its arguments. */
export type CommandLine = readonly [program: string, ...args: string[]];

export interface LoadResult {
  /** All operations that succeeded, including those of the ramp. */
  readonly operations: number;
  readonly failed: number;
  /** Operations per second. */
  readonly rate: number;
  /** This and `pauseMs` are missing if no operation succeeded. */
  readonly p99Ms?: number;
  /** The longest time between two successful operations. */
  readonly pauseMs?: number;
  /** The result of the lists that ran beside the measured operations. */
  readonly beside?: LoadResult;
}

export class Callers {
  readonly #child;
  readonly #lines;
  readonly #task;

  constructor([program, ...args]: CommandLine, endpoints: readonly string[], load: Load) {
    this.#child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    // `run` reports the end of the process.
    this.#child.stdin.on('error', () => undefined);
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.#task = { ...load, endpoints };
  }

  /** Runs the load, and measures it after `rampMs`. The first call prepares the keys, watches and leases. */
  async run(rampMs: number, measureMs: number): Promise<LoadResult> {
    this.#child.stdin.write(`${JSON.stringify({ ...this.#task, rampMs, measureMs })}\n`);
    const line = await this.#lines.next();
    if (line.done === true) throw new Error('the load generator has ended; its message is above');
    return JSON.parse(line.value) as LoadResult;
  }

  stop(): void {
    this.#child.kill();
  }
}
