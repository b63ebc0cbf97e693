/** A target keeps the files of an archive. It is a folder (here) or an S3 bucket (`s3.ts`). */
import { createReadStream, existsSync, statSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AtomicFile } from '../../../../runtime/lifecycle/atomic-file.js';

export interface Upload {
  readonly bytes: number;
  /** In hexadecimal. */
  readonly sha256: string;
  /** Each attempt calls this again. */
  open(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

export interface Target {
  list(): Promise<string[]>;
  /** Returns the size in bytes, or null if the file does not exist. */
  sizeOf(name: string): Promise<number | null>;
  read(name: string): AsyncIterable<Uint8Array>;
  /** Writes a file durably, and completely or not at all. Returns false, and changes nothing, if it exists. */
  create(name: string, upload: Upload): Promise<boolean>;
  remove(name: string): Promise<void>;
}

export const openFolder = (folder: string, signal: AbortSignal): Target => ({
  list: () => readdir(folder),
  sizeOf: (name) =>
    Promise.resolve(statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? null),
  read: (name) => createReadStream(join(folder, name), { signal }),
  remove: (name) => rm(join(folder, name), { force: true }),
  async create(name, upload) {
    if (existsSync(join(folder, name))) return false;
    const file = new AtomicFile(join(folder, name), { replaces: false });
    try {
      for await (const chunk of upload.open()) file.write(chunk);
      file.commit();
      return true;
    } finally {
      file.abandon();
    }
  },
});
