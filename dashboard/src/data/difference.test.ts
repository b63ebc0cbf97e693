import { fromText } from './bytes.js';
import { compareValues } from './difference.js';

const SIGNS = { removed: '-', added: '+', context: ' ' };

function print(before: string, after: string): string[] {
  const difference = compareValues(before, after);
  if (difference.kind !== 'lines') return [difference.kind];
  return difference.lines.map(({ kind, parts }) => {
    const texts = parts.map(({ text, isChanged }) => (isChanged ? `«${text}»` : text));
    return SIGNS[kind] + texts.join('');
  });
}

test('a field of one-line JSON is shown with its parents and its neighbours', () => {
  const setting = (pool: number) => JSON.stringify({ a: 1, db: { b: 2, c: 3, pool }, d: 4 });
  expect(print(setting(20), setting(2))).toEqual([
    ' {',
    '   "db": {',
    '     "c": 3',
    '-    "pool": «20»',
    '+    "pool": «2»',
    '   }',
  ]);
});

test.each([
  ['a new last field', '{"a":1}', '{"a":1,"b":2}', ['+  "b": 2']],
  [
    'numbers that JavaScript rounds',
    '[9007199254740992]',
    '[9007199254740993]',
    ['-  «9007199254740992»', '+  «9007199254740993»'],
  ],
  ['JSON that became invalid', '[1]', '[1,]', ['-[1]', '+[1«,»]']],
  ['an invisible character', 'on', fromText('on\u202e'), ['-on', String.raw`+on«\xe2\x80\xae»`]],
  ['a last line end', 'on', 'on\n', ['+']],
  ['the same value', 'on', 'on', ['equal']],
  ['indented JSON', '[1]', '[ 1 ]', ['white-space']],
  ['a large value', '', 'x'.repeat(200_000), ['too-large']],
  ['very many changes', 'a\n'.repeat(50_000), 'b\n'.repeat(50_000), ['too-large']],
])('%s', (_, before, after, changes) => {
  expect(print(before, after).filter((line) => !line.startsWith(' '))).toEqual(changes);
});

test('a changed byte is shown with its offset', () => {
  const zeros = '\0'.repeat(4_096);
  expect(print(`${zeros}\xfe${zeros}`, `${zeros}\xff${zeros}`)[2]).toMatch(/^\+001000 {2}«ff» 00/);
});

test('a long line is shortened around its change', () => {
  const half = 'x'.repeat(50_000);
  const [, added = ''] = print(`${half}A${half}`, `${half}B${half}`);
  expect(added).toMatch(/«x*Bx*»/);
  expect(added.length).toBeLessThan(300);
});

test('changed lines beyond the limit are counted', () => {
  const [before, after] = ['a\n'.repeat(100), 'b\n'.repeat(100)];
  expect(print(before, after)).toHaveLength(30);
  expect(compareValues(before, after)).toMatchObject({ omittedChanges: 170 });
});

describe('a change in the middle of a long line is shown', () => {
  const half = Array.from({ length: 1_000 }, (_, at) => at.toString(36)).join('');
  const marks = (before: string, after: string): string => {
    const difference = compareValues(before, after);
    const parts = 'lines' in difference ? difference.lines.flatMap((line) => line.parts) : [];
    return parts.flatMap(({ text, isChanged }) => (isChanged ? text : [])).join(' ');
  };

  test.each([
    ['an insertion that moves all later words', half + half, `${half}NEW${half}`],
    ['below an added line', `${half} old ${half}`, `first\n${half} NEW ${half}`],
    ['in a large value', half.repeat(100), `${half.repeat(50)}NEW${half.repeat(50)}`],
  ])('%s', (_, before, after) => {
    expect(marks(before, after)).toContain('NEW');
  });

  test('an emoji stays whole', () => {
    const around = (emoji: string) => fromText(half.repeat(50) + emoji + half.repeat(50));
    expect(marks(around('😀'), around('😁'))).toBe('😀 😁');
  });
});
