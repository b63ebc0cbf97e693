/** Gets, builds and runs the programs. */
import { spawn, type ChildProcess } from 'node:child_process';
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { SOURCES, type Client, type Kit } from './clients.js';
import type { Report } from './verdict.js';

/** Packages and built programs stay here for the next run. */
const BUILT = join(REPOSITORY, 'results', 'etcd-clients');
/** How long a program may take for its last operation, and for its last events. */
const END_MS_MAX = 30_000;
const LINES_SHOWN = 15;

interface Ended {
  readonly status: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs a line of `sh` in the folder. */
function start({ folder }: Kit, line: string): { child: ChildProcess; ended: Promise<Ended> } {
  const child = spawn('sh', ['-c', line], {
    cwd: join(BUILT, folder),
    // So that Ctrl+C reaches only this process. A program ends when its standard input is closed.
    detached: true,
  });
  let [out, err] = ['', ''];
  child.stdout.on('data', (data: Buffer) => (out += data.toString()));
  child.stderr.on('data', (data: Buffer) => (err += data.toString()));
  // A program that has ended reads nothing more.
  child.stdin.on('error', () => undefined);
  const ended = new Promise<Ended>((resolve) => {
    child.once('close', (status) => resolve({ status, out, err }));
  });
  return { child, ended };
}

const linesOf = ({ out, err }: Ended): string =>
  `${out}\n${err}`.trim().split('\n').slice(0, LINES_SHOWN).join('\n');

/** Why the programs of a kit can't be started. */
export interface Obstacle {
  /** True: this machine lacks a command or a package. False: a program can't be built. */
  readonly isMissing: boolean;
  readonly text: string;
}

/** Gets packages, and builds. Returns null if everything is there. */
export async function prepare(kit: Kit): Promise<Obstacle | null> {
  const folder = join(BUILT, kit.folder);
  mkdirSync(folder, { recursive: true });
  cpSync(join(SOURCES, kit.folder), folder, { recursive: true, preserveTimestamps: true });
  for (const command of kit.needs) {
    const found = await start(kit, `command -v ${command}`).ended;
    if (found.status !== 0) return { isMissing: true, text: `this machine has no ${command}` };
  }
  const got = await start(kit, kit.download).ended;
  if (got.status !== 0) return { isMissing: true, text: `no packages: ${linesOf(got)}` };
  const built = await start(kit, kit.build).ended;
  return built.status === 0 ? null : { isMissing: false, text: `not built: ${linesOf(built)}` };
}

export class Program {
  readonly client: Client;
  readonly #child: ChildProcess;
  readonly #ended: Promise<Ended>;

  /** `endpoints`: `host:port` of each proxy. */
  constructor(client: Client, endpoints: readonly string[]) {
    this.client = client;
    const line = `${client.run} ${endpoints.join(',')} ${prefixOf(client)}`;
    ({ child: this.#child, ended: this.#ended } = start(client.kit, line));
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** Returns the report, or why there is none. */
  async end(): Promise<Report | string> {
    const timer = setTimeout(() => this.kill(), END_MS_MAX);
    this.#child.stdin?.end();
    const ended = await this.#ended;
    clearTimeout(timer);
    if (ended.status === 0) return JSON.parse(ended.out) as Report;
    return this.#child.signalCode === null
      ? `it ended with status ${String(ended.status)}: ${linesOf(ended)}`
      : `it gave no report within ${END_MS_MAX / 1_000} s: ${linesOf(ended)}`;
  }

  /** Also ends the processes that the program has started. */
  kill(): void {
    if (this.#child.pid !== undefined && !this.hasEnded) process.kill(-this.#child.pid, 'SIGKILL');
  }
}

/** Of all keys of the client. */
export function prefixOf({ name }: Client): string {
  return `clients/${name}/`;
}
