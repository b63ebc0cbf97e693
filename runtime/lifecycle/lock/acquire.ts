/**
 * Acquires the lock of a data directory, for a node or for a command that changes the directory.
 *
 * The record in lock.json names the holder, which rewrites the record periodically. Each rewrite renews the holder's
 * claim: the right to use the directory for a limited time. A Unix socket often proves that the holder is alive or gone
 * (liveness.ts), and this process then fails or takes the lock at once. Without such proof, this process watches the
 * record, and fails if the record changes. If the record stays the same, this process replaces it, and waits until the
 * old claim has expired.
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
  /**
   * Called if another process takes the directory, after which this process must end. Without this callback, the caller
   * must check the claim.
   */
  readonly onLost?: (error: DirectoryLost) => void;
  /**
   * Called before first use if the previous holder may be alive. The callback must keep that holder's late
   * writes out of our files.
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

export class DirectoryHeld extends StartRefused {
  override readonly name = 'DirectoryHeld';
  /** For example "process 42 on host-a". */
  readonly holder: string;

  constructor(directory: string, { record }: LockFile) {
    super(
      `the data directory ${directory} is in use by ${describeHolder(record)}; ` +
        'stop that process first. If it is another node, give each node its own DATA_DIR (but not a copy of this one)',
    );
    this.holder = describeHolder(record);
  }
}

/** Each process measures these durations on its own clock, so the clocks of hosts need not agree. */
const DEFAULT_TIMES: LockTimes = {
  renewEveryMs: 1_000,
  // Several times `renewEveryMs`, so that one slow renewal does not interrupt the holder.
  claimMs: 4_000,
  // How long an unchanged record is watched. Several times `renewEveryMs`, so that a healthy holder keeps its lock.
  staleAfterMs: 5_000,
  // Safety requires more than `claimMs`: the old holder may have renewed just before its record was replaced.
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
    const lockFile = await readLock(target.directory);
    const holderState = await probeHolder(lockFile, target);
    const now = performance.now();
    if (holderState === 'alive') throw new DirectoryHeld(target.directory, lockFile);
    if (holderState === 'gone') {
      const lock = await replaceRecord(target, lockFile, 'gone', options);
      if (lock !== null) return lock;
    }
    if (observed === null) {
      observed = { text: lockFile.text, since: now };
      if (holderState === 'unknown') options.onWait?.(explainWait(target, lockFile));
    } else if (observed.text !== lockFile.text) {
      // A live process is writing the record. If that process is already gone, start to watch again.
      if (holderState === 'unknown') throw new DirectoryHeld(target.directory, lockFile);
      observed = { text: lockFile.text, since: now };
    } else if (now - observed.since >= target.times.staleAfterMs) {
      const lock = await replaceRecord(target, lockFile, 'stale', options);
      if (lock !== null) return lock;
    }
    await sleep(POLL_MS);
  }
}

type HolderState = 'alive' | 'gone' | 'unknown';

async function probeHolder({ text, record }: LockFile, target: LockTarget): Promise<HolderState> {
  const { directory, handle, kernel, device } = target;
  // Without identity.json, the directory has no data yet that two processes could damage.
  if (text === null) return existsSync(path.join(directory, 'identity.json')) ? 'unknown' : 'gone';
  if (record === null) return 'unknown';
  if (record.state === 'released') return 'gone';
  // The device must match too: through another mount of a network file system, the same kernel can't find the socket.
  const isSameMount =
    record.kernel !== null && record.kernel === kernel && record.device === device;
  // Only one kernel at a time can use a local file system. So the holder ran on this kernel, or on a kernel that has
  // stopped.
  const isSameDisk = record.isLocal && target.isLocal;
  if (!(isSameMount || isSameDisk) || record.socket === null) return 'unknown';
  const address = socketAddress(directory, handle?.fd ?? null, record.socket);
  const isListening = address === null ? null : await probeSocket(address);
  if (isListening === null) return 'unknown';
  // The socket may answer although the kernel id or the device differs, as it may in a container.
  // Then the holder counts as unknown, and the caller watches the record for renewals.
  if (isListening)
    return isSameMount || kernel === null || record.kernel === null ? 'alive' : 'unknown';
  // If the process died while it was still taking the directory, the holder before it may still be alive.
  return record.state === 'held' ? 'gone' : 'unknown';
}

/**
 * Writes our record to a temporary file (the draft), and renames it to lock.json. Returns null if another process won.
 */
async function replaceRecord(
  target: LockTarget,
  lockFile: LockFile,
  holderState: 'gone' | 'stale',
  options: LockOptions,
): Promise<DirectoryLock | null> {
  const { directory, times } = target;
  const token = randomBytes(8).toString('hex');
  // If the holder is gone, all competitors derive the same name, so only one can create the draft.
  // A stale record needs a unique name, because a crashed competitor may have left that shared name behind.
  const draftPath = path.join(
    directory,
    holderState === 'gone' ? successorDraftName(lockFile) : `lock-${token}.next`,
  );
  const lock = await DirectoryLock.createDraft(target, draftPath, token);
  if (lock === null) return null;
  try {
    const checkedAt = performance.now();
    const isUnchanged = (await readLock(directory)).text === lockFile.text;
    if (isUnchanged && (await publishDraft(draftPath, directory))) {
      // If this process was paused between the check and the rename, it may have replaced the record of a newer holder.
      const wasPaused = performance.now() - checkedAt >= times.takeoverWaitMs;
      if (holderState === 'stale' || wasPaused) {
        await waitOutPreviousClaim(lock, times);
        await options.fencePreviousOwner?.(directory);
      }
      await lock.hold(options.onLost);
      await removeLeftovers(directory, lockFile);
      return lock;
    }
  } catch (error) {
    if (!(error instanceof DirectoryLost)) throw error;
  }
  await lock.abandon();
  await rm(draftPath, { force: true });
  return null;
}

const successorDraftName = ({ record }: LockFile): string =>
  `lock-${record?.token ?? 'first'}.next`;

/**
 * Renames the draft to lock.json. Returns false if another process has taken the directory, and has deleted the draft.
 */
async function publishDraft(draftPath: string, directory: string): Promise<boolean> {
  try {
    await replaceFile(draftPath, path.join(directory, LOCK_FILE));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}

/**
 * Renews during the wait, so that our record does not look stale. Throws DirectoryLost if another process takes over.
 */
async function waitOutPreviousClaim(
  lock: DirectoryLock,
  { renewEveryMs, takeoverWaitMs }: LockTimes,
): Promise<void> {
  const end = performance.now() + takeoverWaitMs;
  for (let remainingMs = takeoverWaitMs; remainingMs > 0; remainingMs = end - performance.now()) {
    await sleep(Math.min(renewEveryMs, remainingMs));
    await lock.renew();
  }
}

async function removeLeftovers(directory: string, lockFile: LockFile): Promise<void> {
  const socket = lockFile.record?.socket ?? null;
  for (const name of [successorDraftName(lockFile), ...(socket === null ? [] : [socket])]) {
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
