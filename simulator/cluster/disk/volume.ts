/**
 * The content of a simulated disk. Programs see the effect of an operation at once. Each effect is also recorded. When
 * a later sync completes, it makes the records durable.
 */
import type { DiskOperation, DiskResult } from '#core/storage/index.js';
import { DiskFile, type DiskChance, type FileState, type Moment } from './file.js';
import { DiskNames, type NamesState } from './names.js';

/** An active sync, and the records that it makes durable when it completes. */
type Sync = { readonly doneAt: number; readonly upTo: number } & (
  | { readonly file: number; readonly fails?: true }
  | { readonly directory: string }
);

/** The complete state, as serializable data. */
export interface VolumeState {
  readonly files: readonly (readonly [number, FileState])[];
  readonly names: NamesState;
  readonly syncs: readonly Sync[];
  readonly nextFile: number;
  readonly nextRecord: number;
}

/** The caller adds delays to its clock, so rounding can make them a little shorter. */
const ROUNDING_MS = 1e-6;

const BLANK: VolumeState = {
  files: [],
  names: { durable: [], changes: [] },
  syncs: [],
  nextFile: 1,
  nextRecord: 1,
};

export class DiskVolume {
  readonly #files: Map<number, DiskFile>;
  readonly names: DiskNames;
  #syncs: Sync[];
  #nextFile: number;
  #nextRecord: number;

  constructor(from: VolumeState = BLANK) {
    this.#files = new Map(from.files.map(([number, file]) => [number, new DiskFile(file)]));
    this.names = new DiskNames(from.names);
    this.#syncs = [...from.syncs];
    this.#nextFile = from.nextFile;
    this.#nextRecord = from.nextRecord;
  }

  dump(): VolumeState {
    return {
      files: [...this.#files].map(([number, file]) => [number, file.dump()] as const),
      names: this.names.dump(),
      syncs: [...this.#syncs],
      nextFile: this.#nextFile,
      nextRecord: this.#nextRecord,
    };
  }

  file(number: number): DiskFile | undefined {
    return this.#files.get(number);
  }

  /** The files as programs see them: names and contents, sorted by name. */
  files(): [string, Uint8Array][] {
    return this.names
      .all()
      .map(([path, file]): [string, Uint8Array] => [path, this.#bytes(file).slice()]);
  }

  /** The contents that certainly survive a power failure now, sorted by name. Read-only. */
  durable(beginning: string): Uint8Array[] {
    return this.names
      .durable(beginning)
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .flatMap(([, file]) => this.#files.get(file)?.durable ?? []);
  }

  /** Creates a durable file without a request, as an operator or a broken disk might; null removes it. */
  setFile(path: string, contents: Uint8Array | null): void {
    if (contents === null) {
      this.names.setFile(path, null);
      return;
    }
    const number = this.#nextFile++;
    this.#files.set(number, new DiskFile({ durable: contents.slice(), records: [] }));
    this.names.setFile(path, number);
  }

  /** Damages a file: replaces bytes on the disk itself. */
  spoil(path: string, at: number, data: Uint8Array): void {
    this.#files.get(this.names.find(path))?.spoil(at, data);
  }

  /** Applies all syncs that are complete by now, in the order of their submission. */
  settle(now: number): void {
    if (this.#syncs.length === 0) return;
    const waiting: Sync[] = [];
    for (const sync of this.#syncs) {
      if (sync.doneAt <= now + ROUNDING_MS) this.#makeDurable(sync);
      else waiting.push(sync);
    }
    this.#syncs = waiting;
  }

  /** Removes changes that have not begun yet. */
  undo(now: number): void {
    this.names.undo(now);
    for (const file of this.#files.values()) file.undo(now);
  }

  /** Forgets active syncs, because the process that requested them has died. The host continues. */
  abandonSyncs(): void {
    this.#syncs = [];
  }

  /**
   * Simulates a power failure. A random part of the data that was not synced survives, in sectors of 512 bytes and in
   * single changes of names.
   */
  crash(random: DiskChance): void {
    for (const sync of this.#syncs) {
      // An active sync may already be complete. Operations that waited for it were removed before.
      if (random.next() < 0.5) break;
      this.#makeDurable(sync);
    }
    this.#syncs = [];
    this.names.crash(random);
    const named = this.names.files();
    for (const [number, file] of this.#files) {
      if (named.has(number)) file.crash(random);
      else this.#files.delete(number);
    }
  }

  perform(operation: DiskOperation, startAt: number, doneAt: number): DiskResult {
    const at: Moment = { number: this.#nextRecord++, startAt };
    switch (operation.op) {
      case 'write-file': {
        const file = this.#create(operation.path, at);
        file.truncate(0, at);
        file.write(0, operation.data, at);
        return DONE;
      }
      case 'append':
      case 'append-sync': {
        const file = this.#create(operation.path, at);
        if (file.size !== operation.size) return misplaced(operation.path, file.size);
        file.write(operation.size, operation.data, at);
        return operation.op === 'append' ? DONE : this.#sync(operation.path, at, doneAt);
      }
      case 'sync':
        return this.#sync(operation.path, at, doneAt);
      case 'truncate': {
        const file = this.#files.get(this.names.find(operation.path));
        if (file === undefined) return missing(operation.path);
        file.truncate(operation.size, at);
        return DONE;
      }
      case 'sync-directory':
        this.#syncs.push({ directory: operation.path, upTo: at.number, doneAt });
        return DONE;
      case 'rename':
        if (this.names.find(operation.from) === 0) return missing(operation.from);
        this.names.rename(operation.from, operation.to, at);
        return DONE;
      case 'remove':
        this.names.remove(operation.path, at);
        return DONE;
      case 'make-directory':
        return DONE;
      case 'list':
        return { ok: true, names: this.names.list(operation.path) };
      case 'read': {
        const file = this.names.find(operation.path);
        const { offset, length } = operation;
        if (file === 0) return { ok: true, data: null };
        return { ok: true, data: this.#bytes(file).slice(offset, offset + length) };
      }
    }
  }

  /** Begins a sync that fails: see `DiskFile.failSync`. */
  failSync(path: string, doneAt: number): void {
    this.#syncs.push({
      file: this.names.find(path),
      fails: true,
      upTo: this.#nextRecord++,
      doneAt,
    });
  }

  mayEvict(random: DiskChance): void {
    for (const file of this.#files.values()) file.mayEvict(random);
  }

  #bytes(file: number): Uint8Array {
    return this.#files.get(file)?.contents() ?? new Uint8Array(0);
  }

  #create(path: string, at: Moment): DiskFile {
    const known = this.#files.get(this.names.find(path));
    if (known !== undefined) return known;
    const number = this.#nextFile++;
    const file = new DiskFile();
    this.#files.set(number, file);
    this.names.link(path, number, at);
    return file;
  }

  #sync(path: string, { number }: Moment, doneAt: number): DiskResult {
    const file = this.names.find(path);
    if (file === 0) return missing(path);
    this.#syncs.push({ file, upTo: number, doneAt });
    return DONE;
  }

  #makeDurable(sync: Sync): void {
    if ('directory' in sync) this.names.sync(sync.directory, sync.upTo);
    else if (sync.fails) this.#files.get(sync.file)?.failSync(sync.upTo);
    else this.#files.get(sync.file)?.sync(sync.upTo);
  }
}

const DONE: DiskResult = Object.freeze({ ok: true });

const missing = (path: string): DiskResult => ({
  ok: false,
  code: 'failed',
  message: `there is no ${path}`,
});

const misplaced = (path: string, size: number): DiskResult => ({
  ok: false,
  code: 'failed',
  message: `${path} has ${size} bytes, and another size was expected`,
});
