/** Finds the programs that the launcher starts. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { IS_PACKAGED } from '#runtime/text/command-names.js';

/**
 * Returns the folder with the compiled code: the installed package, or dist/, also if this code runs from
 * its TypeScript source.
 */
export function builtFolder(): string {
  const above = join(dirname(fileURLToPath(import.meta.url)), '../..');
  const built = join(above, 'dist');
  return import.meta.url.endsWith('.ts') && existsSync(built) ? built : above;
}

/** Returns the compiled `main.ts` of a folder, such as `services/proxy`. */
export function programFile(folder: string): string {
  // In the package, `services/node/process/faults/leader` is lib/bin/node-process-faults-leader.mjs.
  return IS_PACKAGED
    ? join(builtFolder(), 'lib/bin', `${folder.split(/[\\/]/).slice(1).join('-')}.mjs`)
    : join(builtFolder(), folder, 'main.js');
}
