/** Pages name files and tests, and code names pages. All of them move, and nothing else would notice. */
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

test('each page that code, a message or an alert names exists', () => {
  const files = repositoryFiles();
  const named = files
    .filter((file) => /\.(?:tsx?|c?js|sh|ya?ml|proto)$/.test(file))
    .flatMap((file) => textOf(file).match(/(?<!\w\/)docs\/[\w/-]+\.md/g) ?? []);
  expect(named).toContain('docs/runbooks/data-full.md');
  expect(named.filter((page) => !files.includes(page))).toEqual([]);
});

/** The names of all tests and describe blocks, one on each line. */
function testNames(): string {
  const call = /\b(?:test|posixTest|it|describe)(?:\.each\([^]*?\))?\(\s*(['"`])(.*?)\1/g;
  return repositoryFiles()
    .filter((file) => /\.(test|topic)\.ts$/.test(file))
    .flatMap((file) => [...textOf(file).matchAll(call)].map(([, , name]) => name))
    .join('\n');
}

test.each([
  {
    page: 'docs/requirements.md',
    count: 68,
    onPage: /(?<=^- \*\*R)\d+/gm,
    inName: /(?<=\bR)\d+\b/g,
  },
  {
    page: 'docs/rules.md',
    count: 41,
    onPage: /^\d+(?=\. )/gm,
    inName: /(?<=\brules? (?:\d+(?:,| and) )*)\d+/g,
  },
])('each number in $page is in the name of a test', ({ page, count, onPage, inName }) => {
  const numbers = textOf(page).match(onPage) ?? [];
  const tested = new Set(testNames().match(inName));
  expect(numbers).toHaveLength(count);
  expect(numbers.filter((number) => !tested.has(number))).toEqual([]);
});
