/** Creates the data directory in such a way that it survives a power failure. */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { DIRECTORY_MODE } from '../../../runtime/config/index.js';
import { StartRefused } from '../../../runtime/lifecycle/index.js';
import { syncDirectory } from './disk.js';

/**
 * Creates `directory` and its missing parents, and syncs each parent that got a new entry. If the directory exists, its
 * parent is synced too, because a process that created it may have crashed before its sync. Returns the synced
 * directories. Throws `StartRefused`.
 */
export async function makeDataDirectory(directory: string): Promise<string[]> {
  const whole = resolve(directory);
  try {
    const synced = await makeWithParents(whole);
    return synced.length > 0 ? synced : await syncParent(whole);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new StartRefused(`DATA_DIR: can't make the data directory ${directory}: ${reason}`);
  }
}

/** One directory at a time: if a parent fails with ENOENT (as /proc does), `recursive` would never return. */
async function makeWithParents(directory: string): Promise<string[]> {
  if (existsSync(directory)) return [];
  const parent = dirname(directory);
  const synced = parent === directory ? [] : await makeWithParents(parent);
  await mkdir(directory, DIRECTORY_MODE);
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
