/**
 * Reads a backup, or a snapshot file of a node, for `relevo restore` and `relevo recover`. The file may be larger than
 * the memory, so it is read in chunks and more than once: first to verify it, then to write the state of the new
 * cluster.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import {
  tableLines,
  BackupCheck,
  SnapshotMalformed,
  restoredLine,
  type RestoredHead,
} from '../../../../core/kv/index.js';
import {
  backupReader,
  type BackupHeader,
  type LineFileReader,
} from '../../../../core/storage/index.js';
import { UsageError } from '../exit-code.js';
import type { Progress } from '../output/progress.js';

const CHUNK_BYTES = 1024 * 1024;

export class BackupReader {
  readonly #file: string;
  readonly #progress: Progress;
  /** The checksum that the file had when it was first read. */
  #crc: number | null = null;

  constructor(file: string, progress: Progress) {
    this.#file = file;
    this.#progress = progress;
  }

  /**
   * Verifies the file, and throws a UsageError if it is incomplete or invalid. `header` is its first line. `head`
   * describes the restored state without its keys: the revision, the counts, the leases and the users.
   */
  check(): { readonly header: BackupHeader; readonly head: RestoredHead } {
    const check = new BackupCheck();
    const reader = backupReader(check);
    for (const chunk of this.#readChunks('checked')) reader.feed(chunk);
    const header = this.#finishPass(reader);
    try {
      return { header, head: check.restored() };
    } catch (error) {
      if (error instanceof SnapshotMalformed) {
        // The file has one more line than the state: the header.
        throw new UsageError(
          `${this.#file}, line ${error.line + 1}: it ${error.problem}; use another backup`,
        );
      }
      throw error;
    }
  }

  /** Yields all lines of the new cluster's state. `head` comes from `check`. */
  *lines(head: RestoredHead): Generator<string, void> {
    yield head.line;
    yield* this.keyLines(head);
    yield* tableLines(head);
  }

  /** Yields only the lines of the keys. Throws a UsageError if the file has changed since `check`. */
  *keyLines(head: RestoredHead): Generator<string, void> {
    let lines: string[] = [];
    const reader = backupReader({
      begin: () => undefined,
      add: (text) => {
        const line = restoredLine(text, head);
        if (line !== null) lines.push(line);
      },
    });
    for (const chunk of this.#readChunks('restored')) {
      reader.feed(chunk);
      yield* lines;
      lines = [];
    }
    this.#finishPass(reader);
  }

  /** Ends one pass over the file and returns its header. Throws a UsageError if the file is damaged or was replaced. */
  #finishPass(reader: LineFileReader<BackupHeader>): BackupHeader {
    const result = reader.end();
    // A string describes the damage.
    if (typeof result === 'string')
      throw new UsageError(`${this.#file}: ${result}; use another backup`);
    this.#crc ??= result.crc;
    if (result.crc === this.#crc) return result.header;
    throw new UsageError(`${this.#file} was replaced while it was read; run this command again`);
  }

  *#readChunks(progressLabel: string): Generator<Uint8Array, void> {
    const file = tryRead(this.#file, () => openSync(this.#file, 'r'));
    try {
      const { size } = fstatSync(file);
      const buffer = new Uint8Array(CHUNK_BYTES);
      for (let at = 0; ;) {
        const from = at;
        const read = tryRead(this.#file, () => readSync(file, buffer, 0, buffer.length, from));
        if (read === 0) return;
        at += read;
        yield buffer.subarray(0, read);
        this.#progress.update(progressLabel, at, size);
      }
    } finally {
      closeSync(file);
    }
  }
}

/** Runs `read`, and turns its failure into a UsageError that names the file. */
export function tryRead<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new UsageError(`cannot read ${path}: ${(error as Error).message}`);
  }
}
