/** The kept counter-examples. Each is the seed or the steps that replay one bug. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { Mutant } from '../../simulator/mutants/bug.js';
import { traceOfKept, type Kept } from './checkers/index.js';

const FOLDER = 'testing/mutants/kept';

const replayFile = ({ name }: Mutant): string => `${FOLDER}/${name}.json`;

/** Null: the bug has no kept counter-example. */
export function readKept(bug: Mutant): Kept | null {
  const file = replayFile(bug);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Kept) : null;
}

export function writeKept(bug: Mutant, kept: Kept): void {
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(replayFile(bug), `${JSON.stringify(kept, null, 2)}\n`);
}

/** Replays the counter-example, and describes each step. */
export function traceText(bug: Mutant, kept: Kept): string {
  const { name, what, rule, source, hunt } = bug;
  const seed = hunt.by === 'simulator' ? `, seed ${kept.number}, cut down` : '';
  const head = [
    name,
    what,
    `rule: ${rule}`,
    `source: ${source}`,
    `found by: ${hunt.by}${seed}`,
    '',
  ];
  return `${[...head, ...traceOfKept(bug, kept)].join('\n')}\n`;
}
