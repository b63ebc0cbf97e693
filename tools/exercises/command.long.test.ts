/** `npm run exercise`, as a teacher's script uses it. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const MAIN = fileURLToPath(new URL('../../dist/tools/exercises/main.js', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'relevo-exercises-'));
afterAll(() => rmSync(folder, { recursive: true }));

const run = (...words: string[]) =>
  spawnSync(process.execPath, [MAIN, ...words], {
    encoding: 'utf8',
    env: { ...process.env, INIT_CWD: folder },
  });

function check(source: string) {
  writeFileSync(join(folder, 'my rule.ts'), source);
  const { status, stdout, stderr } = run('one-vote', 'my rule.ts', '--json', '--out', '.');
  return {
    status,
    stderr,
    ...(JSON.parse(stdout) as { result: string; message: string; link: string }),
  };
}

const rule = (body: string): string => `export function mayVote(vote: number | null) {\n${body}\n}`;

test('a right rule passes, and what it prints stays out of the JSON', () => {
  const { stderr, ...rest } = check(rule('console.log("hello\\x1b[2J"); return !vote'));
  expect(rest).toMatchObject({ status: 0, result: 'passed', link: null });
  expect(stderr).toContain('hello\\x1b[2J');
});

test('a wrong rule fails with a story and a page', () => {
  const { status, result, message, link } = check(rule('return true'));
  expect([status, result]).toEqual([1, 'failed']);
  expect(message).toContain(
    'Observed: Cy stopped, because it broke the safety property "one vote a term"',
  );
  expect(readFileSync(new URL(link), 'utf8')).toContain("'#lesson=1.");
});

test.each([
  [rule('return >'), /^Syntax error in line 2/],
  ['function mayVote() {}', /must contain "export function mayVote"/],
  ['import "node:fs"', /cannot import node:fs/],
  [rule('return vote.id'), /^mayVote\(null, \d+\) threw TypeError/],
  [rule('return 1'), /returned 1, but it must return true or false/],
  ['export async function mayVote() { throw 1 }', /returned a promise/],
  [rule('throw Error("\\x1b[2J\\rPASSED")'), /Error: \\x1b\[2J\\rPASSED/],
  [rule('return Math.random() < 0.5'), /cannot use random numbers or the clock/],
  [rule('return Date.now() % 2 === 0'), /cannot use random numbers or the clock/],
  [`let calls = 0; ${rule('return !vote && calls++ < 1')}`, /returned both true and false/],
  [rule('for (;;);'), /endless loop/],
  [rule('process.exit(0)'), /not call process.exit/],
  [rule('console.log.constructor("process.exit(0)")()'), /ended without a result/],
  // A slow host reaches the limit of time before that of memory.
  [rule('for (const all = []; ; ) all.push(Array(1e6).fill(0.5))'), /endless loop/],
])('%j is an error', (source, text) => {
  const { status, result, message } = check(source);
  expect(message).toMatch(text);
  expect([status, result]).toEqual([3, 'error']);
});

test('a missing file is an error, and an unknown exercise is a wrong command', () => {
  expect(run('one-vote', 'missing.ts').status).toBe(3);
  expect(run('constructor')).toMatchObject({ status: 2, stdout: '' });
});
