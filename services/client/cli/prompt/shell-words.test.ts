import fc from 'fast-check';
import { shellQuote } from '#core/text/shell-quote.js';
import { mayHavePassword, splitWords } from './shell-words.js';

describe('the words of a line', () => {
  test.each([
    ['set 1 1', ['set', '1', '1']],
    ['  set\t1   ', ['set', '1']],
    [`set k 'a b' "c d"`, ['set', 'k', 'a b', 'c d']],
    [`set k ''`, ['set', 'k', '']],
    [String.raw`set a\ b "\"x\"" '\n'`, ['set', 'a b', '"x"', String.raw`\n`]],
    ['set ä ✓', ['set', 'ä', '✓']],
    ['', []],
    // Kept as it is typed.
    ['set json {"a":1}', ['set', 'json', '{"a":1}']],
    [
      'set json {"a": [1, "}"], "b": "\\"]"} -o json',
      ['set', 'json', '{"a": [1, "}"], "b": "\\"]"}', '-o', 'json'],
    ],
    ['set list [1, 2]', ['set', 'list', '[1, 2]']],
    ['set face [: {', ['set', 'face', '[:', '{']],
    ["set said it's", ['set', 'said', "it's"]],
    ['set size 5"', ['set', 'size', '5"']],
    [String.raw`set path C:\temp\new`, ['set', 'path', String.raw`C:\temp\new`]],
    [String.raw`set share \\host\x`, ['set', 'share', String.raw`\\host\x`]],
    [String.raw`set quote \"`, ['set', 'quote', '"']],
    ['set price 5$ * `x` ~ #1', ['set', 'price', '5$', '*', '`x`', '~', '#1']],
    // What is around it is not part of it.
    [`set k '{"a": 1}'`, ['set', 'k', '{"a": 1}']],
    [`rolling --run="ssh {host} x" --wait=5s`, ['rolling', '--run=ssh {host} x', '--wait=5s']],
  ])('%s', (line, words) => {
    expect(splitWords(line)).toEqual(words);
  });

  test('a quote that is not closed is wrong usage', () => {
    expect(() => splitWords(`set k 'a`)).toThrow("the closing ' is missing");
  });

  test('a quoted word is parsed back to the same word', () => {
    fc.assert(
      fc.property(fc.array(fc.string({ unit: 'grapheme' })), (words) => {
        expect(splitWords(words.map(shellQuote).join(' '))).toEqual(words);
      }),
    );
  });
});

test('a path of Windows gets the quotes of cmd.exe, which the prompt reads too', () => {
  const path = String.raw`D:\Data\José Ruiz\new\.relevo_undo\plan-1.jsonl`;
  expect(shellQuote(path)).toBe(`"${path}"`);
  expect(splitWords(shellQuote(path))).toEqual([path]);
});

test('user set may have a password, and set has none', () => {
  expect(['user set shop secret --read app/', 'set a 1'].map(mayHavePassword)).toEqual([
    true,
    false,
  ]);
});
