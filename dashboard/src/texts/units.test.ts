import { counted, language } from './translations.js';

test.each([
  ['en', '0 entries; 1 entry; 1.5 entries; 2 entries'],
  ['es', '0 entradas; 1 entrada; 1,5 entradas; 2 entradas'],
  ['fr', '0 entrée; 1 entrée; 1,5 entrée; 2 entrées'],
] as const)('a unit agrees with its number (%s)', (code, expected) => {
  language.value = code;
  expect([0, 1, 1.5, 2].map((count) => counted(count, 'entries')).join('; ')).toBe(expected);
});
