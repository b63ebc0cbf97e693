/** Types the lines of exercises/README.md into real clusters, and expects what the page says. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EXERCISE_NAMES, type ExerciseName } from '#simulator/exercises/catalogue.js';
import { ownCluster } from '#testing/end-to-end/fixture.js';
import { IS_FULL_SIZE } from '#testing/jest/size.js';
import { textOf } from '#testing/repository/tree.js';
import { poll, until } from '../../cluster/index.js';
import { parseStartOptions } from '../../cluster/options.js';
import { programFile } from '../../cluster/programs.js';
import { withPrompt } from '../../cluster/testing/typing.js';
import { SOLUTIONS, toCode } from './solutions.js';

const PAGE = textOf('exercises/README.md');
/** CI runs the first two, a rule of the nodes and one of the proxy, and `npm run test:long` all. */
const SHOWN: readonly ExerciseName[] = [
  'safe-reads',
  'round-robin',
  'repeated-write',
  'majority',
  'newer-log',
  'old-leader',
  'matching-logs',
];
/**
 * The page describes these two tables in words. READS is the third column from the right. A slow read is sent twice.
 */
const READS: Readonly<Record<string, RegExp>> = {
  '2 reads for ada': /^ada .* [2-9] +\d+ +127.*\nbob .* 0 +\d+ +127.*\ncy .* 0 +\d+ +127/m,
  '1 read for bob, and 1 for cy': /^bob .* [1-9] +\d+ +127.*\ncy .* [1-9] +\d+ +127/m,
};

const ELECTION_TIMEOUT = '2000-3000ms';

/** Gives a slow host more time. A probe gets its session first, and outlasts the proxy's wait for the silent leader. */
function forSlowHost(line: string): string[] {
  if (line.startsWith('probe')) return ['set x 1', `${line} --seconds 8`];
  return [line.replace('--timeout 2s', '--timeout 5s')];
}

const folder = mkdtempSync(join(tmpdir(), 'relevo student '));
afterAll(() => rmSync(folder, { recursive: true }));

function writeSolution(name: string, code: string): string {
  const file = join(folder, `${name}.ts`);
  writeFileSync(file, code);
  return file;
}

test('the page covers every exercise', () => {
  const missing = EXERCISE_NAMES.filter(
    (name) => !PAGE.includes(SHOWN.includes(name) ? `### ${name}\n` : `**${name}**`),
  );
  expect(missing).toEqual([]);
});

describe.each(IS_FULL_SIZE ? SHOWN : SHOWN.slice(0, 1))('%s', (name) => {
  const section = PAGE.split('\n### ').find((text) => text.startsWith(name)) ?? '';
  const after = (start: string): string[] =>
    section.split('\n').flatMap((line) => (line.startsWith(start) ? line.slice(start.length) : []));
  const resultOf = (label: string): RegExp => {
    const text = after(`- ${label}: `).join();
    return READS[text] ?? new RegExp(text.slice(1, -1).replaceAll(' … ', '.*'), 's');
  };

  // A starting file's failure shows that the processes use the student's rule. A right rule acts like Relevo's
  // own, so CI runs none.
  const runs: [string, string][] = [['Starting file', 'Right rule']];
  if (IS_FULL_SIZE) runs.push(['Right rule', 'Starting file']);

  test.each(runs)('%s', async (label, other) => {
    const options = parseStartOptions(
      after('$ npm start -- ').join().split(' '),
      folder,
      () => undefined,
    );
    const exercises = [
      label === 'Right rule' ? writeSolution(name, toCode(name, SOLUTIONS[name].right[0])) : name,
    ];
    const lines = after('> ').flatMap(forSlowHost);
    const isTimed = lines.at(-2)?.startsWith('sleep') === true;
    // On a busy host, the proxy must not suspect a node before the next request has reached it.
    const environment = { NODE_SILENCE: isTimed ? '1s' : '2s' };
    // A pause of the host must not replace the leader. But the sleeps of the page need quick elections.
    const times = typeof options.electionTimeout === 'object' ? options.electionTimeout : {};
    const electionTimeout = {
      ada: ELECTION_TIMEOUT,
      bob: ELECTION_TIMEOUT,
      cy: ELECTION_TIMEOUT,
      ...times,
    };
    const timing = isTimed ? {} : { electionTimeout };
    const { cluster } = await ownCluster({ ...options, ...timing, exercises, environment });
    await withPrompt(cluster, async (type) => {
      let screen = '';
      for (const line of lines) screen = await type(line);
      // A slow host may need longer than the page's last sleep.
      await poll(20_000, async () => {
        if (!isTimed || resultOf(label).test(screen)) return true;
        screen = await type(lines.at(-1) ?? '');
        return null;
      });
      expect(screen).toMatch(resultOf(label));
      expect(screen).not.toMatch(resultOf(other));
    });
  });
});

describe('npm start -- --exercise', () => {
  const command = [programFile('tools/cluster'), '--exercise'];

  test.each(['--data=data', '--fresh'])('refuses %s', (option) => {
    const words = ['--exercise', 'majority', option];
    expect(() => parseStartOptions(words, folder, () => undefined)).toThrow('cannot be used with');
  });

  test.each([
    [['minority'], 'There is no exercise "minority"'],
    [['commit.ts'], 'Syntax error in line 1'],
  ])('refuses %j', (words, message) => {
    writeSolution('commit', '= =');
    const { status, stderr } = spawnSync(process.execPath, [...command, ...words], {
      cwd: folder,
      env: {},
      encoding: 'utf8',
    });
    expect([status, stderr]).toEqual([2, expect.stringContaining(message)]);
  });

  test('warns, serves its dashboard, and touches no ordinary data', async () => {
    const data = join(folder, 'data');
    mkdirSync(data);
    const child = spawn(process.execPath, [...command, 'all', '--nodes', '1'], {
      cwd: folder,
      env: { RELEVO_DATA_DIR: data },
    });
    const closed = once(child, 'close');
    let screen = '';
    child.stdout.on('data', (chunk: Buffer) => (screen += chunk.toString()));
    const temporary = (): string => /; data: (\S+)/.exec(screen)?.[1] ?? '';
    try {
      await until('it is ready', () => screen.includes('try: '));
      expect(screen).toContain('this cluster runs YOUR CODE');
      const page = await fetch(/dashboard: (\S+)/.exec(screen)?.[1] ?? '');
      expect(await page.text()).toContain('<script');
      expect(readdirSync(temporary())).toContain('ada');
      expect(readdirSync(data)).toEqual([]);
    } finally {
      child.kill();
      await closed;
    }
    expect(existsSync(temporary())).toBe(false);
  });
});
