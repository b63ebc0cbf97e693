/**
 * Reads a backup in parts, twice: first to check that it is complete, then to write the first state of a new cluster.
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

/** How many bytes are read at once. */
const PART_BYTES = 1024 * 1024;

export class BackupSource {
  readonly #file: string;
  readonly #progress: Progress;
  /** The checksum that the file had when it was first read. */
  #crc: number | null = null;

  constructor(file: string, progress: Progress) {
    this.#file = file;
    this.#progress = progress;
  }

  /** Throws a UsageError if the file is incomplete, or if its state is not valid. */
  check(): { readonly header: BackupHeader; readonly head: RestoredHead } {
    const check = new BackupCheck();
    const reader = backupReader(check);
    for (const part of this.#parts('checked')) reader.feed(part);
    const header = this.#headerOf(reader);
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

  /** The lines of the new state. */
  *lines(head: RestoredHead): Generator<string, void> {
    yield head.line;
    yield* this.keyLines(head);
    yield* tableLines(head);
  }

  /** The lines of the keys of the new state. Throws a UsageError if the file has changed since the check. */
  *keyLines(head: RestoredHead): Generator<string, void> {
    let lines: string[] = [];
    const reader = backupReader({
      begin: () => undefined,
      add: (text) => {
        const line = restoredLine(text, head);
        if (line !== null) lines.push(line);
      },
    });
    for (const part of this.#parts('restored')) {
      reader.feed(part);
      yield* lines;
      lines = [];
    }
    this.#headerOf(reader);
  }

  #headerOf(reader: LineFileReader<BackupHeader>): BackupHeader {
    const whole = reader.end();
    if (typeof whole === 'string')
      throw new UsageError(`${this.#file}: ${whole}; use another backup`);
    this.#crc ??= whole.crc;
    if (whole.crc === this.#crc) return whole.header;
    throw new UsageError(`${this.#file} was replaced while it was read; run this command again`);
  }

  *#parts(what: string): Generator<Uint8Array, void> {
    const file = this.#attempt(() => openSync(this.#file, 'r'));
    try {
      const { size } = fstatSync(file);
      const buffer = new Uint8Array(PART_BYTES);
      for (let at = 0; ;) {
        const from = at;
        const read = this.#attempt(() => readSync(file, buffer, 0, buffer.length, from));
        if (read === 0) return;
        at += read;
        yield buffer.subarray(0, read);
        this.#progress.moved(what, at, size);
      }
    } finally {
      closeSync(file);
    }
  }

  #attempt<Result>(step: () => Result): Result {
    try {
      return step();
    } catch (error) {
      throw new UsageError(`cannot read ${this.#file}: ${(error as Error).message}`);
    }
  }
}
