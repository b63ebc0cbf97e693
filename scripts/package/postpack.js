// Runs after `npm pack`. It writes the package's SHA-256 beside it, for install.sh and relevo-aws. It also removes the built
// files, so that a later `npm pack` without scripts cannot archive old code.
import { createHash } from 'node:crypto';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { CONTENTS, DESTINATION, IS_DESTINATION_TEMPORARY, USER_FOLDER } from './folders.js';

rmSync(CONTENTS, { recursive: true });
if (process.env.npm_command === 'pack' && process.env.npm_config_dry_run !== 'true') {
  const name = `relevo-${process.env.npm_package_version}.tgz`;
  const file = join(IS_DESTINATION_TEMPORARY ? USER_FOLDER : DESTINATION, name);
  renameSync(join(DESTINATION, name), file);
  const sum = createHash('sha256').update(readFileSync(file)).digest('hex');
  // The format of sha256sum, so that `sha256sum --check` accepts it.
  writeFileSync(`${file}.sha256`, `${sum}  ${name}\n`);
}
if (IS_DESTINATION_TEMPORARY) rmSync(DESTINATION, { recursive: true });
