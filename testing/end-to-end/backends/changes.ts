import type { Change, Watcher } from '#library/index.js';

/** Reads a watch until it has brought `count` changes, and ends it. */
export async function takeChanges(watch: Watcher, count: number): Promise<Change[]> {
  const all: Change[] = [];
  for await (const { changes } of watch) if (all.push(...changes) >= count) break;
  return all;
}
