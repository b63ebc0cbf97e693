/** The cases follow from the files in this folder, so a new command can't be forgotten. */
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Command } from '../command.js';
import { COMMANDS } from './index.js';

const FOLDER = fileURLToPath(new URL('.', import.meta.url));
const FILES = readdirSync(FOLDER).filter((file) => !file.endsWith('.test.ts'));

const isCommand = (value: unknown): value is Command =>
  typeof value === 'object' && value !== null && 'usage' in value && 'run' in value;

test('every command in this folder is listed in index.ts', async () => {
  const modules = await Promise.all(FILES.map((file) => import(FOLDER + file) as Promise<object>));
  const found = modules.flatMap((module) => Object.values(module).filter(isCommand));
  // `completion` is made from the list itself.
  const names = [...found.map(({ name }) => name), 'completion'];
  expect(COMMANDS.map(({ name }) => name).sort()).toEqual(names.sort());
});
