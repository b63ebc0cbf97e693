/**
 * Checks the files of a running node each second, and before it stops, because people open them in editors. It
 * also keeps the commit index in committed.json. With that file, the next start notices a log that was shortened
 * after the last check.
 */
import { constants } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { COMMITTED, encodeCommitted, type Owner } from '../../../../core/storage/index.js';
import { FILE_MODE } from '../../../../runtime/config/index.js';
import type { DirectoryLease } from '../../../../runtime/lifecycle/index.js';
import type { NodeDisk } from '../environment.js';
import type { KeysFile } from './keys-file.js';

const CHECK_MS = 1_000;
/** The least time between two writes of committed.json. */
const RECORD_MS = 500;

export interface CheckedFiles {
  readonly directory: string;
  readonly owner: Owner;
  readonly lease: DirectoryLease;
  readonly disk: NodeDisk;
  readonly keysFile: KeysFile;
  /** Called if a file cannot be repaired. The process must exit. */
  readonly fatal: (error: unknown) => void;
}

export class FileChecks {
  readonly #files: CheckedFiles;
  readonly #timer: NodeJS.Timeout;
  readonly #closing = new AbortController();
  #checking: Promise<void> | null = null;
  #recording: Promise<void> | null = null;
  #committed = 0;

  constructor(files: CheckedFiles) {
    this.#files = files;
    this.#timer = setInterval(() => this.#check(), CHECK_MS).unref();
    this.#check();
  }

  /** Plans to record the last index that is committed and durable here. It is cheap enough for each event. */
  noteCommitted(index: number): void {
    if (index <= this.#committed) return;
    this.#committed = index;
    this.#recording ??= this.#record();
  }

  /** Runs a last check. Rejects if a file cannot be repaired. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#closing.abort();
    await Promise.all([this.#checking, this.#recording]);
    await this.#files.disk.check(/* isLast */ true);
  }

  #check(): void {
    const { disk, keysFile, fatal } = this.#files;
    this.#checking ??= disk
      .check(/* isLast */ false)
      .then(() => keysFile.check())
      .catch(fatal)
      .finally(() => (this.#checking = null));
  }

  /** The write needs no sync and may fail: an older index is still true, and recovery ignores a damaged file. */
  async #record(): Promise<void> {
    const { directory, owner, lease } = this.#files;
    const inPlace = { flag: constants.O_WRONLY | constants.O_CREAT, mode: FILE_MODE };
    const { signal } = this.#closing;
    for (let index = 0; index < this.#committed;) {
      index = this.#committed;
      const line = encodeCommitted(owner, index);
      if (lease.isValid())
        await writeFile(join(directory, COMMITTED), line, inPlace).catch(() => undefined);
      await pause(RECORD_MS, undefined, { signal }).catch(() => undefined);
    }
    this.#recording = null;
  }
}
