/** Every kind of line that a node writes is documented: for users, for developers, and in the data directory itself. */
import { BOOKKEEPING_CODECS } from '../../core/kv/commands/command-text.js';
import { WRITES } from '../../core/kv/operations/table.js';
import { repositoryFiles, textOf } from './tree.js';

const DOCUMENTS = [
  'docs/files.md',
  'core/storage/FORMAT.md',
  'core/storage/recovery/initialise.ts',
];

function namesIn(files: readonly string[], pattern: RegExp): string[] {
  const names = files.flatMap((file) => [...textOf(file).matchAll(pattern)]);
  return [...new Set(names.flatMap(([, name]) => name ?? []))];
}

const sourcesIn = (folder: string): string[] =>
  repositoryFiles().filter((file) => new RegExp(`^${folder}/[\\w/-]+\\.ts$`).test(file));

/** The first member of each line, from the code that writes it. */
const lineKinds = (): string[] => [
  ...namesIn(sourcesIn('core/storage'), /\bseal\('([\w-]+)'/g),
  ...namesIn(['core/storage/snapshot/line-file.ts'], /`\{"([\w-]+)":/g),
  ...namesIn(
    ['core/kv/snapshot/state-lines.ts', 'core/kv/snapshot/auth-lines.ts'],
    /`\{"([\w-]+)":/g,
  ),
  'index',
  'key',
  'key64',
  'lock',
];

/** The member after the term of each entry. */
const entryKinds = (): string[] => [
  ...namesIn(['core/storage/log/entry-line.ts'], /^const \w+ = '"([\w-]+)":/gm),
  ...Object.values(BOOKKEEPING_CODECS).map(({ name }) => name),
];

const WRITE_KINDS = WRITES.map(({ kind }) => kind);

function unexplained(text: string, entries = entryKinds()): string[] {
  const hasEntry = (kind: string): boolean => new RegExp(`[ \`]"${kind}":`).test(text);
  return [
    ...lineKinds().filter((kind) => !text.includes(`{"${kind}":`)),
    ...entries.filter((kind) => !hasEntry(kind)),
  ];
}

test.each(DOCUMENTS)('%s explains every kind of line and of entry', (document) => {
  // Archives and backups are not in a data directory.
  const expected = document.endsWith('.md') ? [] : ['changes', 'backup'];
  expect(unexplained(textOf(document))).toEqual(expected);
  expect(textOf(document)).toContain('# revision');
});

test.each(DOCUMENTS.filter((name) => name.endsWith('.md')))(
  '%s explains every write',
  (document) => {
    expect(unexplained(textOf(document), WRITE_KINDS)).toEqual([]);
  },
);

test('the kinds are found in the code, and one that a document lacks is noticed', () => {
  expect(lineKinds()).toEqual(expect.arrayContaining(['note', 'end', 'old', 'role']));
  expect(entryKinds()).toEqual(expect.arrayContaining(['empty', 'open-session', 'login']));
  const text = textOf('docs/files.md').replaceAll('{"old":', '').replaceAll('`"login":', '');
  expect(unexplained(text)).toEqual(['old', 'login']);
});
