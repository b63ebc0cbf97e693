/** Explains files that a process cannot use because they belong to another user. */
import { accessSync, constants, readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';

/** The name of a user; the number if /etc/passwd does not have it. */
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
 * Null unless another user owns the path, and this process may not `use` it. If the path is missing or can't be seen, its
 * nearest visible parent counts. `tree`: what the user should own as a whole.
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
  const other = found.owner === 0 ? '' : `Run it as ${owner}, or give the files to ${self}`;
  return `${mismatch}. ${other || `Give the files to ${self}`}: sudo chown -R ${self} ${quoteForShell(tree)}`;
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

const quoteForShell = (path: string): string =>
  /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
