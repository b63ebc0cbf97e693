/** Tells whether the programs of a clone are older than its sources. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Returns a warning if a source has changed since the last complete build, and otherwise null.
 * The installed package has no stamp, and never gets a warning.
 * @param built The folder dist/. Its stamp has the SHA-256 of each source (tools/build/sources.js).
 */
export function describeOldCode(built: string): string | null {
  const stamp = contentsOf(join(built, '.stamp')).toString();
  if (!stamp.startsWith('{')) return null;
  const hashOf = (file: string): string =>
    createHash('sha256')
      .update(contentsOf(join(built, '..', file)))
      .digest('hex');
  const hashes = JSON.parse(stamp) as Record<string, string | null>;
  const changed = Object.keys(hashes).find((file) => hashOf(file) !== hashes[file]);
  return changed === undefined
    ? null
    : `this starts the old code: ${changed} has changed since the last build; run "npm run build" in another terminal, and then restart`;
}

/** A file that cannot be read counts as empty. */
function contentsOf(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch {
    return Buffer.alloc(0);
  }
}
