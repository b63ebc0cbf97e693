/**
 * `npm run test:long -- patroni`: PostgreSQL with Patroni, whose leader lock is in Relevo, set up as docs/etcd.md says.
 * Hosts of both die. Ends with exit status 1 if something does not hold, and with 77 if this
 * machine lacks the programs.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { CHECKS } from './checks.js';
import { findPrograms, type Programs } from './programs.js';
import { World } from './world.js';

/** Data in memory, because the hosts need not survive a power failure here. */
const ROOT = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
const programs = await findPrograms();
if (typeof programs === 'string') {
  console.log(`NOT RUN: ${programs}`);
  process.exitCode = 77;
} else {
  process.exitCode = await main(programs);
}

async function main(installed: Programs): Promise<number> {
  const folder = mkdtempSync(join(ROOT, 'relevo-patroni-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  const world = await World.create(folder, installed);
  process.prependListener('exit', () => world.killDatabases());
  try {
    for (const { name, run } of CHECKS) {
      const begun = performance.now();
      const measured = await run(world);
      const seconds = ((performance.now() - begun) / 1_000).toFixed(1);
      console.log(`ok  ${seconds.padStart(5)} s  ${name}\n             ${measured}`);
    }
    return 0;
  } catch (error) {
    console.log('FAILED:', error);
    for (const host of world.databases.hosts) console.log(`\n${host.name}:\n${host.lastLines()}`);
    return 1;
  } finally {
    await world.close();
  }
}
