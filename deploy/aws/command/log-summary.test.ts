import { summariseLog } from './log-summary.js';

test("it folds the probe's writes, and keeps the user's and the change of the term, in order", () => {
  const inspection = `data: the files are intact
  INDEX  TERM  STATE                  ENTRY
  7      1     committed              put city = Lima  Peru
  8      1     committed              put probe/0123abcd/0 = 0
  9      1     committed              put probe/0123abcd/1 = 1
  10     1     committed              put probe/mine = 1
  11     1     committed              put probe/0123abcd/2 = 2 (by root)
  14     3     committed              put probe/0123abcd/3 = 3
  15     3     uncommitted, unsynced  delete the keys with the prefix probe/0123abcd/
  log        entries 1 to 15; commit index 14, synced to 14
             log/1.jsonl, 900 bytes, crc 01234567`;
  expect(summariseLog(inspection)).toEqual([
    'INDEX  TERM  ENTRY',
    '7      1     put city = Lima  Peru',
    '8-9    1     (writes of the probe)',
    '10     1     put probe/mine = 1',
    '11     1     (writes of the probe)',
    '       3     (a new leader begins term 3)',
    '14-15  3     (writes of the probe)',
  ]);
});

test('of many writes, it shows the newest', () => {
  const rows = Array.from({ length: 100 }, (_, at) => `  ${at}  1  committed  put k = ${at}`);
  const lines = summariseLog(rows.join('\n'));
  expect([lines.length, lines.at(-1)]).toEqual([13, '99     1     put k = 99']);
});
