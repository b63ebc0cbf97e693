/**
 * Explains a "permission denied" error for a file that belongs to another user. This typically happens after a command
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
 * Returns a message with a remedy if another user owns `path` and this process lacks `access` to it,
 * and otherwise null. If the path is missing or hidden, its nearest visible parent is checked.
 * `tree` is the path for the suggested `chown -R`.
 */
export function ownerProblem(path: string, access: 'read' | 'write', tree = path): string | null {
  const user = process.geteuid?.();
  const found = statNearest(path);
  if (user === undefined || found === null || found.owner === user) return null;
  const { R_OK, W_OK, X_OK } = constants;
  const needed = R_OK | (access === 'write' ? W_OK : 0) | (found.isDirectory ? X_OK : 0);
  if (isAllowed(found.path, needed)) return null;
  const [owner, self] = [userName(found.owner), userName(user)];
  const mismatch = `${found.path} belongs to ${owner}, but this process runs as ${self}`;
  // Never advise giving away a parent, which may be a directory of the system.
  if (found.path.length < tree.length)
    return `${mismatch}. Choose a place that ${self} may ${access}`;
  const remedy = found.owner === ROOT_USER_ID ? 'Give' : `Run it as ${owner}, or give`;
  return `${mismatch}. ${remedy} the files to ${self}: sudo chown -R ${self} ${shellQuote(tree)}`;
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
