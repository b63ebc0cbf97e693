/** Starts one service manually, as an operator would, and reports how it ended. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { NODE_COMPILE_CACHE } from './compile-cache.js';

const PROGRAMS = fileURLToPath(new URL('../../dist/services/', import.meta.url));

export interface Ended {
  /** Null: it still ran after the limit, and was killed. */
  readonly status: number | null;
  /** Standard output and errors. */
  readonly output: string;
}

export type Environment = Readonly<Record<string, string>>;

type Program = 'leader' | 'follower' | 'proxy';

function spawnService(
  service: Program,
  directory: string,
  environment: Environment,
  launcher: readonly string[] = [],
) {
  const [file, ...words] = [...launcher, process.execPath, join(PROGRAMS, service, 'main.js')];
  return execa(file, words, {
    cwd: directory,
    extendEnv: false,
    env: { PATH: process.env['PATH'], NODE_COMPILE_CACHE, ...environment },
    stdin: 'ignore',
    all: true,
    reject: false,
    stripFinalNewline: false,
    forceKillAfterDelay: false,
  });
}

/** Runs a service until it exits. `environment` has all its settings; there is no `.env`. */
export async function runService(
  service: Program,
  environment: Environment,
  limitMs = 60_000,
): Promise<Ended> {
  const directory = mkdtempSync(join(tmpdir(), 'relevo-service-'));
  const child = spawnService(service, directory, environment);
  const timer = setTimeout(() => child.kill('SIGKILL'), limitMs);
  const { exitCode, all } = await child;
  clearTimeout(timer);
  rmSync(directory, { recursive: true, force: true });
  return { status: exitCode ?? null, output: all };
}

/** A service that keeps running. Its only settings are those of the `.env` in its directory. */
export interface Running {
  /** Standard output and errors so far. */
  readonly output: () => string;
  /** SIGTERM; resolves with the exit status. */
  readonly stop: () => Promise<number | null>;
  /** SIGKILL, which is faster at the end of a test. */
  readonly kill: () => Promise<unknown>;
}

/**
 * `dotEnv` null: the directory has its file already. `launcher`: a prefix for the command, such as `ip netns exec ada`.
 */
export function startService(
  service: Program,
  directory: string,
  dotEnv: Environment | null,
  launcher: readonly string[] = [],
): Running {
  if (dotEnv !== null) writeDotEnv(directory, dotEnv);
  const child = spawnService(service, directory, {}, launcher);
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data: Buffer) => (output += data.toString()));
  const end = async (signal: NodeJS.Signals): Promise<number | null> => {
    child.kill(signal);
    return (await child).exitCode ?? null;
  };
  return { output: () => output, stop: () => end('SIGTERM'), kill: () => end('SIGKILL') };
}

export function writeDotEnv(directory: string, settings: Environment): void {
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(join(directory, '.env'), lines.join(''));
}
