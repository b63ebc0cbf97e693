/** An object store in memory, which counts what it is asked. */
import { crc32 } from '#core/storage/index.js';
import { Archive } from '#services/archiver/archive.js';
import { dispatch } from '#services/archiver/ports.js';
import type { Hash, Steps, StoreCalls } from '#services/archiver/ports.js';

export const LOCATION = 'archive';
/** As in S3. */
const FILES_PER_LISTING = 1_000;
const encoder = new TextEncoder();

/** A CRC stands in for SHA-256, with the same length. */
export function createHash(): Hash {
  let crc = 0;
  return {
    update(data) {
      const bytes = typeof data === 'string' ? encoder.encode(data) : data;
      crc = crc32(bytes, 0, bytes.length, crc);
      return this;
    },
    digest: () => crc.toString(16).padStart(64, '0'),
  };
}

const noUsage = () => ({
  lists: 0,
  listed: 0,
  gets: 0,
  puts: 0,
  deletes: 0,
  down: 0,
  up: 0,
});

export class MemoryStore {
  readonly files = new Map<string, Uint8Array>();
  readonly unreadable = new Set<string>();
  /** Requests, listed names, and bytes of files. */
  usage = noUsage();

  /** Returns the calls of a client. `prefix` is a folder with its slash, or empty. */
  open(prefix: string, readScratch: () => Uint8Array = () => new Uint8Array()): StoreCalls {
    const { files } = this;
    return {
      list: () => {
        this.usage.lists += Math.max(1, Math.ceil(files.size / FILES_PER_LISTING));
        this.usage.listed += files.size;
        return [...files]
          .filter(([name]) => name.startsWith(prefix))
          .map(([name, { length }]) => ({ name: name.slice(prefix.length), bytes: length }));
      },
      read: (name, _ahead, onChunk) => {
        const data = files.get(prefix + name);
        this.usage.gets += 1;
        if (this.unreadable.has(prefix + name)) return 'permission denied';
        for (
          let at = 0, size = 300;
          data !== undefined && at < data.length;
          at += size, size *= 4
        ) {
          this.usage.down += Math.min(size, data.length - at);
          if (!onChunk(data.subarray(at, at + size))) break;
        }
        return data !== undefined;
      },
      create: ({ name, sha256 }, content) => {
        const data = content === 'scratch' ? readScratch() : content;
        const stored = files.get(name) ?? data;
        this.usage.puts += 1;
        this.usage.up += data.length;
        files.set(name, stored);
        return createHash().update(stored).digest('hex') === sha256;
      },
      remove: (names) => {
        this.usage.deletes += names.length;
        for (const name of names) files.delete(name);
      },
    };
  }

  /** Runs a reader of one life, or with null of the whole location, at once and without faults. */
  read<Result>(life: string | null, reader: (archive: Archive) => Steps<Result>): Result {
    const prefix = life === null ? '' : `${life}/`;
    const ports = { store: this.open(prefix) };
    const steps = reader(new Archive(`${LOCATION}/${prefix}`, createHash));
    let next = steps.next();
    while (next.done !== true) next = steps.next(dispatch(ports, next.value));
    return next.value;
  }
}
