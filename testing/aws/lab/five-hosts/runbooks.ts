/** Takes commands from the text of the runbooks, so that the lab tests exactly what is documented. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '#testing/fault-injection/repository.js';

const FOLDER = join(REPOSITORY, 'docs/runbooks');

export interface Block {
  /** The name in the code fence: ```sh lab=NAME */
  readonly name: string;
  readonly lines: string;
}

/** Every marked block of a text. Blocks within lists are indented, their fences too. */
export function blocksOf(text: string): readonly Block[] {
  const fenced = /^( *)```[\w-]+ lab=([\w.-]+)\n([\s\S]*?)\n *```$/gm;
  return [...text.matchAll(fenced)].map(([, indent = '', name = '', lines = '']) => ({
    name,
    lines: lines.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  }));
}

export class Runbooks {
  readonly #blocks: readonly Block[];

  /** `files`: Markdown; by default the runbooks. */
  constructor(files: readonly string[] = readdirSync(FOLDER).map((name) => join(FOLDER, name))) {
    this.#blocks = files.flatMap((file) => blocksOf(readFileSync(file, 'utf8')));
  }

  /** Throws if no runbook has the block, or two have it. */
  take(name: string): string {
    const [found, ...more] = this.#blocks.filter((block) => block.name === name);
    if (found === undefined || more.length > 0)
      throw new Error(`expected exactly one block ${name}`);
    return found.lines;
  }
}
