/**
 * The load generator, in a process of its own: etcd's Go client (testing/etcd/clients/go/callers),
 * or a Node program (node-callers/).
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { makeValues, type Content } from './values.js';

export type Load = {
  /** The kind of operation, by its name in kinds.go, or over HTTP in http.go. */
  readonly kind: string;
  /** The number of keys, watches or leases, depending on the kind. */
  readonly keys: number;
  readonly valueBytes: number;
  /** Default: binary. */
  readonly content?: Content;
  /** The program of the kind `command`, and its standard input. command.go explains their placeholders. */
  readonly command?: CommandLine;
  readonly input?: string;
  /**
   * The number of connections that share the watches of the kind `events`, or the callers of a
   * Node program, or the number of addresses of the kind `polls`. Default: 1.
   */
  readonly clients?: number;
  /** Over TLS, the callers of HTTP choose its version 2. */
  readonly http2?: true;
} & Pace;

/** Each caller sends a request when it has its last response. With an interval, requests do not wait for responses. */
type Pace =
  | { readonly callers: number }
  | { readonly intervalMs: number; readonly timeoutMs: number };

/** Relevo's plain HTTP, etcd's JSON gateway, or the API of Consul. */
export type HttpApi = 'plain' | 'gateway' | 'consul';

/** How the callers reach a system. */
export interface Access {
  readonly endpoints: readonly string[];
  /** Default: gRPC. */
  readonly api?: HttpApi;
  /** The certificates of a client, if the system has TLS. */
  readonly tlsDirectory?: string | undefined;
  readonly user?: string;
  readonly password?: string;
}

/** The password of all users of a system with logins. */
export const PASSWORD = 'benchmark';

/** A program with its arguments. */
export type CommandLine = readonly [program: string, ...args: string[]];

export interface LoadResult {
  /** All operations that succeeded, including those of the ramp. */
  readonly operations: number;
  readonly failed: number;
  /** Operations per second. */
  readonly rate: number;
  /** The times are missing if no operation succeeded. */
  readonly medianMs?: number;
  readonly p99Ms?: number;
  /** The longest time between two successful operations. */
  readonly pauseMs?: number;
  /** The result of the lists that ran beside the measured operations. */
  readonly beside?: LoadResult;
}

export class Callers {
  readonly #child;
  readonly #lines;
  /** Only the first task has this part. */
  #preparation: object;
  readonly #load;

  constructor([program, ...args]: CommandLine, access: Access, load: Load) {
    this.#child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    // `run` reports the end of the process.
    this.#child.stdin.on('error', () => undefined);
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    const values = makeValues(load.content ?? 'binary', load.valueBytes);
    this.#preparation = { ...access, values: values.map((value) => value.toString('base64')) };
    this.#load = load;
  }

  /** Runs the load, and measures it after `rampMs`. The first call prepares the keys, watches and leases. */
  async run(rampMs: number, measureMs: number): Promise<LoadResult> {
    const task = { ...this.#preparation, ...this.#load, rampMs, measureMs };
    this.#preparation = {};
    this.#child.stdin.write(`${JSON.stringify(task)}\n`);
    const line = await this.#lines.next();
    if (line.done === true) throw new Error('the load generator has ended; its message is above');
    return JSON.parse(line.value) as LoadResult;
  }

  stop(): void {
    this.#child.kill();
  }
}
