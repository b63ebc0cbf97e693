/** Loads and runs the program `relevo`, for both entry points (`../main.ts` and `tools/command/main.ts`). */
import { subscribe } from 'node:diagnostics_channel';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { loadCached } from './code-cache.js';
import type * as Program from './program.js';

/** The bundle of `program.ts`. The entry points and their chunks are two folders deep, in dist/ and in the package. */
const BUNDLE = '../../lib/bin/program.cjs';

export async function startProgram(): Promise<void> {
  const file = fileURLToPath(new URL(BUNDLE, import.meta.url));
  const { exports, saveCache } = loadCached(file, process.geteuid?.());

  // The cache gets only code that has run. After `--help` or an error, it would lack most of what a request needs.
  let hasConnected = false;
  subscribe('net.client.socket', () => (hasConnected = true));
  process.once('exit', (code) => {
    if (code === 0 && hasConnected) saveCache();
  });
  await (exports as typeof Program).runProgram();
}
