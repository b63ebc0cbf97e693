/**
 * `npm run test:long -- backup-check`: backups of any size, there and back, with equal checksums and little memory.
 * Ends with exit status 1 if a checksum differs or a command needs too much memory, and with 77 on a
 * machine other than Linux.
 */
import { mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { Command, InvalidArgumentError } from 'commander';
import type { Report, Trip } from './measured.js';
import { throughCluster } from './through-cluster.js';
import { throughDirectory } from './through-directory.js';
import { throughLog } from './through-log.js';

/** The limit for each command, whatever the size of the data. A node with 768 MiB leaves this much of 1 GiB. */
const PEAK_MIB_MAX = 256;
const ROOT = join('results', 'backups');
const MIB = 1024 * 1024;
/** Copies of the data that are on the disk at the same time: six directories, with logs, and two backups. */
const COPIES_OF_CLUSTER = 12;
const COPIES_OF_FILE = 3;

const program = new Command('backup-check')
  .description('Backups there and back, with equal checksums and little memory.')
  .option(
    '--cluster <mib>',
    'how much data goes through a backup into another cluster; 0: none',
    size,
    64,
  )
  .option(
    '--file <mib>',
    'the size of a backup that goes through a data directory; 0: none',
    size,
    512,
  )
  .option('--log <mib>', 'the size of a log that is inspected and recovered; 0: none', size, 512);
program.parse();
process.exitCode = await check(program.opts());

async function check(options: { cluster: number; file: number; log: number }): Promise<number> {
  if (process.platform !== 'linux') {
    console.error('NOT RUN: only Linux reports how much memory a process has used.');
    return 77;
  }
  mkdirSync(ROOT, { recursive: true });
  const { bavail, bsize } = statfsSync(ROOT);
  const needed = Math.max(
    options.cluster * COPIES_OF_CLUSTER,
    options.file * COPIES_OF_FILE,
    options.log,
  );
  if ((bavail * bsize) / MIB < needed) {
    console.error(`NOT RUN: ${needed} MiB must be free in ${ROOT}.`);
    return 77;
  }
  const { cluster, file, log } = options;
  const passed = [
    cluster === 0 ||
      (await tried(`${cluster} MiB through a cluster`, (folder, report) => {
        return throughCluster(folder, cluster, report);
      })),
    file === 0 ||
      (await tried(`${file} MiB through a directory`, (folder, report) => {
        return throughDirectory(folder, file, report);
      })),
    log === 0 ||
      (await tried(`a log of ${log} MiB`, (folder, report) => throughLog(folder, log, report))),
  ];
  return passed.every(Boolean) ? 0 : 1;
}

async function tried(what: string, trip: (folder: string, report: Report) => Promise<Trip>) {
  const folder = mkdtempSync(join(ROOT, 'run-'));
  let peak = 0;
  const report: Report = (step) => {
    if (step.isCommand) peak = Math.max(peak, step.peakMib);
    const time = step.seconds === 0 ? '' : `, ${step.seconds.toFixed(1)} s`;
    console.log(`  ${step.what.padEnd(32)} at most ${Math.round(step.peakMib)} MiB${time}`);
  };
  try {
    const { before, after } = await trip(folder, report);
    const isEqual = before === after;
    console.log(
      `${what}: the checksums ${isEqual ? 'are equal' : 'DIFFER'}; the commands needed at most ` +
        `${Math.round(peak)} MiB of memory`,
    );
    return isEqual && peak <= PEAK_MIB_MAX;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function size(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= 0) return value;
  throw new InvalidArgumentError('Give a number of MiB.');
}
