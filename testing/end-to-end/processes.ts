/** What a test reads from one process of a cluster, and what it changes for the next start. */
import { readFileSync, rmSync } from 'node:fs';
import type { ClusterNode } from '#tools/cluster/index.js';

/** A node or a proxy. */
export type Service = Pick<ClusterNode, 'process' | 'httpPort'>;

/** The output of all its starts so far. */
export function logOf({ process }: Service): string {
  return readFileSync(process.settings.logFile, 'utf8');
}

/** The body of a page of its HTTP port, such as `/metrics`. It is empty if the process does not answer. */
export async function pageOf({ httpPort }: Service, path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${httpPort}${path}`).catch(() => null);
  return (await response?.text()) ?? '';
}

/** Adds settings for the next start. Returns a function that takes them back. */
export function changeSettings({ process }: Service, changes: Record<string, string>): () => void {
  const { settings } = process;
  process.settings = { ...settings, environment: { ...settings.environment, ...changes } };
  return () => {
    process.settings = settings;
  };
}

/** Removes the data directory of a stopped node. */
export function wipe({ dataDirectory }: ClusterNode): void {
  rmSync(dataDirectory, { recursive: true });
}
