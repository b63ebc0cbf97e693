/**
 * Reads the indexes and terms of a real node's log from its files (core/storage/FORMAT.md), for the conditions `log`
 * and `logs` of a scenario. This also works while the node is down.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogView } from '#simulator/scenarios/index.js';

const ENTRY = /^\{"index":(\d+),"term":(\d+),/;

/** Ignores an incomplete last line, because the node may be writing it. */
export async function readLog(dataDirectory: string): Promise<LogView> {
  const directory = join(dataDirectory, 'log');
  const names = await readdir(directory).catch((): string[] => []);
  const entries = new Map<number, number>();
  for (const name of names.filter((each) => /^\d{20}\.jsonl$/.test(each)).sort()) {
    const text = await readFile(join(directory, name), 'utf8').catch(() => '');
    for (const line of text.slice(0, text.lastIndexOf('\n') + 1).split('\n')) {
      const [, index, term] = ENTRY.exec(line) ?? [];
      if (index !== undefined && term !== undefined) entries.set(Number(index), Number(term));
    }
  }
  const indexes = [...entries.keys()].sort((a, b) => a - b);
  return {
    firstIndex: indexes[0] ?? 1,
    terms: indexes.map((index) => entries.get(index) ?? 0),
  };
}
