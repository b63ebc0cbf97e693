import { formatEntry, Journal, JOURNAL_START } from './journal.js';

test.each([
  ['a hole of zeros', '\0\0\0'],
  ['a line of another format', 'sent "Yg=="'],
])('a journal with %s proves of no key that it was not written', (_, line) => {
  const sent = formatEntry({ kind: 'sent' }, ['YQ==']);
  expect(new Journal(JOURNAL_START + sent).mayHaveWritten('Yg==')).toBe(false);
  expect(new Journal(`${JOURNAL_START}${sent}\n${line}`).mayHaveWritten('Yg==')).toBe(true);
});
