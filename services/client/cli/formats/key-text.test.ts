import fc from 'fast-check';
import { ReadableBytes } from '#core/kv/index.js';
import { sized } from '#testing/jest/size.js';
import { parseEtcdJson, parseKeyText } from './key-text.js';

const parse = (text: string) =>
  parseKeyText(Buffer.from(text), 'f').map(({ key, value }) => [String(key), String(value)]);

test('each byte of any key and value survives its line', () => {
  const tricky = fc.constantFrom(' ', '=', ' = ', '#', '\\', 'x', '\n', '\r', '\t', 'à', '\ufeff');
  const bytes = (minLength: number) =>
    fc.oneof(
      fc.uint8Array({ minLength }).map((array) => Buffer.from(array)),
      fc.string({ unit: tricky, minLength }).map((text) => Buffer.from(text)),
    );
  fc.assert(
    fc.property(bytes(1), bytes(0), (key, value) => {
      const text = new ReadableBytes();
      text.addLine(key, value, 0);
      expect(parseKeyText(Buffer.from(text.take()), 'f')).toEqual([{ key, value }]);
    }),
    { numRuns: sized(2_000) },
  );
});

test('a file may have comments, any order, and what editors add', () => {
  expect(parse('# c = 3\r\n\r\n  b\t=  x = y # z \r\na =')).toEqual([
    ['a', ''],
    ['b', 'x = y # z'],
  ]);
});

test.each([
  ['b=2', 'expected KEY = VALUE'],
  [' = 2', 'expected KEY = VALUE'],
  ['b = C:\\dir', 'a backslash'],
  ['b = \\x4', 'a backslash'],
  ['b = \\', 'a backslash'],
  ['\\x61 = 2', 'the key a is also in f, line 1'],
])('the line %s is named', (line, problem) => {
  expect(() => parse(`a = 1\n${line}\n`)).toThrow(`f, line 2: ${problem}`);
});

test("etcdctl's JSON keeps all bits of a lease, and omits an empty value", () => {
  const json = '{"header":{},"kvs":[{"key":"/w==","value":"","lease":7587869165154215937}]}';
  expect(parseEtcdJson(json, 'f')).toEqual([
    { key: Buffer.of(0xff), value: Buffer.of(), lease: 7587869165154215937n },
  ]);
});

test.each([
  ['"kvs":[', 'invalid JSON'],
  ['"kvs":1', 'not a list'],
  ['"more":true', 'incomplete'],
  ['"kvs":[{"key":"YQ=="},{"key":"Yg=="}]', 'without --keys-only'],
  ['"kvs":[null]', 'pair 1: it has no key'],
  ['"kvs":[{"key":"YQ==","value":"a b"}]', 'not base64'],
  ['"kvs":[{"key":"YQ==","lease":9999999999999999999}]', '64 bits'],
])('JSON with %s is refused', (fields, problem) => {
  expect(() => parseEtcdJson(`{"header":{},${fields}}`, 'f')).toThrow(problem);
});
