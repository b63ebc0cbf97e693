#!/usr/bin/env node
// The command `relevo` of the package, beside the bundled programs.
import process from 'node:process';

const BUNDLE = './command.mjs';

if (process.versions.pnp !== undefined) {
  const { leavePlugAndPlay } = await import('./plug-and-play.js');
  await leavePlugAndPlay({ passesHooksOn: process.argv[2] !== 'start' });
}
await import(BUNDLE);
