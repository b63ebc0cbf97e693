/**
 * Explains a "permission denied" error by the owner or the mode of a file. This typically happens after a command
 * was run once with sudo. The messages about settings, certificates and data directories add this explanation.
 */
import { accessSync, constants, readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import { shellQuote } from '#core/text/shell-quote.js';

const ROOT_USER_ID = 0;

/** Returns the name of a user, or the id as text if /etc/passwd does not list it. */
export function userName(userId: number): string {
  try {
    const users = readFileSync('/etc/passwd', 'utf8').split('\n');
    const found = users.map((line) => line.split(':')).find(([, , id]) => id === String(userId));
    return found?.[0] ?? String(userId);
  } catch {
    return String(userId);
  }
}

/**
 * Returns a message with a remedy if this process lacks `access` to `path`, and otherwise null. If the path is missing
 * or hidden, its nearest visible parent is checked. `tree` is the path for the suggested `chown -R`.
 */
export function ownerProblem(path: string, access: 'read' | 'write', tree = path): string | null {
  const user = process.geteuid?.();
  const found = statNearest(path);
  if (user === undefined || found === null) return null;
  const { R_OK, W_OK, X_OK } = constants;
  const needed = R_OK | (access === 'write' ? W_OK : 0) | (found.isDirectory ? X_OK : 0);
  if (isAllowed(found.path, needed)) return null;
  const isParent = found.path.length < tree.length;
  const [blocker, files] = [shellQuote(found.path), shellQuote(tree)];
  if (found.owner === user) {
    const rights = access === 'write' ? 'u+rwX' : 'u+rX';
    const command = isParent ? `chmod ${rights} ${blocker}` : `chmod -R ${rights} ${files}`;
    return `the mode of ${found.path} does not let its owner ${access} it. Run: ${command}`;
  }

  const [owner, self] = [userName(found.owner), userName(user)];
  const mismatch = `${found.path} belongs to ${owner}, but this process runs as ${self}`;
  const give = `${found.owner === ROOT_USER_ID ? 'Give' : `Run it as ${owner}, or give`} the files to ${self}`;
  if (!isParent) return `${mismatch}. ${give}: sudo chown -R ${self} ${files}`;
  // A parent may be a directory of the system. Advise giving it away only if it is in a directory of this user.
  if (user !== ROOT_USER_ID && statNearest(dirname(found.path))?.owner === user)
    return `${mismatch}. ${give}: sudo chown -R ${self} ${blocker}`;
  // A closed parent may hide the data, and another place would be empty.
  if (!isAllowed(found.path, X_OK))
    return `${mismatch}. ${give}: sudo chmod o+x ${blocker} && sudo chown -R ${self} ${files}`;
  return `${mismatch}, and ${path} does not exist. Correct the path, or create it for ${self}`;
}

interface OwnedPath {
  readonly path: string;
  readonly owner: number;
  readonly isDirectory: boolean;
}

function statNearest(path: string): OwnedPath | null {
  try {
    const stats = statSync(path);
    return { path, owner: stats.uid, isDirectory: stats.isDirectory() };
  } catch {
    return dirname(path) === path ? null : statNearest(dirname(path));
  }
}

function isAllowed(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EACCES';
  }
}
