/** Finds the programs that the launcher starts. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { IS_PACKAGED } from '#runtime/text/command-names.js';

/**
 * Returns the compiled `main.ts` of a folder, such as `services/proxy`. If this code runs from its TypeScript source, the
 * compiled file is in dist/.
 */
export function programFile(folder: string): string {
  const above = join(dirname(fileURLToPath(import.meta.url)), '../..');
  // In the package, `services/node/process/faults/leader` is lib/bin/node-process-faults-leader.mjs.
  if (IS_PACKAGED) return join(above, 'lib/bin', `${folder.split(/[\\/]/).slice(1).join('-')}.mjs`);
  const built = join(above, 'dist');
  const root = import.meta.url.endsWith('.ts') && existsSync(built) ? built : above;
  return join(root, folder, 'main.js');
}
