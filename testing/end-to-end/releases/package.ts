/** Makes the package with `npm run package`. */
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execaSync } from 'execa';
import ignore from 'ignore';
import { PROGRAM } from '#core/identity/versions.js';
import { REPOSITORY, repositoryFiles } from '../../fault-injection/repository.js';

export const PACKAGE_NAME = `relevo-${PROGRAM.release}.tgz`;

/** Runs npm in `cwd`, and returns its standard output. Throws if it fails. */
export function npm(cwd: string, ...words: string[]): string {
  const flags = ['--no-audit', '--no-fund', '--loglevel=error'];
  return execaSync('npm', [...flags, ...words], { cwd }).stdout;
}

/**
 * Copies these files of the repository to a temporary folder that shares its packages. The caller removes the folder.
 */
export function copyRepository(files: readonly string[]): string {
  const copy = mkdtempSync(join(tmpdir(), 'relevo-clone-'));
  for (const file of files) cpSync(join(REPOSITORY, file), join(copy, file), { recursive: true });
  symlinkSync(join(REPOSITORY, 'node_modules'), join(copy, 'node_modules'), 'junction');
  return copy;
}

/**
 * Returns the path of the package, and keeps it and its checksum file until a source changes.
 * It packs a copy of the files that Docker gets, so it cannot disturb tests that run at the same time.
 */
export async function packageFile(): Promise<string> {
  const sources = ignore()
    .add(readFileSync(join(REPOSITORY, '.dockerignore'), 'utf8'))
    .filter(repositoryFiles())
    .filter((file) => !file.endsWith('.test.ts'));
  const hash = createHash('sha256');
  for (const file of sources.filter((each) => !each.startsWith('testing/')))
    hash.update(file).update(readFileSync(join(REPOSITORY, file)));
  const file = join(REPOSITORY, 'dist/packed', hash.digest('hex').slice(0, 16), PACKAGE_NAME);
  await makeOnce(file, (folder) => {
    // With these, the copy needs no build of its own.
    const copy = copyRepository([...sources, 'dist/site', 'dist/.stamp', 'testing/generated']);
    try {
      npm(copy, 'run', 'package', '--', '--out', folder);
      renameSync(join(folder, `${PACKAGE_NAME}.sha256`), `${file}.sha256`);
    } finally {
      rmSync(copy, { recursive: true, force: true });
    }
  });
  return file;
}

/**
 * Calls `make` unless `file` exists. It must write a file of that name into the empty folder that it gets.
 * Test files run in several processes, so the first one makes the file, and the others wait for it.
 */
export async function makeOnce(file: string, make: (folder: string) => void): Promise<void> {
  const makeIfMissing = (): void => {
    if (existsSync(file)) return;
    const folder = mkdtempSync(`${file}-`);
    make(folder);
    renameSync(join(folder, basename(file)), file);
  };
  // The scripts of the build are not copied to dist/, where programs run this file.
  const lock = pathToFileURL(join(REPOSITORY, 'tools/build/setup-lock.js')).href;
  const { alone } = (await import(lock)) as {
    readonly alone: (work: () => void, folder: string) => Promise<void>;
  };
  await alone(makeIfMissing, `${file}.lock`);
}
