/** The cases follow from the files in this folder, so a new command can't be forgotten. */
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Command } from '../command.js';
import { GROUPS } from '../command-groups.js';
import { loadCommands } from './index.js';

const COMMANDS = await loadCommands();
const namesOf = (commands: readonly Command[]) => commands.map(({ name }) => name);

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

test('the first page of the help lists each command, in the order of the table', () => {
  expect(GROUPS.flatMap(({ rows }) => rows.map(([name]) => name))).toEqual(namesOf(COMMANDS));
});

test('a name or an alias loads only its command, and any other word loads all', async () => {
  for (const { name, aliases = [] } of COMMANDS) {
    for (const word of [name, ...aliases])
      expect(namesOf(await loadCommands(word))).toEqual([name]);
  }
  expect(namesOf(await loadCommands('gte'))).toEqual(namesOf(COMMANDS));
});
