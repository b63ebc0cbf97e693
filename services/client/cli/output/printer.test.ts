import { formatTable } from './printer.js';

test('aligns the columns by their width on a terminal', () => {
  const rows = [
    ['東京', '1'],
    ['a', '2'],
  ];

  expect(formatTable(['KEY', 'VALUE'], rows)).toEqual(['KEY   VALUE', '東京  1', 'a     2']);
  expect(formatTable([], rows)).toEqual(['東京  1', 'a     2']);
});

test('a table may have more rows than a call can have arguments', () => {
  const rows = Array.from({ length: 150_000 }, () => ['1']);

  expect(formatTable(['LEASE'], rows).length).toBe(150_001);
});
