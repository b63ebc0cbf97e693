/** Tests the fuzzer: each target with a planted bug must fail, and print the command that replays the failure. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { PLANTED_TARGETS } from './targets/planted.js';

const MAIN = fileURLToPath(new URL('../../dist/testing/fuzz/main.js', import.meta.url));

function fuzz(...args: string[]): { readonly status: number | null; readonly out: string } {
  const { status, stdout } = spawnSync(process.execPath, [MAIN, ...args], { encoding: 'utf8' });
  return { status, out: stdout };
}

const FOUND: readonly (readonly [string, RegExp])[] = [
  ['throws', /TypeError: Cannot read properties of null/],
  ['allocates', /Violation: \d+ MiB were allocated for \d+ bytes/],
  ['fills-heap', /the worker died|it did not end within/],
  ['hangs', /it did not end within 1000 ms/],
  ['another', /Violation: it is another/],
  ['escapes', /Violation: a message holds a control character/],
  ['pollutes', /Violation: every object has a member planted now/],
];

/** A short time limit for the target that hangs. The others get a long one, because the machine may be busy. */
function hangMsOf(name: string): number {
  return name === 'hangs' || name === 'fills-heap' ? 1_000 : 3_000;
}

test('there is a test of each planted bug', () => {
  expect(FOUND.map(([name]) => `planted-${name}`)).toEqual(PLANTED_TARGETS.map(({ name }) => name));
});

test.each(FOUND)('a target that %s is found, with the command that replays it', (name, words) => {
  const target = `planted-${name}`;
  const { status, out } = fuzz(
    '--target',
    target,
    '--inputs',
    '40',
    '--workers',
    '1',
    '--hang-ms',
    String(hangMsOf(name)),
  );

  expect(out).toMatch(words);
  expect(out).toMatch(/fuzz: 1 targets, .* [1-9]\d* violations/);
  expect(status).toBe(1);
  const replay = new RegExp(`npm run proof -- fuzz --target ${target} --seed (\\d+) --trace`).exec(
    out,
  );
  expect(replay).not.toBeNull();
});

test('the command replays the failure, and the input is shrunk to the one byte that causes it', () => {
  const found = fuzz('--target', 'planted-throws', '--inputs', '400', '--workers', '1');
  const seed = /--seed (\d+) --trace/.exec(found.out)?.[1] ?? '';

  const { status, out } = fuzz('--target', 'planted-throws', '--seed', seed, '--trace');
  expect(status).toBe(1);
  expect(out).toMatch(/cut down in \d+ runs to:\n {2}0: 1 bytes {2}d1\n/);
});

test('a normal run has no planted bugs, and an unknown target is an error', () => {
  expect(fuzz('--list').out).not.toContain('planted');
  expect(fuzz('--target', 'nobody').status).toBe(2);
});
