/** A file on the simulated disk: what programs see, what is durable, and the records in between. */

export interface DiskChance {
  /** Uniform in [0, 1). */
  next(): number;
}

/** The request that caused a change: its number in order, and when it begins. */
export interface Moment {
  readonly number: number;
  readonly startAt: number;
}

/** A write, or a truncation to `size`. */
type FileRecord = Moment &
  (
    | { readonly kind: 'write'; readonly at: number; readonly data: Uint8Array }
    | { readonly kind: 'truncate'; readonly size: number }
  );

type Write = FileRecord & { readonly kind: 'write' };

/** The bytes of a write that fall into one sector. */
interface Part {
  readonly sector: number;
  readonly at: number;
  readonly data: Uint8Array;
}

export interface FileState {
  readonly durable: Uint8Array;
  readonly records: readonly FileRecord[];
  readonly cached?: Uint8Array;
  readonly failedSectors?: readonly number[];
}

/** The size of an atomic write. */
export const SECTOR_BYTES = 512;

/** For each operation of the disk. A recovery has about 30, so an eviction can come before it, in it, or after it. */
const EVICTION_CHANCE = 0.03;

/** A byte array that can grow. */
class Bytes {
  #buffer: Uint8Array;
  #size: number;

  constructor(contents: Uint8Array) {
    this.#buffer = contents.slice();
    this.#size = contents.length;
  }

  get size(): number {
    return this.#size;
  }

  contents(): Uint8Array {
    return this.#buffer.subarray(0, this.#size);
  }

  /** Fills new space with zeros. */
  resize(size: number): void {
    if (size > this.#buffer.length) {
      const grown = new Uint8Array(Math.max(size, this.#buffer.length * 2, 1024));
      grown.set(this.contents());
      this.#buffer = grown;
    } else if (size < this.#size) {
      this.#buffer.fill(0, size, this.#size);
    }
    this.#size = size;
  }

  put(at: number, data: Uint8Array): void {
    if (at + data.length > this.#size) this.resize(at + data.length);
    this.#buffer.set(data, at);
  }

  apply(record: FileRecord): void {
    if (record.kind === 'write') this.put(record.at, record.data);
    else this.resize(record.size);
  }
}

export class DiskFile {
  #seen: Bytes;
  #durable: Bytes;
  /** After a failed sync: what the cache has in place of `#durable`. Otherwise null. */
  #cached: Bytes | null;
  /** The sectors whose sync has failed. No later write reaches them, until a truncation frees them. */
  readonly #failedSectors: Set<number>;
  /** Changes that are not durable yet, in order. */
  #records: FileRecord[];

  constructor(state: FileState = { durable: new Uint8Array(0), records: [] }) {
    this.#durable = new Bytes(state.durable);
    this.#cached = state.cached === undefined ? null : new Bytes(state.cached);
    this.#failedSectors = new Set(state.failedSectors);
    this.#records = [...state.records];
    this.#seen = this.#rebuilt();
  }

  dump(): FileState {
    return {
      durable: this.#durable.contents().slice(),
      records: [...this.#records],
      ...(this.#cached !== null && { cached: this.#cached.contents().slice() }),
      ...(this.#failedSectors.size > 0 && { failedSectors: [...this.#failedSectors] }),
    };
  }

  get size(): number {
    return this.#seen.size;
  }

  contents(): Uint8Array {
    return this.#seen.contents();
  }

  /** The content that certainly survives a power failure now. Read-only. */
  get durable(): Uint8Array {
    return this.#durable.contents();
  }

  write(at: number, data: Uint8Array, { number, startAt }: Moment): void {
    this.#add({ kind: 'write', at, data, number, startAt });
  }

  truncate(size: number, { number, startAt }: Moment): void {
    if (size !== this.#seen.size) this.#add({ kind: 'truncate', size, number, startAt });
  }

  #add(record: FileRecord): void {
    this.#records.push(record);
    this.#seen.apply(record);
  }

  /** Completes a sync that was requested after record `upTo`. */
  sync(upTo: number): void {
    for (const record of this.#takeRecords(upTo)) {
      if (this.#failedSectors.size > 0) this.#syncAroundFailures(record);
      else {
        this.#durable.apply(record);
        this.#cached?.apply(record);
      }
    }
  }

  /**
   * Fails such a sync as Linux does: the written pages count as clean. Programs still read them, but no later sync
   * writes them, and the disk has zeros or the old bytes (Rebello et al., USENIX ATC 2020). Writing them again does
   * not help: ext4 in Linux 6.12 reports success, and still reads such blocks as zeros after the next mount.
   */
  failSync(upTo: number): void {
    for (const record of this.#takeRecords(upTo)) {
      if (record.kind === 'write')
        for (const { sector } of partsOf(record)) this.#failedSectors.add(sector);
      this.#syncAroundFailures(record);
    }
  }

  /** The cache gets the whole change, and the disk only its parts outside the failed sectors. */
  #syncAroundFailures(record: FileRecord): void {
    this.#cached ??= new Bytes(this.#durable.contents());
    this.#cached.apply(record);
    this.#durable.resize(this.#cached.size);
    if (record.kind === 'write') {
      for (const { at, data } of this.#arrivingParts(record)) this.#durable.put(at, data);
      return;
    }
    for (const sector of this.#failedSectors)
      if (sector * SECTOR_BYTES >= record.size) this.#failedSectors.delete(sector);
  }

  #arrivingParts(write: Write): Part[] {
    return partsOf(write).filter(({ sector }) => !this.#failedSectors.has(sector));
  }

  #takeRecords(upTo: number): FileRecord[] {
    const later = this.#records.findIndex(({ number }) => number > upTo);
    return this.#records.splice(0, later < 0 ? this.#records.length : later);
  }

  /** The cache may drop clean pages at any time. Programs then see what the disk has. */
  mayEvict(random: DiskChance): void {
    if (this.#cached === null || random.next() >= EVICTION_CHANCE) return;
    this.#evict();
  }

  #evict(): void {
    this.#cached = null;
    this.#seen = this.#rebuilt();
  }

  /** Removes changes that have not begun yet. */
  undo(now: number): void {
    const begun = this.#records.filter(({ startAt }) => startAt <= now);
    if (begun.length === this.#records.length) return;
    this.#records = begun;
    this.#seen = this.#rebuilt();
  }

  /**
   * Simulates a power failure. The file gets one of the lengths that it had. Each sector that was written contains the
   * old bytes, the new ones, a part of the new ones, or zeros if there was no data before. A sector that is being
   * rewritten keeps its old content.
   */
  crash(random: DiskChance): void {
    if (this.#cached !== null) this.#evict();
    const records = this.#records;
    this.#records = [];
    if (records.length === 0) return;
    const lengths = [this.#durable.size];
    for (const record of records) {
      lengths.push(record.kind === 'write' ? record.at + record.data.length : record.size);
    }
    const length = lengths[Math.floor(random.next() * lengths.length)] ?? 0;
    const left = this.#durable;
    for (const record of records) {
      if (record.kind !== 'write') continue;
      left.resize(Math.max(left.size, record.at + record.data.length));
      for (const part of this.#arrivingParts(record)) keepSome(left, part, random);
    }
    left.resize(length);
    this.#seen = new Bytes(left.contents());
  }

  spoil(at: number, data: Uint8Array): void {
    this.#durable.put(at, data);
    this.#evict();
  }

  #rebuilt(): Bytes {
    const bytes = new Bytes((this.#cached ?? this.#durable).contents());
    for (const record of this.#records) bytes.apply(record);
    return bytes;
  }
}

function partsOf({ at, data }: Write): Part[] {
  const parts: Part[] = [];
  const end = at + data.length;
  for (let from = at; from < end;) {
    const sector = Math.floor(from / SECTOR_BYTES);
    const to = Math.min(end, (sector + 1) * SECTOR_BYTES);
    parts.push({ sector, at: from, data: data.subarray(from - at, to - at) });
    from = to;
  }
  return parts;
}

function keepSome(left: Bytes, { at, data }: Part, random: DiskChance): void {
  const chance = random.next();
  if (chance >= 0.6) return;
  const kept = chance < 0.45 ? data.length : Math.floor(((chance - 0.45) / 0.15) * data.length);
  left.put(at, data.subarray(0, kept));
}
