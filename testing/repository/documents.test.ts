/** Documents name many files. Files move, and nothing else would notice. */
import { basename } from 'node:path';
import { repositoryFiles, textOf } from './tree.js';

/** The TypeScript files that the text names in code marks, such as `core/router.ts`. */
function namedFiles(text: string): string[] {
  return [...text.matchAll(/`([\w./-]+\.ts)`/g)].flatMap(([, name]) => name ?? []);
}

test('each file that a document names exists', () => {
  const files = repositoryFiles();
  const names = new Set(files.map((file) => basename(file)));
  const exists = (name: string): boolean =>
    name.includes('/') ? files.some((file) => `/${file}`.endsWith(`/${name}`)) : names.has(name);
  const named = files
    .filter((file) => file.endsWith('.md'))
    .flatMap((document) => namedFiles(textOf(document)).map((name) => ({ document, name })));
  expect(named.length).toBeGreaterThan(100);
  expect(named.filter(({ name }) => !exists(name))).toEqual([]);
  expect(namedFiles('see `core/gone.ts` and `x.js`')).toEqual(['core/gone.ts']);
  expect(exists('core/gone.ts')).toBe(false);
});

test.each([
  ['what is achieved', '## Measurements'],
  ['what is not', '## Limits'],
  ['the architecture', '](docs/architecture.md)'],
  ['how to build and launch', 'npm start'],
  ['the parameters', '](.env.example)'],
  ['the set-up in the cloud', '](docs/ec2.md)'],
  ["a user's guide", '](docs/getting-started.md)'],
  ['references', '](https://raft.github.io/raft.pdf)'],
])('R66 the README has %s', (_topic, text) => {
  expect(textOf('README.md')).toContain(text);
});

test('no command of the README has a comment, which zsh and cmd.exe would pass on as arguments', () => {
  const blocks = textOf('README.md').match(/^```sh\n[^`]*/gm) ?? [];
  expect(blocks.join()).toContain('npm start');
  expect(blocks.filter((block) => /\s#/.test(block))).toEqual([]);
});
