#!/usr/bin/env node
// The command `relevo-proxy` of the package, beside the bundled programs.
import { launch } from './launch.js';

await launch('./proxy.mjs');
