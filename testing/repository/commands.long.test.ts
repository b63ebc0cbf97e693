/** The npm scripts, as a newcomer meets them. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { posixTest } from '../jest/needs.js';
import { packageJson, ROOT, runNode, textOf } from './tree.js';

const TWO_SCREENS = 50;

const programs = Object.entries(packageJson().scripts).flatMap(([name, command]) => {
  const file = /^node (?:--max\S+ )?((?:dist|dashboard)\S+|tools\/package\/release\.js)$/.exec(
    command,
  )?.[1];
  return file === undefined ? [] : [{ name, file }];
});

test.each(programs)(
  'the help of $name fits two screens, and says where the rest is',
  ({ file }) => {
    const { status, stdout } = spawnSync(process.execPath, [file, '--help'], {
      cwd: ROOT,
      encoding: 'utf8',
    });
    expect(status).toBe(0);
    expect(stdout).toMatch(/^Usage: (npm|relevo) /);
    expect(stdout).toMatch(/\.md\b|help all/);
    expect(stdout.match(/.{0,80}\n?/g)?.length).toBeLessThanOrEqual(TWO_SCREENS);
  },
);

test.each(['18.20.8', '20.9.0'])(
  'Node %s gets one sentence, with the release that the README names',
  (version) => {
    const pretend = `data:text/javascript,Object.defineProperty(process.versions,'node',{value:'${version}'})`;
    const { status, output } = runNode(ROOT, '--import', pretend, 'tools/build/setup.js');
    const needed = /Node\.js \S+ or later/.exec(textOf('README.md'))?.[0];
    expect(output).toMatch(new RegExp(`^Relevo needs ${needed}, but this is ${version}: .*\n$`));
    expect(status).toBe(2);
  },
);

test('commands that start together install and build one at a time, also after one was killed', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'relevo-setup-'));
  const program = `
    import { appendFileSync } from 'node:fs';
    import { setTimeout } from 'node:timers/promises';
    import { alone } from ${JSON.stringify(pathToFileURL(join(ROOT, 'tools/build/setup-lock.js')))};
    await alone(async () => {
      if (process.argv[2] === 'die') process.kill(process.pid, 'SIGKILL');
      appendFileSync('order', '(');
      await setTimeout(200);
      appendFileSync('order', ')');
    });`;
  try {
    writeFileSync(join(cwd, 'command.mjs'), program);
    expect(runNode(cwd, 'command.mjs', 'die').status).not.toBe(0);
    await Promise.all(
      [1, 2, 3, 4, 5].map(() => promisify(execFile)(process.execPath, ['command.mjs'], { cwd })),
    );
    expect(readFileSync(join(cwd, 'order'), 'utf8')).toBe('()'.repeat(5));
  } finally {
    rmSync(cwd, { recursive: true });
  }
});

posixTest('a build that may not write its files advises one chown for the whole folder', () => {
  const pretend = `data:text/javascript,import fs from 'node:fs';import m from 'node:module';
    fs.mkdirSync=()=>{throw new Error('EACCES: permission denied')};m.syncBuiltinESMExports()`;
  const { status, output } = runNode(ROOT, '--import', pretend, 'tools/build/setup.js', '--repair');
  expect(output).toMatch(/EACCES.*\n.*sudo chown -R "\$USER" \.\n$/);
  expect(status).toBe(2);
});
