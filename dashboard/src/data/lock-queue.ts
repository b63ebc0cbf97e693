/**
 * Reads who holds a lock and who waits, by the rule of library/candidate-queue.ts.
 *
 * Locks, elections and registered services all write `NAME/LEASE`. So the dashboard calls such a key a lock only if its
 * value is empty, as etcd's clients leave it, or names a process, as our library does. An election appears as ordinary
 * keys, and a service with an empty value as a lock.
 */
import { findSubfolder, readDirectKeys } from '#runtime/folders/folders.js';
import type { Bytes } from './bytes.js';
import type { Etcd } from './etcd.js';
import { readLatest, readValue, type RangeResult } from './key-store.js';

/**
 * Returns the oldest keys directly in `folder`. A client of etcd, whose value is empty, also waits for the older keys
 * in subfolders. If it comes first, the oldest of those stands before it.
 */
export async function readLockQueue(
  etcd: Etcd,
  folder: Bytes,
  limit: number,
): Promise<Omit<RangeResult, 'revision'>> {
  const oldest = await etcd.oldest(folder, limit);
  const nested = oldest.pairs.find(({ key }) => findSubfolder(key, folder) !== null);
  if (nested === undefined) return oldest;

  const queue = await readDirectKeys((query) => readLatest(etcd, query), folder);
  const [first] = queue.sort((a, b) => a.createRevision - b.createRevision);
  const isOlder = first !== undefined && nested.createRevision < first.createRevision;
  if (isOlder && (await readValue(etcd, first.key)) === '') queue.unshift(nested);
  return { pairs: queue.slice(0, limit), count: queue.length };
}
