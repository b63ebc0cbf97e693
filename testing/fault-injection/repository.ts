/** The root and the files of the repository. It needs no git, because a downloaded ZIP has none. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ignore from 'ignore';

/** The built form of this file is one folder deeper, in dist/. */
const ABOVE = import.meta.url.endsWith('.ts') ? '../..' : '../../..';

export const REPOSITORY = fileURLToPath(new URL(ABOVE, import.meta.url));

/** Every file that `.gitignore` does not exclude: sorted, with forward slashes, and relative to the root. */
export function repositoryFiles(): string[] {
  const rules = ignore()
    .add('.git')
    .add(readFileSync(join(REPOSITORY, '.gitignore'), 'utf8'));
  const filesIn = (folder: string): string[] =>
    readdirSync(join(REPOSITORY, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = folder + entry.name;
      if (entry.isDirectory()) return rules.ignores(`${path}/`) ? [] : filesIn(`${path}/`);
      return entry.isFile() && !rules.ignores(path) ? [path] : [];
    });
  return filesIn('').sort();
}
