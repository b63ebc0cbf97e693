#!/usr/bin/env node
// The command `relevo` of a clone, or of an installation from a git URL.
// It starts the built program, or says how to build it.
import { existsSync } from 'node:fs';
import process from 'node:process';

const fromRoot = (path) => new URL(`../../../${path}`, import.meta.url);
// A clone starts sooner without the launcher, which only Yarn's Plug'n'Play needs.
const shortcut = process.versions.pnp === undefined ? ['dist/tools/command/main.js'] : [];
const program = [...shortcut, 'dist/lib/bin/relevo.mjs'].map(fromRoot).find(existsSync);
if (program !== undefined) {
  await import(program.href);
} else {
  const { UNBUILT } = await import(fromRoot('tools/package/entries/unbuilt.cjs').href);
  console.error(UNBUILT);
  process.exitCode = 2;
}
