/**
 * Implements `npm run scenario -- --save DIR`. It copies the data files and logs of all nodes before and after each
 * restart, so that a student can compare them.
 */
import { copyFile, mkdir, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { DIRECTORY_MODE } from '#runtime/config/index.js';

interface ArchivedNode {
  readonly name: string;
  readonly dataDirectory: string;
}

export class FileArchiver {
  #count = 0;
  /** Nodes that have restarted since the last copy. */
  readonly #restarted: string[] = [];

  /** The copies go to `directory`. If it is null, nothing is copied. */
  constructor(
    private readonly directory: string | null,
    private readonly nodes: readonly ArchivedNode[],
    private readonly logDirectory: string,
  ) {}

  restarted(name: string): void {
    this.#restarted.push(name);
  }

  /** Copies the files after restarts. Call it when the restarted nodes are stable again. */
  async afterRestarts(): Promise<void> {
    for (const name of this.#restarted.splice(0)) await this.save(`after-start-${name}`);
  }

  /**
   * Copies everything to a directory such as `01-before-kill-ada/`, with a subdirectory for each node and one for the
   * logs.
   */
  async save(occasion: string): Promise<void> {
    if (this.directory === null) return;
    this.#count += 1;
    const target = join(this.directory, `${String(this.#count).padStart(2, '0')}-${occasion}`);
    for (const { name, dataDirectory } of this.nodes) {
      await copyTree(dataDirectory, join(target, name));
    }
    await copyTree(this.logDirectory, join(target, 'logs'));
  }
}

/** Copies regular files. Skips files that disappear, because a running node replaces its files. */
async function copyTree(from: string, to: string): Promise<void> {
  const entries = await readdir(from, { recursive: true, withFileTypes: true }).catch(() => []);
  for (const file of entries.filter((entry) => entry.isFile())) {
    const source = join(file.parentPath, file.name);
    const target = join(to, source.slice(from.length));
    await mkdir(dirname(target), { recursive: true, mode: DIRECTORY_MODE });
    await copyFile(source, target).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    });
  }
}
