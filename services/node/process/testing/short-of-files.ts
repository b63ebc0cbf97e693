/**
 * Test program: shows how a disk behaves while no file can be opened, and afterwards. Run it with a low limit of open
 * files, and a directory as argument.
 */
import { closeSync, openSync } from 'node:fs';
import process from 'node:process';
import type { DiskCompletion, DiskOperation, DiskLane } from '#core/storage/index.js';
import { FileDisk } from '../disk.js';

const [, , directory = ''] = process.argv;
const waited: string[] = [];
const results = new Map<number, DiskCompletion['result']>();
let wake: () => void = () => undefined;
const disk = new FileDisk(
  directory,
  (completions) => {
    for (const { id, result } of completions) results.set(id, result);
    wake();
  },
  undefined,
  (_, { message }) => {
    waited.push(message);
    wake();
  },
);
let lastId = 0;

const data = new TextEncoder().encode('a');
submit('log', { op: 'append', path: 'early.txt', size: 0, data });
submit('log', { op: 'sync', path: 'early.txt' });
await until(() => results.size === 2);
const taken = takeAllFiles();
const appended = submit('log', { op: 'append-sync', path: 'early.txt', size: 1, data });
const written = submit('snapshot', { op: 'write-file', path: 'later.txt', data });
const synced = submit('vote', { op: 'sync-directory', path: '.' });
const listed = submit('start', { op: 'list', path: '.' });
await until(() => waited.length === 3 && results.has(appended));
const whileShort = [...results.keys()];
for (const file of taken) closeSync(file);
await until(() => results.size === lastId);
const ids = { appended, written, synced, listed };
const after = Object.entries(ids).map(([name, id]) => [name, results.get(id)?.ok] as const);
// The lanes are independent, so they fail in any order.
waited.sort().reverse();
console.log(JSON.stringify({ waited, whileShort, after: Object.fromEntries(after) }));
await disk.close();

function submit(lane: DiskLane, operation: DiskOperation): number {
  lastId += 1;
  disk.submit({ id: lastId, lane, ...operation });
  return lastId;
}

function takeAllFiles(): number[] {
  const files: number[] = [];
  try {
    for (;;) files.push(openSync('/dev/null', 'r'));
  } catch {
    return files;
  }
}

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await new Promise<void>((resolve) => (wake = resolve));
}
