/**
 * The disk checks of `relevo doctor` on the host of a node: free space, file ownership, and the latency of a sync,
 * which limits the speed of every write.
 */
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
import { dirname, join } from 'node:path';
import { userName } from '../../../../runtime/lifecycle/file-owner.js';
import { bad, poor, skipped, well, type Finding } from './finding.js';

const SYNCS = 30;
const LINE = Buffer.alloc(200, 'x');
/** A median sync from this time on gives a warning, because every write of the cluster waits for syncs. */
const SLOW_MS = 25;
const VERY_SLOW_MS = 250;
const GIB = 1024 ** 3;
const FREE_MIN = GIB / 4;
const FREE_GOOD = GIB;
const FREE_SPACE =
  'free some space, or use a larger disk. A node with a full disk stops writing, and resumes by itself when there is room';

/** Runs all disk checks. To measure the latency, it writes a temporary file next to the data. */
export function diskFindings(dataDirectory: string): Finding[] {
  const directory = existing(dataDirectory);
  const owners = directory === dataDirectory ? ownerFindings(directory) : [];
  return [roomOf(directory), ...owners, syncsOf(directory)];
}

/** Finds files with another owner. After one start as root, the user of the service cannot read its newest files. */
function ownerFindings(directory: string): Finding[] {
  const { uid } = statSync(directory);
  const files = ['', 'log', 'data'].flatMap((folder) => filesIn(join(directory, folder)));
  const foreign = files.find(({ owner }) => owner !== uid);
  if (uid === 0 || foreign === undefined) return [];
  const seen = `${foreign.path} belongs to ${userName(foreign.owner)}, but the directory to ${userName(uid)}`;
  return [bad('files', seen, `run: sudo chown -R ${userName(uid)} ${directory}`)];
}

/** Lists the JSON files of a directory with their owners. The list is empty if this user may not read it. */
function filesIn(folder: string): { readonly path: string; readonly owner: number }[] {
  try {
    const paths = readdirSync(folder).map((name) => join(folder, name));
    return paths
      .filter((path) => /\.jsonl?$/.test(path))
      .map((path) => ({ path, owner: statSync(path).uid }));
  } catch {
    return [];
  }
}

/** Turns the error code of a failed write, such as ENOSPC, into a finding with a remedy. */
export function writeFinding(directory: string, code: string): Finding {
  const seen = `cannot write to ${directory} (${code})`;
  if (code === 'ENOSPC' || code === 'EDQUOT') return bad('disk', `${seen}: it is full`, FREE_SPACE);
  if (code === 'EROFS') return bad('disk', seen, 'mount the file system for writing');
  if (code !== 'EACCES') return bad('disk', seen, 'look for errors of the disk: sudo dmesg');
  const { uid } = statSync(directory);
  if (uid === process.geteuid?.()) return bad('disk', seen, `run: chmod u+rwx ${directory}`);
  const owner = userName(uid);
  return skipped('disk latency', `${directory} belongs to ${owner}; run this command as ${owner}`);
}

/** Returns the directory, or its nearest parent that exists. */
function existing(directory: string): string {
  let found = directory;
  while (!existsSync(found) && dirname(found) !== found) found = dirname(found);
  return found;
}

function roomOf(directory: string): Finding {
  const { bavail, bsize } = statfsSync(directory);
  const free = bavail * bsize;
  const seen = `${(free / GIB).toFixed(1)} GiB free at ${directory}`;
  if (free >= FREE_GOOD) return well('disk space', seen);
  return (free < FREE_MIN ? bad : poor)('disk space', seen, FREE_SPACE);
}

function syncsOf(directory: string): Finding {
  const folder = join(directory, `.relevo-doctor-${process.pid}`);
  let times: number[];
  try {
    mkdirSync(folder);
    times = timedSyncs(join(folder, 'log'));
  } catch (error) {
    return writeFinding(directory, (error as NodeJS.ErrnoException).code ?? String(error));
  } finally {
    if (existsSync(folder)) rmSync(folder, { recursive: true, force: true });
  }
  const [median = 0, worst = 0] = [times[Math.floor(times.length / 2)], times.at(-1)];
  const seen = `a sync takes ${median.toFixed(1)} ms (median) and ${worst.toFixed(1)} ms (slowest of ${SYNCS})`;
  if (median < SLOW_MS && worst < VERY_SLOW_MS) return well('disk latency', seen);
  const remedy = 'use a faster disk, or move other programs away from this one';
  return median < VERY_SLOW_MS
    ? poor('disk latency', seen, remedy)
    : bad('disk latency', seen, remedy);
}

/** Returns the duration of each sync in milliseconds, in ascending order. */
function timedSyncs(path: string): number[] {
  const file = openSync(path, 'w');
  try {
    const times = Array.from({ length: SYNCS }, () => {
      const began = performance.now();
      writeSync(file, LINE);
      fdatasyncSync(file);
      return performance.now() - began;
    });
    return times.sort((a, b) => a - b);
  } finally {
    closeSync(file);
  }
}
