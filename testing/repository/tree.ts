/** Reads the repository's files, and runs its tools. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
export const BUF = join(ROOT, 'node_modules/@bufbuild/buf/bin/buf');

export { repositoryFiles } from '../fault-injection/repository.js';

export function textOf(file: string): string {
  return readFileSync(join(ROOT, file), 'utf8');
}

export interface PackageJson {
  readonly version: string;
  readonly scripts: Readonly<Record<string, string>>;
}

export function packageJson(): PackageJson {
  return JSON.parse(textOf('package.json')) as PackageJson;
}

export interface Finished {
  readonly status: number | null;
  readonly output: string;
}

/** Runs a script with the same Node as this process. The output has both streams. */
export function runNode(directory: string, ...args: string[]): Finished {
  const result = spawnSync(process.execPath, args, { cwd: directory, encoding: 'utf8' });
  return { status: result.status, output: result.stdout + result.stderr };
}
