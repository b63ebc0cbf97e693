/** Finds the file behind symbolic links, because an atomic write would otherwise have to replace the link itself. */
import { readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, sep } from 'node:path';

/** The limit of Linux. It also ends a circle. */
const LINKS_MAX = 40;

/** Unlike `realpath`, it also follows a link whose file does not exist yet, as in a `/run` that a boot has emptied. */
export function followLinks(path: string): string {
  let current = path;
  try {
    for (let count = 0; count < LINKS_MAX; count++) {
      const target = readlinkSync(current);
      // `join` would cancel a `..` against a folder that is itself a link.
      current = isAbsolute(target) ? target : dirname(current) + sep + target;
      current = join(realpathSync.native(dirname(current)), basename(current));
    }
  } catch {
    // It is no link. The write reports any other problem.
  }
  return current;
}
