/** Ctrl+Z and `fg` in a real shell, with npm between the shell and the prompt. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { needs } from '../../jest/needs.js';
import { folderWithDotEnv } from '../by-hand.js';
import { NODE_COMPILE_CACHE } from '../compile-cache.js';
import { afterTest, until } from '../fixture.js';

const hasScript = process.platform === 'linux' && spawnSync('script', ['--version']).status === 0;
const CTRL_Z = '\x1a';
const SHELL = /shell\$ /;
const PROMPT = /relevo(\[.*\])?> /;

/** Opens an interactive bash in a folder whose npm scripts run this build. */
async function openShell() {
  const { folder } = await folderWithDotEnv(1, {});
  const scripts = {
    start: 'node "$DIST/tools/cluster/main.js"',
    client: 'node "$DIST/services/client/main.js"',
  };
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ scripts }));
  const env = {
    PATH: process.env['PATH'],
    HOME: folder,
    DIST: resolve('dist'),
    NO_COLOR: '1',
    npm_config_update_notifier: 'false',
    NODE_COMPILE_CACHE,
  };
  const options = { cwd: folder, env, extendEnv: false, reject: false };
  const command = "stty columns 200; PS1='shell$ ' exec bash --norc -i";
  const terminal = execa('script', ['-qc', command, '/dev/null'], options);
  let screen = '';
  terminal.stdout.on('data', (data: Buffer) => (screen += data.toString()));
  // The end of the terminal ends all jobs of the shell.
  afterTest(async () => {
    terminal.kill('SIGKILL');
    await terminal;
  });

  /** Types, and returns the new output as soon as it has all patterns in this order. */
  const type = async (keys: string, ...patterns: RegExp[]): Promise<string> => {
    const from = screen.length;
    const expected = new RegExp(patterns.map(({ source }) => source).join('[^]*'));
    terminal.stdin.write(keys);
    await until(`the screen shows ${expected}`, () => expected.test(screen.slice(from))).catch(
      (error: unknown) => {
        throw new Error(`${String(error)}. It shows:\n${screen}`, { cause: error });
      },
    );
    return screen.slice(from);
  };
  await type('', SHELL);
  return type;
}

needs('script of util-linux', hasScript)('Ctrl+Z under npm', () => {
  test('gives the shell back while the cluster serves, and fg returns to the half-typed line', async () => {
    const type = await openShell();
    await type('npm start\r', PROMPT);
    await type('set city Li', /city Li/);
    expect(await type(CTRL_Z, /Stopped/, SHELL)).toContain('The nodes and the proxy keep serving');

    expect(await type('npm start\r', /running already/, SHELL)).toContain('npm run client');
    await type('npm start -- --fresh\r', /nothing was deleted/, SHELL);

    await type('npm run client\r', PROMPT);
    await type(CTRL_Z, /Stopped/, SHELL);
    await type('fg\r', PROMPT);
    await type('set land Peru\r', /OK rev/, PROMPT);
    await type('exit\r', SHELL);

    await type('fg\r', PROMPT, /set city Li/);
    await type('ma\r', /OK rev/, PROMPT);
    await type('ls\r', /Lima/, /Peru/, PROMPT);

    await type(CTRL_Z, /Stopped/, SHELL);
    await type('kill %%\r', /the data is still in/);
  });

  test('at the question for a password does not show the password after fg', async () => {
    const type = await openShell();
    await type('npm run client -- --user ann --endpoints 127.0.0.1:1\r', /assword.*: /);
    await type(CTRL_Z, /Stopped/, SHELL);
    await type('fg\r', /assword.*: /);
    expect(await type('secret\r', PROMPT)).not.toContain('secret');
  });
});
