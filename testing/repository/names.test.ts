/** The scripts and files that package.json and the documents refer to must exist. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { PROGRAMS } from '../proof/programs.js';
import { packageJson, repositoryFiles, ROOT, textOf } from './tree.js';

const { scripts, bin } = packageJson();

/** The source of a built file: dist/core/raft/index.js is core/raft/index.ts. */
const sourceOf = (built: string): string =>
  built.replace(/^(\.\/)?dist\//, '').replace(/\.js$/, '.ts');

describe('names', () => {
  test('the files of the npm scripts and of the test programs exist', () => {
    const started = Object.values(scripts).flatMap((command) => command.match(/\S+\.js\b/g) ?? []);
    const missing = [...started, ...PROGRAMS.map(({ file }) => file)].filter(
      (file) => !existsSync(join(ROOT, file.startsWith('dist/') ? sourceOf(file) : file)),
    );
    expect(started).toContain('dist/testing/proof/main.js');
    expect(missing).toEqual([]);
  });

  test.each(Object.entries(bin))(
    'the command %s exists, and names Node as its interpreter',
    (_name, file) => {
      const source = file.replace(/.*lib\/bin\/(.*)\.mjs$/, 'scripts/package/$1.js');
      expect(textOf(source)).toMatch(/^#!\/usr\/bin\/env node\n/);
    },
  );

  test('every npm script and test program that a file names exists', () => {
    const known = [...Object.keys(scripts), ...PROGRAMS.map(({ name }) => `proof -- ${name}`)];
    const commands = repositoryFiles().flatMap((file) =>
      commandsIn(textOf(file)).map((name) => ({ file, name })),
    );
    expect(commands.map(({ name }) => name)).toEqual(
      expect.arrayContaining(['start', 'test', 'proof -- fuzz']),
    );
    expect(commands.filter(({ name }) => !known.includes(name))).toEqual([]);
  });
});

/** `npm start` and `npm test` are scripts too. */
function commandsIn(text: string): string[] {
  const commands = text.matchAll(
    /\bnpm (?:run (?:-s |--silent )?((?:proof -- )?[a-z](?:[\w:-]*\w)?)|(start|test)\b)/g,
  );
  return [...commands].map((match) => match[1] ?? match[2] ?? '');
}
