/**
 * Checks the files of a running node each second, and before the node stops, because people open these files in
 * editors. This class also keeps the commit index in committed.json. With that file, the next start notices a log that
 * was shortened after the last check.
 */
import { constants } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { COMMITTED, encodeCommitted, type Owner } from '#core/storage/index.js';
import { FILE_MODE } from '#runtime/config/index.js';
import type { DirectoryClaim } from '#runtime/lifecycle/index.js';
import type { NodeDisk } from '../environment.js';
import type { KeysFile } from './keys-file.js';
import { startPolling } from '#runtime/lifecycle/polling.js';

const CHECK_INTERVAL_MS = 1_000;
const SAVE_INTERVAL_MS_MIN = 500;

export interface CheckedFiles {
  readonly directory: string;
  /** Has the id of the data directory, which committed.json contains. */
  readonly owner: Owner;
  /** This process's time-limited lock on the directory. */
  readonly claim: DirectoryClaim;
  readonly disk: NodeDisk;
  readonly keysFile: KeysFile;
  /** Called if a file cannot be repaired. The process must exit. */
  readonly fatal: (error: unknown) => void;
}

export class FileChecks {
  readonly #dependencies: CheckedFiles;
  readonly #stopPolling: () => void;
  readonly #closing = new AbortController();
  #checking: Promise<void> | null = null;
  #saving: Promise<void> | null = null;
  #commitIndex = 0;

  constructor(dependencies: CheckedFiles) {
    this.#dependencies = dependencies;
    this.#stopPolling = startPolling(CHECK_INTERVAL_MS, () => this.#check());
    this.#check();
  }

  /** Saves the last index that is committed and durable here, in the background. Call it after each event. */
  noteCommitted(index: number): void {
    if (index <= this.#commitIndex) return;
    this.#commitIndex = index;
    this.#saving ??= this.#saveCommitIndex();
  }

  /** Runs a last check. Rejects if a file cannot be repaired. */
  async close(): Promise<void> {
    this.#stopPolling();
    this.#closing.abort();
    await Promise.all([this.#checking, this.#saving]);
    await this.#dependencies.disk.check(/* isLast */ true);
  }

  #check(): void {
    const { disk, keysFile, fatal } = this.#dependencies;
    this.#checking ??= disk
      .check(/* isLast */ false)
      .then(() => keysFile.check())
      .catch(fatal)
      .finally(() => (this.#checking = null));
  }

  /** The write needs no sync and may fail: an older index is still committed, and recovery ignores a damaged file. */
  async #saveCommitIndex(): Promise<void> {
    const { directory, owner, claim } = this.#dependencies;
    const withoutTruncation = { flag: constants.O_WRONLY | constants.O_CREAT, mode: FILE_MODE };
    const { signal } = this.#closing;
    for (let index = 0; index < this.#commitIndex;) {
      index = this.#commitIndex;
      const line = encodeCommitted(owner, index);
      if (claim.isValid())
        await writeFile(join(directory, COMMITTED), line, withoutTruncation).catch(() => undefined);
      await pause(SAVE_INTERVAL_MS_MIN, undefined, { signal }).catch(() => undefined);
    }
    this.#saving = null;
  }
}
