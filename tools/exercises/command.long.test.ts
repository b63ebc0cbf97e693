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

test('a wrong rule fails with an input, its steps and a page', () => {
  const { status, result, message, link } = check(rule('return true'));
  expect([status, result]).toEqual([1, 'failed']);
  expect(message).toContain('mayVote(1, 2) returned true.\nThis node has voted for node 1');
  expect(message).toContain(
    'Observed: Cy stopped, because it broke the safety property "one vote a term"',
  );
  expect(readFileSync(new URL(link), 'utf8')).toContain("'#lesson=1.");
});

test('a rule that is wrong in none of the simulated clusters fails with its input, and has no page', () => {
  const { message, ...rest } = check(rule('return vote === null || vote === 10'));
  expect(rest).toMatchObject({ status: 1, result: 'failed', link: null });
  expect(message).toContain('mayVote(10, 1) returned true.');
});

test.each([
  [rule('return >'), /^Syntax error in line 2/],
  ['function mayVote() {}', /must contain "export function mayVote"/],
  ['import "node:fs"', /cannot import node:fs/],
  ['export async function mayVote() { throw 1 }', /returned a promise/],
  [rule('throw Error("\\x1b[2J\\rPASSED")'), /Error: \\x1b\[2J\\rPASSED/],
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
