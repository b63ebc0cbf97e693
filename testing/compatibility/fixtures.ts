/** What the recorder of the fixtures and their tests share. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { Store, type Applied } from '#core/kv/index.js';
import type { Entry } from '#core/raft/index.js';
import { extractContent, parseBody } from '#core/storage/index.js';
import { inspectDirectory } from '#services/client/cli/files/data-directory.js';
import { Cluster } from '#tools/cluster/index.js';
import { portsOfCluster } from '../end-to-end/temporary.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { chooseNodePorts } from '#tools/cluster/ports.js';

/** It has one folder for each release. */
export const FIXTURES = join(REPOSITORY, 'testing/compatibility/fixtures');
/** The password of all users in the fixtures. */
export const PASSWORD = 'fixture';

/** Returns only the keys and values of an export. */
export const withoutComments = (text: string): string =>
  text.replace(/^# (with a lease|until \S+): |^#.*\n/gm, '');

/** Returns the result of the entry's command, or null if it has none. */
export function applyEntry(
  store: Store,
  { index, body }: { index: number; body: Entry['body'] | null },
): Applied | null {
  if (body?.kind === 'command') return store.apply(index, body.text);
  if (body?.kind === 'membership') return store.applyMembership(index, body);
  store.skip(index);
  return null;
}

/** Applies the entries of a data directory that `store` lacks, up to the index `last`. */
export function replayLog(directory: string, store = new Store(), last = Infinity): Store {
  for (const { index, text } of inspectDirectory(directory, Infinity).entries) {
    if (index > store.appliedIndex && index <= last)
      applyEntry(store, { index, body: parseBody(extractContent(text)) });
  }
  return store;
}

/**
 * Returns the SHA-256 of the names and bytes of all files in a folder, except hidden ones and those
 * that match `ignored`.
 */
export function hashFolder(folder: string, ignored?: RegExp): string {
  const hash = createHash('sha256');
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  for (const name of names.map((each) => each.replaceAll('\\', '/')).sort()) {
    if (/(^|\/)\./.test(name) || ignored?.test(name) || !statSync(join(folder, name)).isFile())
      continue;
    hash.update(`${name}\0`).update(readFileSync(join(folder, name)));
  }
  return hash.digest('hex');
}

/** Plans a proxy and the node of the fixtures, whose directory is `ada` in `dataDirectory`. It starts no process. */
export async function createCluster(dataDirectory: string): Promise<Cluster> {
  const [node] = await chooseNodePorts(1, portsOfCluster());
  const address = `127.0.0.1:${node?.port}`;
  const environment = { NODES: `1=${address}`, MOVED_TO: address, QUIET_SNAPSHOT: '60m' };
  return Cluster.create({ dataDirectory, environment, ports: portsOfCluster() });
}
