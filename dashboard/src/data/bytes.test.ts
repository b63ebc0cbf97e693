import {
  dumpLine,
  endOfPrefix,
  escapeHidden,
  formatKey,
  formatShortKey,
  fromText,
  parseHex,
  parseKey,
  toHex,
} from './bytes.js';
import { detectFormats, indentJson, splitLines } from './value-format.js';

const ALL_BYTES = String.fromCharCode(...Array.from({ length: 256 }, (_, at) => at));

test.each([
  [fromText('/größe/日本'), '/größe/日本'],
  [fromText('a\u202egpj.exe'), String.raw`a\xe2\x80\xaegpj.exe`],
  [fromText('\ufeffa\u00a0b\n '), String.raw`\xef\xbb\xbfa\xc2\xa0b\x0a\x20`],
  ['\xff\0', String.raw`\xff\x00`],
  [String.raw`\xff`, String.raw`\\xff`],
])('a key hides nothing, and can be typed again: %#', (key, text) => {
  expect([formatKey(key), parseKey(text)]).toEqual([text, key]);
});

test('every byte survives both editors', () => {
  expect([parseKey(formatKey(ALL_BYTES)), parseHex(toHex(ALL_BYTES))]).toEqual([
    ALL_BYTES,
    ALL_BYTES,
  ]);
  expect(['abc', '0g'].map(parseHex)).toEqual([null, null]);
});

test('a long key is cut between characters', () => {
  expect(formatShortKey(fromText('日'.repeat(100)), 14)).toBe('日日 … 日日日');
});

test('the end of a prefix', () => {
  expect(['a/', 'a\xff', '\xff', ''].map(endOfPrefix)).toEqual(['a0', 'b', null, null]);
});

test('a short line of a dump keeps its columns', () => {
  expect(dumpLine('abcdk8\0', 1, 4)).toBe('000004  6b 38 00     k8·');
});

test('the first format fits the value', () => {
  const values = [' {"a":1}', '{"a":', '1', '', 'k8s\0', '\xff'];
  expect(values.map((value) => detectFormats(value)[0])).toEqual([
    'json',
    'text',
    'text',
    'text',
    'hex',
    'hex',
  ]);
});

test('indenting JSON changes no number, name or string', () => {
  const json = String.raw`{"id":12345678901234567890,"id":[ ],"a\"{,":[1.0e3,"\\"]}`;
  expect(indentJson(json).split('\n')).toEqual([
    '{',
    '  "id": 12345678901234567890,',
    '  "id": [],',
    String.raw`  "a\"{,": [`,
    '    1.0e3,',
    String.raw`    "\\"`,
    '  ]',
    '}',
  ]);
});

test('deep nesting and long lines stay in proportion', () => {
  expect(indentJson('['.repeat(50_000) + ']'.repeat(50_000)).length).toBeLessThan(6_000_000);
  expect(splitLines(`${'x'.repeat(4_500)}\n\ny`).map(({ length }) => length)).toEqual([
    2_000, 2_000, 500, 0, 1,
  ]);
});

test.each(['10\u00a0€\t5\u202f%', '❤️ 👩🏽‍💻 🏳️‍🌈 1️⃣', 'می\u200cخواهم', '東\u3000京'])(
  'ordinary text stays: %s',
  (text) => {
    expect(escapeHidden(text)).toBe(text);
  },
);

test.each([
  'a\u202eb',
  'a\u200db',
  'a\ufe0f',
  '❤️\ufe0f',
  '❤\u200da',
  '🏴\u{e0061}\u{e007f}',
  'a\rb',
])('what could hide or reorder text is marked: %j', (text) =>
  expect(escapeHidden(text)).toContain('\\x'),
);
