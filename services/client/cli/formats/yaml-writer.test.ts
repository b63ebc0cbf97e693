import fc from 'fast-check';
import { parse } from 'yaml';
import { sized } from '#testing/jest/size.js';
import type { Entry } from '../undo/plan.js';
import { parseJson } from './json.js';
import { nestAnyNames } from './typed-value.js';
import { formatYaml } from './yaml-writer.js';
import { parseYaml } from './yaml.js';

const toYaml = (settings: ReadonlyMap<string, string>, needsAscii: boolean): string =>
  formatYaml(nestAnyNames(settings), needsAscii);

const toMap = (entries: readonly Entry[]): Map<string, string> =>
  new Map(entries.map(({ key, value }) => [key.toString(), value.toString()]));

test('settings come back in their shape', () => {
  const text = `db:
  hosts:
    - a.example:5432
    - name: b
      tags:
        - - 1.10
          - "1"
        - []
      up: false
    - "False"
    - null
  port: 5432
  zip: "007"
empty: ""
json: '{"a": 1}'
none: {}
note: "two\\nlines"
spaced: "[1, 2]"
city: Málaga
`;
  const expected = `city: Málaga\n${text.replace('city: Málaga\n', '')}`;
  expect(toYaml(toMap(parseYaml(text, 'f')), false)).toBe(expected);
});

test.each([
  'NO',
  'y',
  '01234',
  '1.10',
  '1,000',
  '22:22',
  '2024-01-02',
  '~',
  'True',
  ':a',
  '9007199254740993',
])('%s gets quotes, as a name, as a value and in a list', (text) => {
  const settings = new Map([
    [text, text],
    ['list', `["${text}"]`],
  ]);
  expect(toYaml(settings, false)).toBe(`"${text}": "${text}"\nlist:\n  - "${text}"\n`);
});

test('a name that cannot nest keeps its slashes', () => {
  const names = ['a/b', 'a/b/c/d', 'e/', 'e/f', 'g//h'];
  expect(toYaml(new Map(names.map((name) => [name, '1'])), false)).toBe(
    'a:\n  b: 1\n  b/c/d: 1\ne/: 1\ne:\n  f: 1\ng:\n  /h: 1\n',
  );
});

test.each([
  ['a long name', 'n'.repeat(2000), '[1]'],
  ['a long name in a list', 'a', `[{"${'n'.repeat(2000)}":[1]}]`],
  ['a deep name', `${'a/'.repeat(200)}a`, '[1]'],
  ['an empty object at the last level', `${'a/'.repeat(99)}a`, '{}'],
  ['a deep list', 'a/b', `${'['.repeat(99)}${']'.repeat(99)}`],
  ['a list with a name twice', 'a', '[{"a":1,"a":2}]'],
])('%s survives', (_, name, value) => {
  const settings = new Map([[name, value]]);
  expect(toMap(parseYaml(toYaml(settings, false), 'f'))).toEqual(settings);
});

const PARTS = [
  ...'/ / / a a 1 1e3 no - ? : # , [ ] { } & * ! | > % @ ` \' " \\ ~ << --- ... {} [] True null 1.0 é 😀'.split(
    ' ',
  ),
  ...[' ', ' ', '\t', '\n', '\r', '\0', '\x7f', '\x85', '\xa0', '\u2028', '\ufeff'],
];
const text = fc.string({ unit: fc.constantFrom(...PARTS), maxLength: 4 });
const { json } = fc.letrec((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    text,
    fc.constantFrom(true, null, -1.5, 1e21),
    fc.array(tie('json'), { maxLength: 3 }),
    fc.dictionary(text, tie('json'), { maxKeys: 3 }),
  ),
}));
const list = fc.array(json, { maxLength: 3 }).map((items) => JSON.stringify(items));

test('an import of the YAML of random keys gives the same keys', () => {
  const pairs = fc.array(fc.tuple(text, fc.oneof(text, list)));
  fc.assert(
    fc.property(pairs, fc.boolean(), (entries, needsAscii) => {
      const settings = new Map(entries);
      const yaml = toYaml(settings, needsAscii);
      expect(toMap(parseYaml(yaml, 'f'))).toEqual(settings);
      expect(yaml).not.toMatch(needsAscii ? /[^ -~\n]/ : /[^\P{Cc}\n]/u);
    }),
    { numRuns: sized(4000, 200) },
  );
});

test('a random list is a list for other readers of YAML, and JSON gives the same key', () => {
  fc.assert(
    fc.property(list, (value) => {
      const settings = new Map([['a', value]]);
      expect(parse(toYaml(settings, false))).toHaveProperty(
        'a.length',
        (JSON.parse(value) as unknown[]).length,
      );
      expect(toMap(parseJson(`{"a": ${JSON.stringify(JSON.parse(value), null, 1)}}`, 'f'))).toEqual(
        settings,
      );
    }),
    { numRuns: sized(1000, 100) },
  );
});
