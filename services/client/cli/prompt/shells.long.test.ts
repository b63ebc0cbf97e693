/** What the command prints for a shell, in real shells without startup files. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shellQuote } from '#core/text/shell-quote.js';
import { needs } from '#testing/jest/needs.js';
import { TestWorld } from '../testing/test-world.js';

const home = mkdtempSync(join(tmpdir(), 'relevo-shell-'));
afterAll(() => rmSync(home, { recursive: true }));

for (const [shell, showCompletion] of [
  ['bash', 'complete -p relevo'],
  ['zsh', 'echo $_comps[relevo]'],
] as const) {
  const env = { PATH: process.env['PATH'], HOME: home };
  const run = (input: string) => spawnSync(shell, { input, env, encoding: 'utf8' });

  needs(shell, run('true').status === 0)(shell, () => {
    test('reads each quoted word unchanged', () => {
      const characters = Array.from({ length: 95 }, (_, at) => String.fromCharCode(32 + at));
      const words = characters.flatMap((each) => [each, `${each}sh`, `a${each}b`]);
      words.push(
        '',
        '[::1]:2379',
        '{a,b}',
        '/Users/José Ruiz/relevo (1)',
        'C:\\José Ruiz\\new',
        'C:\\$a\\',
      );
      const { stdout } = run(`printf '%s\\n' ${words.map(shellQuote).join(' ')}`);
      expect(stdout).toBe(`${words.join('\n')}\n`);
    });

    test('loads the completion', async () => {
      const { out } = await new TestWorld().run('completion', shell);
      const { stdout, stderr } = run(`eval ${shellQuote(out)}\n${showCompletion}`);
      expect([stdout, stderr]).toEqual([expect.stringContaining('-F _relevo'), '']);
    });
  });
}
