/** The services and the prompt on a real terminal, which ends or suspends them. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { isAlive } from '#runtime/config/host/machine.js';
import { needs } from '../../jest/needs.js';
import { folderWithDotEnv } from '../by-hand.js';
import { NODE_COMPILE_CACHE } from '../compile-cache.js';
import { afterTest, outputOf, relevo, until } from '../fixture.js';

const hasScript = process.platform === 'linux' && spawnSync('script', ['--version']).status === 0;
const REASON = 'stops, because its terminal has ended';

/** Runs Node with each of the arguments, all on one terminal. The system's log is the file `syslog`. */
function openTerminal(folder: string, programs: Readonly<Record<string, string>>) {
  const read = (file: string): string =>
    existsSync(join(folder, file)) ? readFileSync(join(folder, file), 'utf8') : '';
  writeFileSync(join(folder, 'logger'), '#!/bin/sh\necho "$@" >>syslog\n', { mode: 0o755 });
  const jobs = Object.entries(programs).map(
    ([name, words]) =>
      `(trap : HUP; sh -c 'echo $$ >${name}.pid; exec "$NODE" ${words}'; echo $? >${name}.status) </dev/tty &`,
  );
  const env = {
    PATH: `${folder}:${process.env['PATH']}`,
    NODE: process.execPath,
    DIST: resolve('dist'),
    NODE_COMPILE_CACHE,
  };
  const options = { cwd: folder, env, extendEnv: false, reject: false };
  const terminal = execa('script', ['-qc', `${jobs.join(' ')} wait`, '/dev/null'], options);
  let screen = '';
  terminal.stdout.on('data', (data: Buffer) => (screen += data.toString()));
  const signal = (name: string, kind: NodeJS.Signals): void => {
    const pid = Number(read(`${name}.pid`));
    if (pid > 0 && isAlive(pid)) process.kill(pid, kind);
  };
  const statusOf = async (name: string): Promise<number> => {
    await until(`${name} ends`, () => read(`${name}.status`) !== '');
    return Number(read(`${name}.status`));
  };
  afterTest(async () => {
    for (const name of Object.keys(programs)) signal(name, 'SIGKILL');
    terminal.kill('SIGKILL');
    await Promise.all(Object.keys(programs).map(statusOf));
  });
  return { read, signal, statusOf, screen: () => screen, close: () => terminal.kill('SIGKILL') };
}

/** The terminal of a service ends, as when an SSH connection breaks. */
needs('script of util-linux', hasScript)('when its terminal ends', () => {
  test('a service goes on if its output goes elsewhere, and otherwise stops in order and says why', async () => {
    const { folder, firstNodePort } = await folderWithDotEnv(1, {});
    const node = `--node=${firstNodePort}`;
    const { read, signal, statusOf, screen, close } = openTerminal(folder, {
      node: '"$DIST/services/leader/main.js" >node.log',
      archiver: `"$DIST/services/client/main.js" archive run archive ${node} --archive-interval=100ms >archiver.log 2>&1`,
      proxy: '"$DIST/services/proxy/main.js" 2>proxy.errors',
    });
    await until('the proxy knows the leader', () => screen().includes('gets the writes'));
    await until('the archive begins', () => read('archiver.log').includes('wrote the base'));
    close();
    expect(await statusOf('proxy')).toBe(0);
    expect(read('proxy.errors')).toContain(REASON);
    expect(read('syslog')).toMatch(new RegExp(`^(-t relevo .*proxy/main.js .*${REASON}.*\n)+$`));

    await outputOf(relevo(['set', 'city', 'Lima', node]));
    const verify = () => relevo(['archive', 'verify', join(folder, 'archive')]);
    await until('the write is archived', async () => (await verify()).out.includes('revision 2'));
    for (const name of ['archiver', 'node']) {
      signal(name, 'SIGTERM');
      expect(await statusOf(name)).toBe(0);
    }
  });

  test('npm start leaves its prompt, and stops its cluster in order', async () => {
    const { folder } = await folderWithDotEnv(1, {});
    const { read, statusOf, screen, close } = openTerminal(folder, {
      start: '"$DIST/tools/cluster/main.js"',
    });
    await until('the prompt appears', () => /relevo.*> /.test(screen()));
    close();
    expect(await statusOf('start')).toBe(0);
    expect(read('syslog')).toContain(REASON);
    for (const name of ['ada', 'proxy'])
      expect(read(`data/logs/${name}.log`)).toContain('has stopped');
  });
});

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

/** Ctrl+Z and `fg` in a real shell, with npm between the shell and the prompt. */
needs('script of util-linux', hasScript)('Ctrl+Z under npm', () => {
  test('gives the shell back while the cluster serves, and fg returns to the half-typed line', async () => {
    const type = await openShell();
    await type('npm start\r', PROMPT);
    await type('set city Li', /city Li/);
    expect(await type(CTRL_Z, /Stopped/, SHELL)).toMatch(
      /The nodes and the proxy keep serving\.\s+If no shell has started/,
    );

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
