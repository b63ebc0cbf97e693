// Updates docs/requirements.md: lists for each requirement the tests that have its number in their names. With --check,
// writes nothing, and exits with 1 if the page is out of date.
import { readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { repositoryFiles } from '../dist/testing/fault-injection/repository.js';

const PAGE = new URL('../docs/requirements.md', import.meta.url);
const NONE = '-';

const tests = testsByRequirement();
const page = readFileSync(PAGE, 'utf8');
const fresh = page
  .split('\n')
  .map((line) => withTests(line))
  .join('\n');
for (const [, number] of fresh.matchAll(/^\| \*\*(R\d+)\*\* .*\| - \|$/gm)) {
  console.error(`No test has ${number} in its name. Each requirement needs one.`);
  process.exitCode = 1;
}
if (!process.argv.includes('--check')) writeFileSync(PAGE, fresh);
else if (fresh !== page) {
  console.error('docs/requirements.md names other tests than there are: npm run generate');
  process.exitCode = 1;
}

/** Fills in the tests of a row `| **R7** | what is required | tests |`. Returns other lines unchanged. */
function withTests(line) {
  const row = /^\| \*\*(R\d+)\*\* \| (.*) \| [^|]* \|$/.exec(line);
  if (row === null) return line;
  const [, number, statement] = row;
  return `| **${number}** | ${statement} | ${tests.get(number)?.join(', ') ?? NONE} |`;
}

function testsByRequirement() {
  const found = new Map();
  for (const path of repositoryFiles().filter((file) => file.endsWith('.test.ts'))) {
    for (const number of numbersIn(readFileSync(new URL(`../${path}`, import.meta.url), 'utf8'))) {
      found.set(number, [...(found.get(number) ?? []), `\`${path}\``]);
    }
  }
  return found;
}

/** The requirement numbers in the names of a file's tests and describe blocks. */
function numbersIn(source) {
  const names = source.matchAll(
    /\b(?:test|posixTest|it|describe)(?:\.each\([^]*?\))?\(\s*(['"`])(.*?)\1/g,
  );
  return new Set([...names].flatMap(([, , name]) => name.match(/\bR\d+\b/g) ?? []));
}
