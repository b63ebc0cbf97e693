import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasProgram, needs } from '#testing/jest/needs.js';

const MODULE = new URL('../../dist/runtime/lifecycle/file-owner.js', import.meta.url);
const NOBODY = 65_534;
/** Only root can make the files of two users. */
const rootTest = process.getuid?.() === 0 ? test : test.skip;

let folder = '';
let data = '';

// `sudo relevo restore` leaves such directories.
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-owner-'));
  chmodSync(folder, 0o755);
  data = join(folder, 'data/ada');
  mkdirSync(data, { recursive: true, mode: 0o700 });
});

afterEach(() => rmSync(folder, { recursive: true }));

/** The message that the user nobody gets, or "null". */
function problemOf(path: string): string {
  const program = `
    import { ownerProblem } from '${MODULE.href}';
    process.setgid(${NOBODY});
    process.setuid(${NOBODY});
    process.stdout.write(String(ownerProblem(process.argv[1], 'write')));`;
  const words = ['--input-type=module', '--eval', program, path];
  return execFileSync(process.execPath, words, { encoding: 'utf8' });
}

rootTest('an open parent of another user is not given away', () => {
  expect(problemOf(join(folder, 'new'))).toMatch(/new does not exist. Correct the path/);
});

needs('chown and chmod', hasProgram('chown') && hasProgram('chmod'))('the advice', () => {
  function followAdvice(): void {
    const command = /: ((?:sudo|chmod) .*)$/.exec(problemOf(data))?.[1] ?? 'false';
    execFileSync('sh', ['-c', command.replaceAll('sudo ', '')]);
  }

  rootTest("a closed parent in the user's own directory is given to the user", () => {
    chownSync(folder, NOBODY, NOBODY);
    followAdvice();
    expect([problemOf(data), problemOf(join(data, '../bob'))]).toEqual(['null', 'null']);
  });

  rootTest('a closed parent elsewhere is opened, but keeps its owner', () => {
    followAdvice();
    expect(problemOf(data)).toBe('null');
    expect(statSync(join(data, '..')).uid).toBe(0);
  });

  rootTest("the user's own directory with a wrong mode needs chmod", () => {
    for (const path of [data, join(data, '..')]) chownSync(path, NOBODY, NOBODY);
    chmodSync(data, 0o500);
    followAdvice();
    expect(problemOf(data)).toBe('null');
  });
});
