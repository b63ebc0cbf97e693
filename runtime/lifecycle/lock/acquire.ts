/**
 * Acquires the lock of a data directory, for a node or for a command that changes the directory.
 *
 * A record in the directory names its owner. If this process can prove that the owner is gone (liveness.ts), it takes the
 * directory at once. Otherwise it waits until the record stops changing, replaces the record, and waits again until the owner's
 * lease has expired. It compares only times of its own clock, so the clocks of hosts need not agree.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { open, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { StartRefused } from '../exit.js';
import { DirectoryLock, DirectoryLost, type LockTimes, type LockTarget } from './directory-lock.js';
import { probeSocket, isOnLocalDisk, socketAddress, readKernelId } from './liveness.js';
import { describeHolder, LOCK_FILE, readLock, type LockFile } from './record.js';
import { replaceFile } from '../replace-file.js';

export interface LockOptions {
  /** Called if another process takes the directory, after which this process must end. Without it, the caller checks the lease. */
  readonly onLost?: (error: DirectoryLost) => void;
  /**
   * Called before the directory is used if its previous owner may still live. It must ensure that the unfinished writes
   * of that owner do not end up in this process's files.
   */
  readonly fencePreviousOwner?: (directory: string) => Promise<void>;
  /** Called once, with the reason, if taking the directory needs a long wait. */
  readonly onWait?: (message: string) => void;
  /** Overrides the id of this kernel, so that a test can act as another host. */
  readonly kernel?: string | null;
  /** Overrides whether the directory is on a local file system. */
  readonly isLocal?: boolean;
  readonly times?: LockTimes;
}

/** Another process has the directory. */
export class DirectoryHeld extends StartRefused {
  override readonly name = 'DirectoryHeld';
  /** The process and its host, in words. */
  readonly holder: string;

  constructor(directory: string, { record }: LockFile) {
    super(
      `the data directory ${directory} is in use by ${describeHolder(record)}; ` +
        'stop that process first, or set DATA_DIR to another directory (but not to a copy of this one)',
    );
    this.holder = describeHolder(record);
  }
}

const DEFAULT_TIMES: LockTimes = {
  renewEveryMs: 1_000,
  leaseMs: 4_000,
  staleAfterMs: 5_000,
  takeoverWaitMs: 5_000,
};
const POLL_MS = 20;

/** Locks an existing directory. Throws DirectoryHeld if another process has it. */
export async function lockDirectory(
  directory: string,
  options: LockOptions = {},
): Promise<DirectoryLock> {
  const {
    kernel = readKernelId(),
    isLocal = await isOnLocalDisk(directory),
    times = DEFAULT_TIMES,
  } = options;
  const { dev: device } = await stat(directory);
  const handle = process.platform === 'linux' ? await open(directory, 'r') : null;
  const target: LockTarget = { directory, handle, kernel, device, isLocal, times };
  try {
    return await acquire(target, options);
  } catch (error) {
    await handle?.close();
    throw error;
  }
}

/** The content of lock.json, and since when it has not changed (ms of the monotonic clock). */
interface Observation {
  readonly text: string | null;
  readonly since: number;
}

async function acquire(target: LockTarget, options: LockOptions): Promise<DirectoryLock> {
  let observed: Observation | null = null;
  while (true) {
    const found = await readLock(target.directory);
    const owner = await probeOwner(found, target);
    const now = performance.now();
    if (owner === 'alive') throw new DirectoryHeld(target.directory, found);
    if (owner === 'gone') {
      const lock = await replaceRecord(target, found, 'gone', options);
      if (lock !== null) return lock;
    }
    if (observed === null) {
      observed = { text: found.text, since: now };
      if (owner === 'unknown') options.onWait?.(explainWait(target, found));
    } else if (observed.text !== found.text) {
      // The record has changed during the wait, so a live process is writing it.
      if (owner === 'unknown') throw new DirectoryHeld(target.directory, found);
      observed = { text: found.text, since: now };
    } else if (now - observed.since >= target.times.staleAfterMs) {
      const lock = await replaceRecord(target, found, 'stale', options);
      if (lock !== null) return lock;
    }
    await sleep(POLL_MS);
  }
}

type OwnerState = 'alive' | 'gone' | 'unknown';

async function probeOwner({ text, record }: LockFile, target: LockTarget): Promise<OwnerState> {
  const { directory, handle, kernel, device } = target;
  // Without identity.json, the directory has no data yet that two processes could damage.
  if (text === null) return existsSync(path.join(directory, 'identity.json')) ? 'unknown' : 'gone';
  if (record === null) return 'unknown';
  if (record.state === 'released') return 'gone';
  // The device must match too: through another mount of a network file system, the same kernel can't find the socket.
  const isSameMount =
    record.kernel !== null && record.kernel === kernel && record.device === device;
  // Only one kernel at a time can use a local file system. So the owner ran on this kernel, or on one that has stopped.
  const isSameDisk = record.isLocal && target.isLocal;
  if (!(isSameMount || isSameDisk) || record.socket === null) return 'unknown';
  const address = socketAddress(directory, handle?.fd ?? null, record.socket);
  const isListening = address === null ? null : await probeSocket(address);
  if (isListening === null) return 'unknown';
  // The socket may answer although the kernel id or the device differs, as it may in a container. Then the owner counts as
  // unknown, and the caller watches the record for renewals.
  if (isListening)
    return isSameMount || kernel === null || record.kernel === null ? 'alive' : 'unknown';
  // If the process died while it was still taking the directory, the owner before it may still be alive.
  return record.state === 'held' ? 'gone' : 'unknown';
}

/**
 * Writes a record for this process into a temporary file (the draft), and renames it to lock.json. Returns null if another
 * process was faster. If the owner is gone, all competitors derive the same draft name, so only one can create the file.
 */
async function replaceRecord(
  target: LockTarget,
  found: LockFile,
  owner: 'gone' | 'stale',
  options: LockOptions,
): Promise<DirectoryLock | null> {
  const { directory, times } = target;
  const token = randomBytes(8).toString('hex');
  const draft = path.join(
    directory,
    owner === 'gone' ? successorDraftName(found) : `lock-${token}.next`,
  );
  const lock = await DirectoryLock.createDraft(target, draft, token);
  if (lock === null) return null;
  try {
    const checkedAt = performance.now();
    const isUnchanged = (await readLock(directory)).text === found.text;
    if (isUnchanged && (await publishDraft(draft, directory))) {
      // If this process was paused between the check and the rename, it may have replaced the record of a newer owner.
      const isLate = performance.now() - checkedAt >= times.takeoverWaitMs;
      if (owner === 'stale' || isLate) {
        await waitOutPreviousLease(lock, times);
        await options.fencePreviousOwner?.(directory);
      }
      await lock.hold(options.onLost);
      await removeLeftovers(directory, found);
      return lock;
    }
  } catch (error) {
    if (!(error instanceof DirectoryLost)) throw error;
  }
  await lock.abandon();
  await rm(draft, { force: true });
  return null;
}

const successorDraftName = ({ record }: LockFile): string =>
  `lock-${record?.token ?? 'first'}.next`;

/** Renames the draft to lock.json. Returns false if another process has taken the directory, and has deleted the draft. */
async function publishDraft(draft: string, directory: string): Promise<boolean> {
  try {
    await replaceFile(draft, path.join(directory, LOCK_FILE));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}

/** Waits until the previous owner must have noticed its loss. Throws DirectoryLost if another process takes over. */
async function waitOutPreviousLease(
  lock: DirectoryLock,
  { renewEveryMs, takeoverWaitMs }: LockTimes,
): Promise<void> {
  const end = performance.now() + takeoverWaitMs;
  for (let left = takeoverWaitMs; left > 0; left = end - performance.now()) {
    await sleep(Math.min(renewEveryMs, left));
    await lock.renew();
  }
}

/** Removes the files that the previous owner could not remove. */
async function removeLeftovers(directory: string, found: LockFile): Promise<void> {
  const socket = found.record?.socket ?? null;
  for (const name of [successorDraftName(found), ...(socket === null ? [] : [socket])]) {
    await rm(path.join(directory, name), { force: true });
  }
}

function explainWait({ directory, times }: LockTarget, { text, record }: LockFile): string {
  const seconds = (times.staleAfterMs + times.takeoverWaitMs) / 1_000;
  const reason =
    text === null
      ? `${LOCK_FILE} is missing`
      : `${describeHolder(record)} used it last, and may still run`;
  return `${directory}: ${reason}. If ${LOCK_FILE} does not change, this process takes the directory after ${seconds} s`;
}
