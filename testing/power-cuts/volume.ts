/**
 * The simulator's disk without a clock, for tests that try every result of a power cut instead of a random one. An
 * operation becomes visible with `begin`, and a sync takes effect with `finish`.
 */
import type { DiskOperation, DiskResult } from '#core/storage/index.js';
import { applyChange, parentOf, type NamesState } from '#simulator/cluster/disk/names.js';
import { DiskVolume, type VolumeState } from '#simulator/cluster/disk/volume.js';
import { Inode } from './inode.js';

/** The file number of a directory in `Paths`. */
const DIRECTORY = -1;
const ROOT = '.';
/** Each subset of the changes is tried, so their number must stay small. */
const NAME_CHANGES_MAX = 16;
const EMPTY = new Uint8Array(0);

/** File numbers by path. The path of a directory ends with a slash. */
type Paths = Map<string, number>;

export class Volume {
  readonly #disk: DiskVolume;
  /** A power cut can lose a new directory too. So the disk has an empty file in the place of each of these. */
  #directories = new Set<string>();
  /** The files that have not changed since their possible contents were computed. */
  #inodes = new Map<number, Inode>();

  constructor(state?: VolumeState) {
    this.#disk = new DiskVolume(state);
  }

  /** Creates a disk on which all these files are durable. */
  static holding(files: ReadonlyMap<string, Uint8Array>): Volume {
    const volume = new Volume();
    for (const [path, bytes] of files) {
      if (path.includes('/')) volume.#directories.add(parentOf(path));
      if (!path.endsWith('/')) volume.#disk.setFile(path, bytes);
    }
    for (const path of volume.#directories) volume.#disk.setFile(path, EMPTY);
    return volume;
  }

  copy(): Volume {
    const copy = new Volume(this.#disk.dump());
    copy.#directories = new Set(this.#directories);
    copy.#inodes = new Map(this.#inodes);
    return copy;
  }

  /** Applies the visible effect of the operation. Throws if the disk refuses it. */
  begin(operation: DiskOperation): void {
    if (operation.op === 'make-directory') this.#makeDirectory(operation.path);
    else if (operation.op === 'append-sync') this.#perform({ ...operation, op: 'append' });
    else if (!isSyncOrRead(operation)) this.#perform(operation);
  }

  /** Performs the sync or the read of an operation that has begun. */
  finish(operation: DiskOperation): DiskResult {
    if (operation.op === 'append-sync') return this.#perform({ op: 'sync', path: operation.path });
    return isSyncOrRead(operation) ? this.#perform(operation) : { ok: true };
  }

  /** Returns null for a directory. */
  inode(number: number): Inode | null {
    const file = this.#disk.file(number);
    if (file === undefined) return null;
    const inode = this.#inodes.get(number) ?? new Inode(file);
    this.#inodes.set(number, inode);
    return inode;
  }

  /** The paths that programs see. */
  seen(): Paths {
    const { durable, changes } = this.#disk.names.dump();
    return this.#pathsAfter(durable, changes);
  }

  /** Each set of paths that a power cut may leave. The first is the one that programs see. */
  *names(): Generator<Paths> {
    const { durable, changes } = this.#disk.names.dump();
    if (changes.length > NAME_CHANGES_MAX)
      throw new Error(`${changes.length} changes of names are not synced`);
    for (let subset = 2 ** changes.length - 1; subset >= 0; subset--) {
      yield this.#pathsAfter(
        durable,
        changes.filter((_, bit) => (subset & (1 << bit)) !== 0),
      );
    }
  }

  #pathsAfter(durable: NamesState['durable'], changes: NamesState['changes']): Paths {
    const names = new Map(durable);
    for (const change of changes) applyChange(names, change);
    const paths: Paths = new Map();
    for (const [path, number] of names) {
      if (this.#directories.has(path)) paths.set(`${path}/`, DIRECTORY);
      else if (parentOf(path) === ROOT || names.has(parentOf(path))) paths.set(path, number);
    }
    return paths;
  }

  #makeDirectory(path: string): void {
    if (path === ROOT || this.#directories.has(path)) return;
    this.#directories.add(path);
    this.#perform({ op: 'write-file', path, data: EMPTY });
  }

  #perform(operation: DiskOperation): DiskResult {
    if (operation.op === 'rename') {
      if (parentOf(operation.from) !== parentOf(operation.to))
        throw new Error(`${operation.from} is renamed across directories`);
    } else if (operation.op !== 'read') this.#inodes.delete(this.#disk.names.find(operation.path));
    if ('data' in operation) this.#makeDirectory(parentOf(operation.path));
    const result = this.#disk.perform(operation, 0, 0);
    if (!result.ok) throw new Error(result.message);
    this.#disk.settle(0);
    return result;
  }
}

const isSyncOrRead = ({ op }: DiskOperation): boolean =>
  ['sync', 'sync-directory', 'list', 'read'].includes(op);
