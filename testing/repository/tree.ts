/** Lists the repository's files, and makes temporary projects with its rules, in which tests plant mistakes. */
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

export { repositoryFiles } from '../fault-injection/repository.js';

export function textOf(file: string): string {
  return readFileSync(join(ROOT, file), 'utf8');
}

export interface PackageJson {
  readonly scripts: Readonly<Record<string, string>>;
  readonly bin: Readonly<Record<string, string>>;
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

const RULES = [
  'package.json',
  'tsconfig.json',
  'tsconfig.pure.json',
  'pure.d.ts',
  'eslint.config.js',
  '.dependency-cruiser.cjs',
  'scripts/pure-files.cjs',
  'scripts/small-install/package.json',
];

/** Creates a temporary directory with the project's rules, its packages, and only these `files`. */
export function plantedTree(files: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), 'relevo-planted-'));
  for (const rule of RULES) {
    mkdirSync(dirname(join(directory, rule)), { recursive: true });
    copyFileSync(join(ROOT, rule), join(directory, rule));
  }
  symlinkSync(join(ROOT, 'node_modules'), join(directory, 'node_modules'), 'junction');
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
  return directory;
}
