/** Writes backups: the lines, and where they go, which is a file or standard output. */
import { createHash } from 'node:crypto';
import {
  closeSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  renameSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { FILE_MODE } from '../../../runtime/config/index.js';
import {
  backupHead,
  tableLines,
  keyLine,
  type BackupTables,
  type Pair,
} from '../../../core/kv/index.js';
import { backupWriter, type LineFileWriter } from '../../../core/storage/index.js';
import { syncDirectory } from './directory.js';
import { UsageError } from './exit-code.js';
import type { Output } from './environment.js';

export interface BackupOutput {
  write(part: Uint8Array): void;
  /** Discards everything that was written. Throws if that is not possible. */
  restart(): void;
  /** The backup is complete. */
  end(): void;
  /** The backup will not be completed. */
  abandon(): void;
}

/** The file appears only when it is complete and on disk. */
export class BackupFile implements BackupOutput {
  readonly #path: string;
  readonly #unfinished: string;
  readonly #file: number;
  #size = 0;

  constructor(path: string) {
    this.#path = path;
    this.#unfinished = `${path}.tmp`;
    // An existing file would keep its mode and its owner.
    rmSync(this.#unfinished, { force: true });
    this.#file = openSync(this.#unfinished, 'wx', FILE_MODE);
  }

  write(part: Uint8Array): void {
    for (let at = 0; at < part.length;) {
      at += writeSync(this.#file, part, at, part.length - at, this.#size + at);
    }
    this.#size += part.length;
  }

  restart(): void {
    ftruncateSync(this.#file, 0);
    this.#size = 0;
  }

  end(): void {
    fsyncSync(this.#file);
    closeSync(this.#file);
    renameSync(this.#unfinished, this.#path);
    syncDirectory(dirname(this.#path));
  }

  abandon(): void {
    closeSync(this.#file);
    rmSync(this.#unfinished, { force: true });
  }
}

export class BackupStream implements BackupOutput {
  readonly #stdout: Output;
  #isEmpty = true;

  constructor(stdout: Output) {
    this.#stdout = stdout;
  }

  write(part: Uint8Array): void {
    this.#isEmpty = false;
    this.#stdout.write(part);
  }

  restart(): void {
    if (this.#isEmpty) return;
    throw new UsageError(
      'the connection to the node was lost, and the backup cannot start again on standard output; discard the output, ' +
        'and take another backup',
    );
  }

  end(): void {
    // Nothing to do: the footer shows the reader that the backup is complete.
  }

  abandon(): void {
    // Nothing to do: without a footer, the output is not a valid backup.
  }
}

/** Writes the keys as they arrive, and keeps none of them in memory. */
export class BackupWriter {
  readonly #output: BackupOutput;
  readonly #clusterId: string;
  #lines: LineFileWriter | null = null;
  #hash = createHash('sha256');
  #expected = 0;
  keys = 0;
  /** Some of the keys have a lease. */
  hasLeases = false;
  bytes = 0;

  constructor(output: BackupOutput, clusterId: string) {
    this.#output = output;
    this.#clusterId = clusterId;
  }

  /** Starts the backup, or starts it again. `keys`: how many will follow. */
  begin(revision: number, keys: number): void {
    if (this.#lines !== null) this.#output.restart();
    this.#hash = createHash('sha256');
    this.#expected = keys;
    this.keys = 0;
    this.bytes = 0;
    const takenAt = new Date().toISOString();
    this.#lines = backupWriter({ clusterId: this.#clusterId, takenAt });
    this.#write(this.#lines.add(backupHead(revision, keys)));
  }

  add(pairs: readonly Pair[]): void {
    this.hasLeases ||= pairs.some(({ lease }) => lease !== 0);
    this.addLines(pairs.map(keyLine));
  }

  /** Adds keys that are lines already. */
  addLines(lines: Iterable<string>): void {
    for (const line of lines) {
      this.#write(this.#lines?.add(line));
      this.keys += 1;
    }
  }

  /** Adds the rest, after all keys. */
  addTables(tables: BackupTables): void {
    for (const line of tableLines(tables)) this.#write(this.#lines?.add(line));
  }

  /** Returns the SHA-256 of the backup, in hexadecimal. */
  end(): string {
    if (this.#lines === null || this.keys !== this.#expected) {
      throw new UsageError(
        `received ${this.keys} keys instead of ${this.#expected}; take another backup`,
      );
    }
    this.#write(this.#lines.end());
    this.#output.end();
    return this.#hash.digest('hex');
  }

  #write(part: Uint8Array | null | undefined): void {
    if (!part) return;
    this.#output.write(part);
    this.#hash.update(part);
    this.bytes += part.length;
  }
}
