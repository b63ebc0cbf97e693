/** Checks that all nodes have written the same snapshot, and that it contains the expected keys. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { newestSnapshot } from '#services/client/cli/index.js';

const POLL_MS = 100;

interface NodeDirectory {
  readonly name: string;
  readonly dataDirectory: string;
}

export interface EqualFiles {
  readonly path: string;
  readonly sha256: string;
  readonly size: number;
}

/** The equal files, or a description of what each node has. */
export type Comparison =
  | { readonly equal: EqualFiles }
  | { readonly equal: null; readonly found: string };

/**
 * Waits until the newest snapshot has the same name and SHA-256 on every node and contains all `keys`. After
 * `timeoutMs` it returns the current state.
 */
export async function waitForEqualFiles(
  nodes: readonly NodeDirectory[],
  keys: readonly string[],
  timeoutMs: number,
): Promise<Comparison> {
  const end = performance.now() + timeoutMs;
  for (;;) {
    const comparison = await compareFiles(nodes);
    const { equal } = comparison;
    const [first] = nodes;
    const missing =
      equal === null || first === undefined
        ? null
        : await missingKey(join(first.dataDirectory, equal.path), keys);
    if (equal !== null && missing === null) return comparison;
    if (performance.now() > end) {
      if (equal === null) return comparison;
      return {
        equal: null,
        found: `${equal.path}, which is equal on all nodes, lacks the key ${String(missing)}`,
      };
    }
    await pause(POLL_MS);
  }
}

export async function compareFiles(nodes: readonly NodeDirectory[]): Promise<Comparison> {
  const files = await Promise.all(nodes.map((node) => newestSnapshot(node.dataDirectory)));
  const [first] = files;
  const same = files.every((file) => file?.path === first?.path && file?.sha256 === first?.sha256);
  if (first !== undefined && first !== null && same) {
    const { path, sha256, size } = first;
    return { equal: { path, sha256, size } };
  }
  const found = nodes.map((node, position) => {
    const file = files[position];
    return `${node.name} ${file ? `${file.path} ${file.sha256.slice(0, 12)}` : 'no file'}`;
  });
  return { equal: null, found: found.join(', ') };
}

/** Searches for the keys as quoted text. Returns a missing key, or null. */
async function missingKey(file: string, keys: readonly string[]): Promise<string | null> {
  const text = await readFile(file, 'utf8').catch(() => null);
  // A newer snapshot has just replaced this file.
  if (text === null) return file;
  const quoted = new Set(text.match(/"[^"\\]*"/g) ?? []);
  return keys.find((key) => !quoted.has(`"${key}"`)) ?? null;
}
