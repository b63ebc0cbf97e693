#!/usr/bin/env node
// The command `relevo` of a clone, or of an installation from a git URL.
// It starts the built program, or says how to build it.
import { existsSync } from 'node:fs';
import process from 'node:process';

const fromRoot = (path) => new URL(`../../../${path}`, import.meta.url);
const program = ['dist/tools/command/main.js', 'dist/lib/bin/command.mjs']
  .map(fromRoot)
  .find(existsSync);
if (program !== undefined) {
  await import(program.href);
} else {
  process.stderr.write(
    existsSync(fromRoot('tools/build'))
      ? 'relevo is not built yet; run "npm run client" once, or "npm run build".\n'
      : 'This package of relevo is empty, because npm did not run its script "prepare"; install it again without --ignore-scripts, or use the file of "npm run package".\n',
  );
  process.exitCode = 2;
}
