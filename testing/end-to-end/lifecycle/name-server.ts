/**
 * Loaded into a process before its program (`node --import`): names ending in `.test` are looked up at a name server
 * that the test controls. While the file that NAME_SERVER names is there, every such name has the address in it;
 * without the file the name server is silent, and a lookup never ends.
 */
import dns from 'node:dns';
import { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import process from 'node:process';

const file = process.env['NAME_SERVER'] ?? '';
const { promises } = dns as { promises: { lookup: (...given: unknown[]) => Promise<unknown> } };
const system = promises.lookup;

promises.lookup = (host, ...options) => {
  if (!String(host).endsWith('.test')) return system(host, ...options);
  try {
    return Promise.resolve([{ address: readFileSync(file, 'utf8').trim(), family: 4 }]);
  } catch {
    return new Promise(() => undefined);
  }
};
syncBuiltinESMExports();
