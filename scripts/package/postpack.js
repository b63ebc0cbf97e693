// Runs after `npm pack`. It writes the package's SHA-256 beside it, for install.sh. It also removes the built
// files, so that a later `npm pack` without scripts cannot archive old code.
import { createHash } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import process from 'node:process';

rmSync('dist/package', { recursive: true });
if (process.env.npm_command === 'pack' && process.env.npm_config_dry_run !== 'true') {
  const name = `relevo-${process.env.npm_package_version}.tgz`;
  const { INIT_CWD = '.', npm_config_pack_destination: destination = '.' } = process.env;
  const file = resolve(INIT_CWD, destination, name);
  const sum = createHash('sha256').update(readFileSync(file)).digest('hex');
  // The format of sha256sum, so that `sha256sum --check` accepts it.
  writeFileSync(`${file}.sha256`, `${sum}  ${name}\n`);
}
