import { parseEnv } from './env.js';

test.each([
  ['A=1\nURL=https://${SITE}/secret', 'f, line 2: URL refers'],
  ['URL="${SITE:-secret}"\nB=${C}', 'f, line 1: URL (and 1 more) refers'],
  ['URL=$SITE/secret\nSITE=a', 'f, line 1: URL refers'],
  ['HASH=$2b$10$secret\nPRICE=${}\nA=1 # ${B}', null],
])('a reference in %j stays, and is reported without the value', (text, warning) => {
  const warnings: string[] = [];
  const entries = parseEnv(text, 'f', (each) => warnings.push(each));
  expect(entries.some(({ value }) => value.includes('$'))).toBe(true);
  expect(warnings).toEqual(warning === null ? [] : [expect.stringContaining(warning)]);
  expect(warnings.join()).not.toContain('secret');
});
