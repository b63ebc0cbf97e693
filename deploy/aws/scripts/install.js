// Installs the packages of this folder, unless that was done for the same lock file. Other stages of a proof may be using them.
import { execSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const PACKAGE = fileURLToPath(new URL('..', import.meta.url));

const lock = readFileSync(join(PACKAGE, 'package-lock.json'), 'utf8');
const stamp = join(PACKAGE, 'node_modules/.relevo-lock');
if (!existsSync(stamp) || readFileSync(stamp, 'utf8') !== lock) {
  execSync('npm ci --include=dev --no-audit --no-fund --loglevel=error', {
    cwd: PACKAGE,
    stdio: 'inherit',
  });
  writeFileSync(stamp, lock);
}
