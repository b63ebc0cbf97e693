/** Performs the archiver's `StoreCalls` on a folder or a bucket, and prefetches the files that a reader needs next. */
import { closeSync, createReadStream, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { FILE_MODE } from '#runtime/config/host/file-modes.js';
import { WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import type { StoreCalls } from '../ports.js';
import { FileMissing, FileUnreadable, type Target } from './store/target.js';
import { toFailure, type Async } from './driver.js';

/** A file in TMPDIR, which exists only while it has content. */
export class ScratchFile {
  #open: { readonly directory: string; readonly descriptor: number } | null = null;

  write(chunk: Uint8Array): void {
    try {
      if (this.#open === null) {
        const directory = mkdtempSync(join(tmpdir(), 'relevo-'));
        this.#open = { directory, descriptor: openSync(join(directory, 'base'), 'a', FILE_MODE) };
      }
      writeFileSync(this.#open.descriptor, chunk);
    } catch (error) {
      throw toFailure(new WriteFailed(`to ${tmpdir()} (TMPDIR)`, error));
    }
  }

  read(): AsyncIterable<Uint8Array> | Uint8Array[] {
    return this.#open === null ? [] : createReadStream(join(this.#open.directory, 'base'));
  }

  clear(): void {
    if (this.#open === null) return;
    closeSync(this.#open.descriptor);
    rmSync(this.#open.directory, { recursive: true, force: true });
    this.#open = null;
  }
}

export function createStorePort(target: Target, scratch = new ScratchFile()): Async<StoreCalls> {
  let prefetched = new Map<string, Promise<Uint8Array>>();
  const fetchFile = (name: string): Promise<Uint8Array> => {
    const content = buffer(target.read(name));
    // The error counts only if the file is needed.
    content.catch(() => undefined);
    return content;
  };
  return {
    list() {
      prefetched.clear();
      return target.list();
    },
    async read(name, ahead, onChunk) {
      const content = prefetched.get(name);
      prefetched = new Map(ahead.map((next) => [next, prefetched.get(next) ?? fetchFile(next)]));
      try {
        const chunks = content === undefined ? target.read(name) : [await content];
        for await (const chunk of chunks) if (!onChunk(chunk)) break;
        return true;
      } catch (error) {
        if (error instanceof FileMissing) return false;
        if (error instanceof FileUnreadable) return error.message;
        throw error;
      }
    },
    create({ name, bytes, sha256 }, content) {
      const open = () => (content === 'scratch' ? scratch.read() : [content]);
      return target.create(name, { bytes, sha256, open });
    },
    async remove(names) {
      await Promise.all(names.map((name) => target.remove(name)));
    },
  };
}
