// `npm run package`: archives the npm package.
// The same commit, Node and npm give the same bytes. A ZIP lacks the commit's id.
import { execSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { program } from 'commander';
import { packageContents, writeContents } from './contents.js';

const { types, out } = program
  .name('npm run package --')
  .description('Makes the package, and a file with its SHA-256. See CONTRIBUTING.md.')
  .option('--no-types', "leave out the library's types, whose build installs TypeScript")
  .option('--out <folder>', 'where to write the two files', '.')
  .parse()
  .opts();

const root = JSON.parse(readFileSync('package.json', 'utf8'));
const files = await packageContents({ types });
const tarballName = `${root.name}-${root.version}.tgz`;
const tarball = pack();
const sum = createHash('sha256').update(tarball).digest('hex');
mkdirSync(out, { recursive: true });
writeFileSync(join(out, tarballName), tarball);
// For install.sh. It has the format of sha256sum, so that `sha256sum --check` accepts it.
writeFileSync(join(out, `${tarballName}.sha256`), `${sum}  ${tarballName}\n`);
console.log(join(out, tarballName));

/** Lets npm archive the files in a temporary folder. Returns the bytes of the archive. */
function pack() {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-package-'));
  writeContents(files, folder);
  execSync('npm pack --loglevel=error', { cwd: folder });
  const bytes = readFileSync(join(folder, tarballName));
  rmSync(folder, { recursive: true });
  return bytes;
}
