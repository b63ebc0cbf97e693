/** A host with Patroni and PostgreSQL: an address, a folder, and all processes that work in this folder. */
import { execFile, execFileSync, spawn } from 'node:child_process';
import { closeSync, cpSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { configurationOf, type DatabasePlace, type Places } from './page.js';
import type { Programs } from './programs.js';
import { sharedMemoryOf } from './shared-memory.js';

const run = promisify(execFile);
/** Only the user may read it, as PostgreSQL demands. */
const PRIVATE = 0o700;
const LINES_SHOWN = 6;

export class DatabaseHost {
  readonly place: DatabasePlace;
  readonly #programs: Programs;
  readonly #configuration: string;

  /** Creates the files of the host. `certificates`: the folder of a client of Relevo. */
  constructor(place: DatabasePlace, places: Places, programs: Programs, certificates: string) {
    const { folder } = place;
    this.place = place;
    this.#programs = programs;
    this.#configuration = join(folder, 'etc/patroni/patroni.yml');
    for (const each of ['etc/patroni', 'var/lib/postgresql', 'var/run/postgresql']) {
      mkdirSync(join(folder, each), { recursive: true, mode: PRIVATE });
    }
    cpSync(certificates, join(folder, 'etc/patroni/tls'), { recursive: true });
    writeFileSync(this.#configuration, configurationOf(place, places));
    const { uid, gid } = programs.user;
    if (uid !== undefined) execFileSync('chown', ['-R', `${uid}:${String(gid)}`, folder]);
  }

  get name(): string {
    return this.place.name;
  }

  start(): void {
    const log = openSync(this.#log, 'a');
    const child = spawn(this.#python, ['-m', 'patroni', this.#configuration], {
      ...this.#programs.user,
      cwd: this.place.folder,
      // So that Ctrl+C reaches only this process, which then ends all others.
      detached: true,
      stdio: ['ignore', log, log],
    });
    child.unref();
    closeSync(log);
  }

  /** SIGKILL for all processes at once, as if the host had lost its power. */
  kill(): void {
    const freeMemory = sharedMemoryOf(this.#processes());
    for (let processes = this.#processes(); processes.length > 0; processes = this.#processes()) {
      for (const id of processes) endNow(id);
    }
    freeMemory();
  }

  /** Runs `patronictl`, and returns what it prints. */
  async patronictl(...words: readonly string[]): Promise<string> {
    const program = ['-c', 'from patroni.ctl import ctl; ctl()', '-c', this.#configuration];
    const options = { ...this.#programs.user, cwd: this.place.folder };
    return (await run(this.#python, [...program, ...words], options)).stdout;
  }

  /** An answer of Patroni's REST API; null: there is none. */
  async ask<Answer>(path: string): Promise<Answer | null> {
    try {
      const response = await fetch(`http://${this.place.address}:8008/${path}`);
      return (await response.json()) as Answer;
    } catch {
      return null;
    }
  }

  /** Why its role changed last, and the end of its log. */
  lastLines(): string {
    const lines = this.#lines();
    const changes = lines.filter((line) => /demot|promoted|failsafe/.test(line));
    return [...changes.slice(-LINES_SHOWN), '...', ...lines.slice(-LINES_SHOWN)].join('\n');
  }

  /** Errors that Relevo answered to Patroni, from its log. */
  refusals(): string[] {
    return this.#lines().filter((line) => /<\w* ?error: /.test(line));
  }

  #lines(): string[] {
    return readFileSync(this.#log, 'utf8').trim().split('\n');
  }

  get #log(): string {
    return join(this.place.folder, 'patroni.log');
  }

  get #python(): string {
    return join(this.#programs.python, 'packages/bin/python');
  }

  /** PostgreSQL leaves the process group of Patroni, but not the folder. */
  #processes(): number[] {
    const all = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
    return all.filter((id) => folderOf(id).startsWith(this.place.folder)).map(Number);
  }
}

/** The working directory of a process; empty if it has ended. */
function folderOf(id: string): string {
  try {
    return readlinkSync(`/proc/${id}/cwd`);
  } catch {
    return '';
  }
}

function endNow(id: number): void {
  try {
    process.kill(id, 'SIGKILL');
  } catch {
    // It has ended meanwhile.
  }
}
