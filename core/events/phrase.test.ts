import { Phrase } from '#proto/generated/relevo/v1/status.js';
import { describeViolation, phrase, toEnglish } from './phrase.js';

const REFUSAL = phrase('vote-refused', {
  node: 7,
  Reason: phrase('older-term', { term: 1, ownTerm: 2 }),
});

test('a nested phrase reads the same after it was sent', () => {
  const received = Phrase.decode(Phrase.encode(REFUSAL).finish());
  expect(toEnglish(received)).toBe('refuses its vote to #7: its term 1 is older than mine, 2');
});

test('a value is never read as a template', () => {
  expect(toEnglish(phrase('set', { key: '{value}', value: '$&' }))).toBe('set {value} = $&');
});

test('unknown codes and properties stay readable', () => {
  expect(toEnglish({ code: 'constructor', parameters: [] })).toBe('constructor');
  expect(toEnglish(describeViolation('lease', 'it ended early'))).toBe('lease: it ended early');
});

test('the compiler rejects wrong parameters', () => {
  // @ts-expect-error The term is missing.
  expect(toEnglish(phrase('position', { index: 1 }))).toBe('term {term}, index 1');
  // @ts-expect-error A reason must be a phrase, so that it can be translated.
  expect(toEnglish(phrase('steps-down', { Reason: 'it rains' }))).toBe('steps down: it rains');
});
