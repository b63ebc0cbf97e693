/**
 * Takes a data directory for this process alone. A record in the directory names its owner. If this process can prove
 * that the owner is gone, it takes the directory at once. Otherwise it waits until the record stops changing, replaces
 * the record, and waits again until the owner must have noticed. It compares only times of its own clock.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { open, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { StartRefused } from '../exit.js';
import { DirectoryLock, DirectoryLost, type LockTimes, type Place } from './directory-lock.js';
import { answers, isOnLocalDisk, socketAddress, thisKernel } from './liveness.js';
import { holderOf, LOCK_FILE, readLock, type FoundLock } from './record.js';
import { replaceFile } from '../replace-file.js';

export interface LockOptions {
  /** Called if another process took the directory: this process must end. Default: the caller checks the lock. */
  readonly lost?: (error: DirectoryLost) => void;
  /**
   * Called before the directory is used if its previous owner may still live. It must ensure that the unfinished writes
   * of that owner do not end up in this process's files.
   */
  readonly takenFromSilence?: (directory: string) => Promise<void>;
  /** Called once, with the reason, if taking the directory needs a long wait. */
  readonly waits?: (message: string) => void;
  /** Default: the id of this kernel. */
  readonly kernel?: string | null;
  /** Whether the directory is on a local file system. Default: what the system says. */
  readonly isLocal?: boolean;
  readonly times?: LockTimes;
}

/** Another process has the directory. */
export class DirectoryHeld extends StartRefused {
  override readonly name = 'DirectoryHeld';
  /** The process and its host, in words. */
  readonly holder: string;

  constructor(directory: string, { record }: FoundLock) {
    super(
      `the data directory ${directory} is in use by ${holderOf(record)}; ` +
        'stop that process first, or set DATA_DIR to another directory (but not to a copy of this one)',
    );
    this.holder = holderOf(record);
  }
}

const TIMES: LockTimes = { signMs: 1_000, sureMs: 4_000, silentMs: 5_000, settleMs: 5_000 };
const POLL_MS = 20;

/** Locks an existing directory. Throws DirectoryHeld if another process has it. */
export async function lockDirectory(
  directory: string,
  options: LockOptions = {},
): Promise<DirectoryLock> {
  const {
    kernel = thisKernel(),
    isLocal = await isOnLocalDisk(directory),
    times = TIMES,
  } = options;
  const { dev: device } = await stat(directory);
  const folder = process.platform === 'linux' ? await open(directory, 'r') : null;
  const place: Place = { directory, folder, kernel, device, isLocal, times };
  try {
    return await take(place, options);
  } catch (error) {
    await folder?.close();
    throw error;
  }
}

interface Watch {
  readonly text: string | null;
  readonly since: number;
}

async function take(place: Place, options: LockOptions): Promise<DirectoryLock> {
  let watch: Watch | null = null;
  while (true) {
    const found = await readLock(place.directory);
    const owner = await ownerOf(found, place);
    const now = performance.now();
    if (owner === 'lives') throw new DirectoryHeld(place.directory, found);
    if (owner === 'gone') {
      const lock = await replace(place, found, 'gone', options);
      if (lock !== null) return lock;
    }
    if (watch === null) {
      watch = { text: found.text, since: now };
      if (owner === 'unknown') options.waits?.(waitingFor(place, found));
    } else if (watch.text !== found.text) {
      if (owner === 'unknown') throw new DirectoryHeld(place.directory, found);
      watch = { text: found.text, since: now };
    } else if (now - watch.since >= place.times.silentMs) {
      const lock = await replace(place, found, 'silent', options);
      if (lock !== null) return lock;
    }
    await sleep(POLL_MS);
  }
}

type Owner = 'lives' | 'gone' | 'unknown';

async function ownerOf({ text, record }: FoundLock, place: Place): Promise<Owner> {
  const { directory, folder, kernel, device } = place;
  // Without identity.json, the directory has no data yet that two processes could damage.
  if (text === null) return existsSync(path.join(directory, 'identity.json')) ? 'unknown' : 'gone';
  if (record === null) return 'unknown';
  if (record.state === 'released') return 'gone';
  // The device must match too: through another mount of a network file system, the same kernel can't find the socket.
  const isNear = record.kernel !== null && record.kernel === kernel && record.device === device;
  // Only one kernel at a time can use a local file system. So the owner ran on this kernel, or on one that has stopped.
  const isSameDisk = record.isLocal && place.isLocal;
  if (!(isNear || isSameDisk) || record.socket === null) return 'unknown';
  const address = socketAddress(directory, folder?.fd ?? null, record.socket);
  const answered = address === null ? null : await answers(address);
  if (answered === null) return 'unknown';
  // A container may have a boot id of its own. Then the renewals decide, as for another host.
  if (answered) return isNear || kernel === null || record.kernel === null ? 'lives' : 'unknown';
  return record.state === 'held' ? 'gone' : 'unknown';
}

/**
 * Replaces the record that was found with one of this process. Returns null if another process was faster. If the owner
 * is gone, the name of the draft file follows from the old record. So only one of several processes can create it.
 */
async function replace(
  place: Place,
  found: FoundLock,
  owner: 'gone' | 'silent',
  options: LockOptions,
): Promise<DirectoryLock | null> {
  const { directory, times } = place;
  const token = randomBytes(8).toString('hex');
  const draft = path.join(directory, owner === 'gone' ? draftAfter(found) : `lock-${token}.next`);
  const lock = await DirectoryLock.draft(place, draft, token);
  if (lock === null) return null;
  try {
    const looked = performance.now();
    const isUnchanged = (await readLock(directory)).text === found.text;
    if (
      isUnchanged &&
      (await replaceFile(draft, path.join(directory, LOCK_FILE)).then(yes, isGone))
    ) {
      // If this process was paused between the check and the rename, it may have replaced the record of a newer owner.
      const isLate = performance.now() - looked >= times.settleMs;
      if (owner === 'silent' || isLate) {
        await settle(lock, times);
        await options.takenFromSilence?.(directory);
      }
      await lock.hold(options.lost);
      await removeLeftovers(directory, found);
      return lock;
    }
  } catch (error) {
    if (!(error instanceof DirectoryLost)) throw error;
  }
  await lock.withdraw();
  await rm(draft, { force: true });
  return null;
}

const draftAfter = ({ record }: FoundLock): string => `lock-${record?.token ?? 'first'}.next`;

const yes = (): boolean => true;

/** Another process has deleted the draft as a leftover. It may do so after it has taken the directory. */
function isGone(error: NodeJS.ErrnoException): boolean {
  if (error.code === 'ENOENT') return false;
  throw error;
}

/** Waits until the previous owner must have noticed its loss. Throws DirectoryLost if another process takes over. */
async function settle(lock: DirectoryLock, { signMs, settleMs }: LockTimes): Promise<void> {
  const end = performance.now() + settleMs;
  for (let left = settleMs; left > 0; left = end - performance.now()) {
    await sleep(Math.min(signMs, left));
    await lock.renew();
  }
}

/** Removes the files that the previous owner could not remove. */
async function removeLeftovers(directory: string, found: FoundLock): Promise<void> {
  const socket = found.record?.socket ?? null;
  for (const name of [draftAfter(found), ...(socket === null ? [] : [socket])]) {
    await rm(path.join(directory, name), { force: true });
  }
}

function waitingFor({ directory, times }: Place, { text, record }: FoundLock): string {
  const seconds = (times.silentMs + times.settleMs) / 1_000;
  const why =
    text === null
      ? `${LOCK_FILE} is missing`
      : `${holderOf(record)} used it last, and may still run`;
  return `${directory}: ${why}. If ${LOCK_FILE} does not change, this process takes the directory after ${seconds} s`;
}
