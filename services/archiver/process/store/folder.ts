/** Keeps the files of an archive in a folder. */
import { createReadStream, existsSync, mkdirSync, statSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { DIRECTORY_MODE } from '#runtime/config/host/file-modes.js';
import { AtomicFile, syncDirectory, WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import {
  FileMissing,
  FileUnreadable,
  hasContent,
  type StoredFile,
  type Target,
  type Upload,
} from './target.js';

/**
 * This class never creates its root folder, because a missing root may be a disk that is not mounted. `create` throws
 * `WriteFailed`.
 */
export class Folder implements Target {
  readonly #root: string;
  readonly #signal: AbortSignal;

  constructor(root: string, signal: AbortSignal) {
    this.#root = root;
    this.#signal = signal;
  }

  list(): Promise<StoredFile[]> {
    return this.#list('');
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    try {
      yield* createReadStream(join(this.#root, name), { signal: this.#signal });
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code === 'EACCES') throw new FileUnreadable(message);
      throw code === 'ENOENT' ? new FileMissing(name) : error;
    }
  }

  async create(name: string, upload: Upload): Promise<boolean> {
    const path = join(this.#root, name);
    if (name.includes('/')) this.#makeFolder(dirname(path));
    if (existsSync(path)) {
      // An earlier attempt may have ended before this step.
      syncDirectory(dirname(path));
      return hasContent(this, name, upload);
    }
    const file = new AtomicFile(path, { replaces: false });
    try {
      for await (const chunk of upload.open()) {
        this.#signal.throwIfAborted();
        file.write(chunk);
      }
      // Another upload may have finished meanwhile.
      if (existsSync(path)) return await hasContent(this, name, upload);
      file.commit();
      return true;
    } finally {
      file.abandon();
    }
  }

  remove(name: string): Promise<void> {
    return rm(join(this.#root, name), { force: true });
  }

  async #list(prefix: string): Promise<StoredFile[]> {
    const groups: StoredFile[][] = [];
    for (const entry of await readdir(join(this.#root, prefix))) {
      const name = prefix + entry;
      const stats = statSync(join(this.#root, name), { throwIfNoEntry: false });
      if (stats?.isFile()) groups.push([{ name, bytes: stats.size }]);
      // Other folders, such as lost+found, are often unreadable.
      else if (stats?.isDirectory() && prefix === '' && entry.startsWith('life'))
        groups.push(await this.#list(`${name}/`));
    }
    return groups.flat();
  }

  #makeFolder(path: string): void {
    try {
      if (!existsSync(path)) mkdirSync(path, DIRECTORY_MODE);
      syncDirectory(this.#root);
    } catch (error) {
      throw new WriteFailed(path, error);
    }
  }
}
