import { formatEntry, Journal, JOURNAL_START } from './journal.js';

test('a journal with a hole of zeros proves of no key that it was not written', () => {
  const sent = formatEntry({ kind: 'sent' }, ['YQ==']);
  expect(new Journal(JOURNAL_START + sent).mayHaveWritten('Yg==')).toBe(false);
  expect(new Journal(`${JOURNAL_START}${sent}\n\0\0\0`).mayHaveWritten('Yg==')).toBe(true);
});
