#!/usr/bin/env node
// The command `relevo`. It starts the built program of a clone or of the package, or says how to build it.
import { existsSync } from 'node:fs';
import process from 'node:process';

const fromRoot = (path) => new URL(`../../../${path}`, import.meta.url);
const program = ['dist/tools/command/main.js', 'dist/package/lib/bin/command.mjs']
  .map(fromRoot)
  .find(existsSync);
if (program === undefined) {
  process.stderr.write(
    existsSync(fromRoot('scripts'))
      ? 'relevo is not built yet; run "npm run client" once, or "npm run build".\n'
      : 'This package of relevo is empty; make it again with "npm pack --no-ignore-scripts".\n',
  );
  process.exitCode = 2;
} else {
  await import(program.href);
}
