import { escapeControl, escapeLines, printable, printableLine } from './safe-text.js';

const TEXT = 'é\n\x1b\u202e\u{e0001}';

test('escaped JSON has the same meaning', () => {
  expect(escapeControl(TEXT)).toBe('é\\u000a\\u001b\\u202e\\udb40\\udc01');
  expect(JSON.parse(escapeControl(JSON.stringify(TEXT)))).toBe(TEXT);
});

test('the short notation escapes the same characters', () => {
  expect(printableLine(TEXT)).toBe('é\\n\\x1b\\u{202e}\\u{e0001}');
});

test('only the chosen control characters are kept', () => {
  expect(escapeLines('a\r\n')).toBe('a\\u000d\n');
  expect(printable('a\t\n')).toBe('a\\t\n');
  expect(printable('a\t\r', '\t')).toBe('a\t\\r');
});
