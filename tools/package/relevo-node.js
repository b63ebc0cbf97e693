#!/usr/bin/env node
// The command `relevo-node` of the package, beside the bundled programs. `relevo-node recover DIR` is the same as
// `relevo recover DIR --new-cluster`, for the host of a node that is left after the majority is lost.
import process from 'node:process';
import { launch } from './launch.js';

if (process.argv[2] === 'recover') {
  process.argv.push('--new-cluster');
  await launch('./client.mjs');
} else {
  await launch('./follower.mjs');
}
