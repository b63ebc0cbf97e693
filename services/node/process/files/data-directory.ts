/** Creates the data directory in such a way that it survives a power failure. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { DIRECTORY_MODE } from '../../../../runtime/config/index.js';
import { ownerProblem, StartRefused, userName } from '../../../../runtime/lifecycle/index.js';
import { syncDirectory } from './disk.js';

/**
 * Creates `directory` and its missing parents, and syncs each parent that got a new entry. If the directory exists, its
 * parent is synced too, because a process that created it may have crashed before its sync. Returns the synced
 * directories. Throws `StartRefused`.
 */
export async function makeDataDirectory(directory: string): Promise<string[]> {
  const whole = resolve(directory);
  if (holdsOnlyEtcd(whole)) {
    throw new StartRefused(
      `DATA_DIR: ${directory} has the data of etcd, and a node would start without it. Save a snapshot of etcd, and restore it ` +
        'into a new folder with relevo restore (see docs/moving.md)',
    );
  }
  try {
    const synced = await makeWithParents(whole);
    return synced.length > 0 ? synced : await syncParent(whole);
  } catch (error) {
    const reason =
      ownerProblem(whole, 'write') ?? (error instanceof Error ? error.message : String(error));
    throw new StartRefused(`DATA_DIR: can't make the data directory ${directory}: ${reason}`);
  }
}

function holdsOnlyEtcd(directory: string): boolean {
  const has = (...path: string[]): boolean => existsSync(join(directory, ...path));
  return has('member', 'snap', 'db') && !has('identity.json');
}

/** Null unless files of the node belong to another user, as they do after one start as root. */
export function foreignFiles(directory: string): string | null {
  return foreignFileIn(directory, directory);
}

/** Null unless this process runs as root in the directory of another user. */
export function rootWarning(directory: string): string | null {
  const { uid } = statSync(directory);
  if (process.geteuid?.() !== 0 || uid === 0) return null;
  const owner = userName(uid);
  return (
    `${directory} belongs to ${owner}, but this process runs as root. Before ${owner} can start the node again, run: ` +
    `sudo chown -R ${owner} ${directory}`
  );
}

/** Files that an operator or an editor has put there, and lost+found, do not disturb the node. */
const OWN_NAMES =
  /^(?:log|data|quarantine|(?:identity|vote|lock|committed)\.json|cut\.json|\d{20}\.jsonl)$/;

function foreignFileIn(folder: string, tree: string): string | null {
  const own = ownerProblem(folder, 'write', tree);
  if (own !== null) return own;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (!OWN_NAMES.test(entry.name)) continue;
    const path = join(folder, entry.name);
    const problem = entry.isDirectory()
      ? foreignFileIn(path, tree)
      : ownerProblem(path, 'write', tree);
    if (problem !== null) return problem;
  }
  return null;
}

/** One directory at a time: if a parent fails with ENOENT (as /proc does), `recursive` would never return. */
async function makeWithParents(directory: string): Promise<string[]> {
  if (existsSync(directory)) return [];
  const parent = dirname(directory);
  const synced = parent === directory ? [] : await makeWithParents(parent);
  await mkdir(directory, DIRECTORY_MODE).catch((error: unknown) => {
    // Another node that starts at the same time may have made it.
    if (!existsSync(directory)) throw error;
  });
  await syncDirectory(parent);
  return [...synced, parent];
}

/** Syncs the parent. It may belong to another user and not be accessible; then its owner created the directory. */
async function syncParent(directory: string): Promise<string[]> {
  const parent = dirname(directory);
  try {
    await syncDirectory(parent);
    return [parent];
  } catch (error) {
    if (isClosed(error)) return [];
    throw error;
  }
}

const CLOSED = ['EACCES', 'EPERM', 'EROFS', 'EINVAL'];

const isClosed = (error: unknown): boolean =>
  typeof error === 'object' &&
  error !== null &&
  'code' in error &&
  CLOSED.includes(String(error.code));
