/** Takes commands from the text of the pages, so that the lab tests exactly what is documented. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '#testing/fault-injection/repository.js';

/** The pages that have commands for the hosts of install.sh. */
export const PAGES = [
  'docs/ec2.md',
  'docs/operate.md',
  'docs/tls.md',
  'docs/backup.md',
  'docs/production.md',
];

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

export class Pages {
  readonly #blocks = PAGES.flatMap((page) =>
    blocksOf(readFileSync(join(REPOSITORY, page), 'utf8')),
  );

  /** Throws if no page has the block, or two have it. */
  take(name: string): string {
    const [found, ...more] = this.#blocks.filter((block) => block.name === name);
    if (found === undefined || more.length > 0)
      throw new Error(`expected exactly one block ${name}`);
    return found.lines;
  }
}
