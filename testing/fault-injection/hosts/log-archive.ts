/**
 * Keeps a hard link to every segment of the log of a node. The node removes segments after a snapshot,
 * but the checks need the whole log.
 */
import { linkSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

const SEGMENT = /^\d+\.jsonl$/;

export class LogArchive {
  readonly #known = new Set<string>();

  constructor(
    private readonly logDirectory: string,
    readonly directory: string,
  ) {
    mkdirSync(directory, { recursive: true });
  }

  /** Links the current segments. If one disappears meanwhile, or the disk is full, the next call tries again. */
  collect(): void {
    for (const name of this.#segments()) {
      try {
        const file = join(this.logDirectory, name);
        const kept = `${String(statSync(file).ino)}-${name}`;
        if (this.#known.has(kept)) continue;
        linkSync(file, join(this.directory, kept));
        this.#known.add(kept);
      } catch {
        continue;
      }
    }
  }

  /** Call it after a power cut, which removes the links that were not synced. */
  forget(): void {
    this.#known.clear();
    for (const name of readdirSync(this.directory)) this.#known.add(name);
  }

  #segments(): string[] {
    try {
      return readdirSync(this.logDirectory).filter((name) => SEGMENT.test(name));
    } catch {
      return [];
    }
  }
}
