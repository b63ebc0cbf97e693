#!/usr/bin/env node
// The command `relevo-node` of a clone, or of an installation from a git URL.
import { runBuilt } from './run-built.js';

await runBuilt('relevo-node.mjs');
