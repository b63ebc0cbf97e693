#!/usr/bin/env node
// The command `relevo` of a clone. It starts the built program, or says how to build it.
import { existsSync } from 'node:fs';
import process from 'node:process';

const fromRoot = (path) => new URL(`../../../${path}`, import.meta.url);
const program = fromRoot('dist/tools/command/main.js');
if (existsSync(program)) {
  await import(program.href);
} else {
  process.stderr.write(
    existsSync(fromRoot('tools/build'))
      ? 'relevo is not built yet; run "npm run client" once, or "npm run build".\n'
      : 'This package of relevo is empty; make it again with "npm run package" in a clone.\n',
  );
  process.exitCode = 2;
}
