/** The disk checks of `relevo doctor` on the host of a node: free space, file ownership, and fsync latency. */
import {
  closeSync,
  existsSync,
  fdatasyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  statfsSync,
  statSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import {
  directorySyncProblem,
  diskSpace,
  findExistingDirectory,
} from '#runtime/lifecycle/file-system.js';
import { userName } from '#runtime/lifecycle/file-owner.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { badFinding, warnFinding, skippedFinding, okFinding, type Finding } from './finding.js';

const SYNC_COUNT = 30;
const SAMPLE_LINE = Buffer.alloc(200, 'x');
/** A median latency of at least this gives a warning, because every write of the cluster waits for syncs. */
const SLOW_MS = 25;
/** One sync that takes this long gives a warning, and such a median gives an error. */
const VERY_SLOW_MS = 250;
const GIB = 1024 ** 3;
const FREE_BYTES_MIN = GIB / 4;
const FREE_BYTES_RECOMMENDED = GIB;
const FREE_SPACE_REMEDY =
  'free some space outside the data directory, or use a larger disk. A node with a full disk stops writing, and resumes by itself when there is room';

/** Runs all disk checks. To measure the latency, it writes a temporary file next to the data. */
export function checkDisk(dataDirectory: string): Finding[] {
  const directory = findExistingDirectory(dataDirectory);
  // Before the node's first start, the data directory does not exist and has no files to check.
  const ownerFindings = directory === dataDirectory ? checkOwners(directory) : [];
  return [checkFreeSpace(directory), ...ownerFindings, checkSyncLatency(directory)];
}

/** Finds files with another owner than the directory. A node that once ran as root leaves such unreadable files. */
function checkOwners(directory: string): Finding[] {
  const { uid } = statSync(directory);
  const files = ['', 'log', 'snapshots'].flatMap((subdirectory) =>
    listOwners(join(directory, subdirectory)),
  );
  const foreign = files.find(({ owner }) => owner !== uid);
  // A service that runs as root (uid 0) can read the files of every owner.
  if (uid === 0 || foreign === undefined) return [];
  const detail = `${foreign.path} belongs to ${userName(foreign.owner)}, but the directory to ${userName(uid)}`;
  return [
    badFinding('files', detail, `run: sudo chown -R ${userName(uid)} ${shellQuote(directory)}`),
  ];
}

/** Lists the JSON files of a directory with their owners. The list is empty if this user may not read the directory. */
function listOwners(subdirectory: string): { readonly path: string; readonly owner: number }[] {
  try {
    const paths = readdirSync(subdirectory).map((name) => join(subdirectory, name));
    return paths
      .filter((path) => /\.jsonl?$/.test(path))
      .map((path) => ({ path, owner: statSync(path).uid }));
  } catch {
    return [];
  }
}

/** Turns the error code of a failed write, such as ENOSPC, into a finding with a remedy. */
export function explainWriteError(directory: string, code: string): Finding {
  const detail = `cannot write to ${directory} (${code})`;
  if (code === 'ENOSPC' || code === 'EDQUOT')
    return badFinding('disk', `${detail}: it is full`, FREE_SPACE_REMEDY);
  if (code === 'EROFS') return badFinding('disk', detail, 'mount the file system for writing');
  if (code !== 'EACCES')
    return badFinding('disk', detail, 'look for errors of the disk: sudo dmesg');
  const { uid } = statSync(directory);
  if (uid === process.geteuid?.())
    return badFinding('disk', detail, `run: chmod u+rwx ${shellQuote(directory)}`);
  const owner = userName(uid);
  return skippedFinding(
    'disk latency',
    `${directory} belongs to ${owner}; run this command as ${owner}`,
  );
}

function checkFreeSpace(directory: string): Finding {
  const { freeBytes } = diskSpace(statfsSync(directory));
  const detail = `${(freeBytes / GIB).toFixed(1)} GiB free at ${directory}`;
  if (freeBytes >= FREE_BYTES_RECOMMENDED) return okFinding('disk space', detail);
  const createFinding = freeBytes < FREE_BYTES_MIN ? badFinding : warnFinding;
  return createFinding('disk space', detail, FREE_SPACE_REMEDY);
}

function checkSyncLatency(directory: string): Finding {
  const subdirectory = join(directory, `.relevo-doctor-${process.pid}`);
  let durationsMs: number[];
  try {
    const problem = directorySyncProblem(directory);
    if (problem !== null)
      return badFinding('disk', problem, 'set DATA_DIR to a folder on a local disk');
    mkdirSync(subdirectory);
    durationsMs = measureSyncs(join(subdirectory, 'log'));
  } catch (error) {
    return explainWriteError(directory, (error as NodeJS.ErrnoException).code ?? String(error));
  } finally {
    if (existsSync(subdirectory)) rmSync(subdirectory, { recursive: true, force: true });
  }
  const median = durationsMs[Math.floor(durationsMs.length / 2)] ?? 0;
  const worst = durationsMs.at(-1) ?? 0;
  const detail = `a sync takes ${median.toFixed(1)} ms (median) and ${worst.toFixed(1)} ms (slowest of ${SYNC_COUNT})`;
  if (median < SLOW_MS && worst < VERY_SLOW_MS) return okFinding('disk latency', detail);
  const remedy = 'use a faster disk, or move other programs away from this one';
  const createFinding = median < VERY_SLOW_MS ? warnFinding : badFinding;
  return createFinding('disk latency', detail, remedy);
}

/** Returns the duration of each sync in milliseconds, in ascending order. */
function measureSyncs(path: string): number[] {
  const descriptor = openSync(path, 'w');
  try {
    const durationsMs = Array.from({ length: SYNC_COUNT }, () => {
      const startedMs = performance.now();
      writeSync(descriptor, SAMPLE_LINE);
      fdatasyncSync(descriptor);
      return performance.now() - startedMs;
    });
    return durationsMs.sort((a, b) => a - b);
  } finally {
    closeSync(descriptor);
  }
}
