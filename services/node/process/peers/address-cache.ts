/**
 * Saves the last IP addresses of the peers in the data directory, so that a restarted node finds its peers while DNS is
 * not available. Only host names are saved; if no peer has a host name, there is no file.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FILE_MODE } from '#runtime/config/index.js';
import { HostNames } from '#runtime/rpc/peer/index.js';
import type { Log } from '#runtime/telemetry/index.js';

const FILE = 'addresses.json';

/** Returns the resolver for `Peers`. The resolver starts with the saved addresses, and saves each change. */
export async function openAddressCache(directory: string, log: Log): Promise<HostNames> {
  const path = join(directory, FILE);
  let writing = Promise.resolve();
  return new HostNames({
    remembered: await readAddresses(path),
    changed: (addresses) => {
      writing = writing
        .then(() => writeFile(`${path}.tmp`, `${JSON.stringify(addresses)}\n`, { mode: FILE_MODE }))
        .then(() => rename(`${path}.tmp`, path))
        .catch((error: unknown) =>
          log('warn', 'addresses-not-kept', {
            message: `addresses not kept in ${path}: ${String(error)}`,
            path,
          }),
        );
    },
    stale: (host, addresses, why) =>
      log('warn', 'name-does-not-resolve', {
        message: `${host}: ${why} · dials ${addresses.join(', ')} instead`,
        host,
        dialsInstead: addresses,
      }),
  });
}

/** A missing or invalid file counts as empty, because DNS can provide all addresses again. */
async function readAddresses(path: string): Promise<Record<string, string>> {
  try {
    const found: unknown = JSON.parse(await readFile(path, 'utf8'));
    if (typeof found !== 'object' || found === null) return {};
    const entries = Object.entries(found);
    return Object.fromEntries(entries.filter(([, address]) => typeof address === 'string'));
  } catch {
    return {};
  }
}
