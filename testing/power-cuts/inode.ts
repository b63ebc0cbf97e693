/**
 * A file of the simulator's disk at one moment, with all contents that a power cut at that moment may
 * leave. Each sector that was written since the last sync may have any of its versions. The length may be any that the
 * file had, or a sector boundary in between. A write may also be torn at any byte.
 */
import { createHash } from 'node:crypto';
import { SECTOR_BYTES, type DiskFile, type FileState } from '#simulator/cluster/disk/file.js';

/**
 * The block size in bytes. A file system clears the rest of a block that it truncates, and may do so before the
 * truncation.
 */
const BLOCK_BYTES = 4096;

/** A content with its number. Equal numbers mean equal bytes. */
export interface Contents {
  readonly id: number;
  readonly bytes: Uint8Array;
}

/** Gives equal contents one number. */
export class Interner {
  readonly #known = new Map<string, Contents>();

  intern(bytes: Uint8Array): Contents {
    const hash = createHash('sha1').update(bytes).digest('base64');
    let contents = this.#known.get(hash);
    if (contents === undefined) {
      contents = { id: this.#known.size, bytes };
      this.#known.set(hash, contents);
    }
    return contents;
  }
}

export interface Possible {
  /** Each combination of sectors and length. The first is what programs see. */
  readonly whole: readonly Contents[];
  /** Torn writes that are not already in `whole`. */
  readonly torn: readonly Contents[];
  /** Not all combinations were generated. */
  readonly isCapped: boolean;
}

export class Inode {
  /** The content that programs see. */
  readonly seen: Uint8Array;
  readonly #durable: Uint8Array;
  readonly #changes: FileState['records'];
  #possible: Possible | null = null;

  constructor(file: DiskFile) {
    const { durable, records } = file.dump();
    this.seen = file.contents().slice();
    this.#durable = durable;
    this.#changes = records;
  }

  possible(interner: Interner, countMax: number): Possible {
    this.#possible ??= this.#combine(interner, countMax);
    return this.#possible;
  }

  #combine(interner: Interner, countMax: number): Possible {
    const found = new Map<number, Contents>();
    const add = (bytes: Uint8Array): void => {
      const contents = interner.intern(bytes);
      found.set(contents.id, contents);
    };
    add(this.seen);
    if (this.#changes.length === 0)
      return { whole: [...found.values()], torn: [], isCapped: false };
    const stages = this.#stages();
    const lengths = this.#lengths(stages);
    const size = Math.max(...lengths);
    const sectors = sectorsOf(stages, size);
    let isCapped = false;
    for (const length of lengths) {
      const used = sectors.filter(({ at }) => at < length);
      const count = used.reduce((product, { versions }) => product * versions.length, 1);
      isCapped ||= count > countMax;
      for (let choice = 0; choice < Math.min(count, countMax); choice++) {
        add(assembled(stages[0] ?? this.#durable, length, used, choice));
      }
    }
    const whole = [...found.values()];
    found.clear();
    const kept = Math.min(this.#durable.length, this.seen.length);
    for (let at = kept; at < this.seen.length; at++) add(this.seen.slice(0, at));
    for (const { id } of whole) found.delete(id);
    return { whole, torn: [...found.values()], isCapped };
  }

  /** The content after each change that the disk may hold. */
  #stages(): Uint8Array[] {
    const stages = [this.#durable];
    let size = this.#durable.length;
    for (const change of this.#changes) {
      const before = stages.at(-1) ?? this.#durable;
      if (change.kind === 'write') {
        stages.push(overwrite(before, change.at, change.data));
        size = Math.max(size, change.at + change.data.length);
      } else {
        const end = Math.ceil(change.size / BLOCK_BYTES) * BLOCK_BYTES;
        stages.push(before.slice().fill(0, change.size, Math.min(end, before.length)));
      }
    }
    return stages.map((stage) => padded(stage, size));
  }

  #lengths(stages: readonly Uint8Array[]): number[] {
    const lengths = new Set([this.#durable.length]);
    let size = this.#durable.length;
    for (const change of this.#changes) {
      const next = change.kind === 'write' ? change.at + change.data.length : change.size;
      if (change.kind === 'write') {
        const first = Math.ceil(Math.min(size, next) / SECTOR_BYTES) * SECTOR_BYTES;
        for (let at = first; at < next; at += SECTOR_BYTES) lengths.add(at);
      }
      lengths.add(next);
      size = next;
    }
    const most = stages[0]?.length ?? 0;
    return [...lengths].filter((length) => length <= most);
  }
}

function overwrite(bytes: Uint8Array, at: number, data: Uint8Array): Uint8Array {
  const result = padded(bytes, Math.max(bytes.length, at + data.length)).slice();
  result.set(data, at);
  return result;
}

function padded(bytes: Uint8Array, size: number): Uint8Array {
  if (bytes.length >= size) return bytes;
  const result = new Uint8Array(size);
  result.set(bytes);
  return result;
}

interface Sector {
  readonly at: number;
  readonly versions: readonly Uint8Array[];
}

/** The sectors of which there is more than one version. */
function sectorsOf(stages: readonly Uint8Array[], size: number): Sector[] {
  const sectors: Sector[] = [];
  for (let at = 0; at < size; at += SECTOR_BYTES) {
    const versions: Uint8Array[] = [];
    for (const stage of stages) {
      const version = stage.subarray(at, at + SECTOR_BYTES);
      if (!versions.some((known) => isEqual(known, version))) versions.push(version);
    }
    if (versions.length > 1) sectors.push({ at, versions });
  }
  return sectors;
}

function assembled(
  oldest: Uint8Array,
  length: number,
  sectors: readonly Sector[],
  choice: number,
): Uint8Array {
  const bytes = oldest.slice(0, length);
  let rest = choice;
  for (const { at, versions } of sectors) {
    const version = versions[rest % versions.length];
    rest = Math.floor(rest / versions.length);
    if (version !== undefined) bytes.set(version.subarray(0, length - at), at);
  }
  return bytes;
}

const isEqual = (one: Uint8Array, other: Uint8Array): boolean =>
  one.length === other.length && one.every((byte, at) => byte === other[at]);
