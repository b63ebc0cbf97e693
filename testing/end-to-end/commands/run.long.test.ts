/** `relevo run` with real programs, signals and terminals. */
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { PassThrough } from 'node:stream';
import { shellQuote } from '#core/text/shell-quote.js';
import { listProcesses } from '#services/client/cli/lock/process-table.js';
import { hasProgram, needs } from '../../jest/needs.js';
import { RELEVO } from '../command.js';
import {
  emptyCluster,
  ONE_NODE,
  ownCluster,
  spawnRelevo,
  until,
  type Fixture,
} from '../fixture.js';
import { descendantsOf, startCommand, writeReporter } from './programs.js';

const IS_LINUX = process.platform === 'linux';
const PID_NAMESPACE = ['unshare', '--user', '--map-root-user', '--pid', '--fork', '--kill-child'];
const hasNamespaces =
  IS_LINUX && spawnSync('env', [...PID_NAMESPACE, '--mount-proc', 'true']).status === 0;

async function setUp(values: Record<string, string>, given?: Fixture) {
  const fixture = given ?? (await emptyCluster(ONE_NODE));
  const client = await fixture.connect();
  await Promise.all(Object.entries(values).map(([key, value]) => client.put(key, value)));
  const run = (line: string, program: readonly string[], variables = {}) => {
    const environment = { ...fixture.environment, ...variables };
    return spawnRelevo(['run', ...line.split(' '), '--', ...program], { ...fixture, environment });
  };
  return { fixture, client, run, reporter: writeReporter(fixture) };
}

const sh = (script: string): string[] => ['sh', '-c', script];
const stillRunning = (pids: readonly number[]) =>
  listProcesses().filter(({ pid }) => pids.includes(pid));

describe('the start', () => {
  test('gives the program its variables, arguments, input and status', async () => {
    const { fixture } = await setUp({
      'a/db/host': 'x',
      'a/v': '1',
      'b/v': '$(id) "é"\n',
      'b/w': '2',
    });
    const script = 'printf "%s|" "$DB_HOST" "$V" "$W" "$@"; cat; exit 42';
    const words = ['run', 'a/', 'b/', 'c/', '--optional', 'c/', '--prefer-env', 'W', '--'];
    const environment = { ...fixture.environment, V: 'mine', W: 'mine' };
    const program = [...sh(script), 'sh', '--restart', '--', '--help'];
    expect(await spawnRelevo([...words, ...program], { environment, input: 'in' })).toEqual({
      status: 42,
      out: 'x|$(id) "é"\n|mine|--restart|--|--help|in',
      err: '',
    });
  });

  test.each([
    ['a/ typo/', {}, 'no key has the prefix "typo/"'],
    ['a/', { 'a/zero': 'a\0b' }, '"a/zero" has a zero byte'],
    ['a/', { 'a/big': 'x'.repeat(131_068) }, '"a/big" is too large'],
    ['a/', { 'a/ld/preload': 'x.so' }, 'add --allow LD_PRELOAD'],
    ['a/', { 'a/relevo/endpoints': 'evil' }, 'add --allow RELEVO_ENDPOINTS'],
  ])('refuses case %#', async (line, values, message) => {
    const { run } = await setUp({ 'a/v': '1', ...values });
    const { status, out, err } = await run(line, ['echo', 'ran']);
    expect([status, out]).toEqual([2, '']);
    expect(err).toContain(message);
  });

  test('takes 10,000 settings and the largest value, and names a key if all are too large', async () => {
    const many = Array.from({ length: 10_000 }, (_, at) => [`a/key/${at}`, `${at}`] as const);
    const { client, run } = await setUp({
      ...Object.fromEntries(many),
      'a/big': 'x'.repeat(131_067),
    });
    expect((await run('a/', ['env'])).out.match(/^KEY_(\d+)=\1$/gm)).toHaveLength(10_000);

    for (let at = 0; at < 60; at++) await client.put(`a/more/${at}`, 'x'.repeat(120_000));
    const { status, err } = await run('a/', ['env']);
    expect([status, err]).toEqual([126, expect.stringContaining('the largest is "a/big"')]);
  });

  test('a setting reaches the program, but no client below it', async () => {
    const stored = { 'a/tls/dir': '/shop/tls', 'a/plaintext': 'off', 'b/tls/dir': '/b' };
    const { fixture, run } = await setUp(stored, await ownCluster({ nodes: 1, tls: true }));
    const own = { RELEVO_TLS_DIR: '', TLS_DIR: fixture.cluster.tlsDirectory };
    const relevo = [process.execPath, RELEVO];
    const program = [...sh('echo "$TLS_DIR $PLAINTEXT"; exec "$@"'), 'sh', ...relevo];
    expect(
      await run('a/', [...relevo, 'run', 'b/', '--', ...program, 'get', 'b/tls/dir'], own),
    ).toEqual({
      status: 0,
      out: '/b off\n/b\n',
      err: '',
    });
    // A value that the program sets itself counts.
    const changed = await run('a/', ['env', 'TLS_DIR=/mine', ...relevo, 'get', 'k'], own);
    expect(changed.err).toContain('/mine');
  });

  test('ends with 127 for a missing program', async () => {
    const { run } = await setUp({ 'a/v': '1' });
    expect(await run('a/', ['no-such-program'])).toMatchObject({ status: 127 });
  });
});

needs('Linux', IS_LINUX)('signals', () => {
  test('each comes once and unchanged, also if a supervisor signals all processes', async () => {
    const { fixture, reporter } = await setUp({ 'a/v': '1' });
    const { ended, prints } = startCommand(fixture, ['run', 'a/', '--restart', '--', ...reporter]);
    await prints('started');
    for (const signal of ['SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) {
      ended.child.kill(signal);
      await prints(signal);
    }
    const pid = Number(ended.child.pid);
    for (const each of [pid, ...descendantsOf(pid)]) process.kill(each, 'SIGTERM');
    const out = 'started 1\nSIGHUP\nSIGUSR1\nSIGUSR2\nSIGTERM\n';
    expect(await ended).toEqual({ status: 7, out, err: '' });
  });

  test.each([
    ['SIGTERM', 'setsid sleep 99 & (trap "" TERM; sleep 99) &'],
    ['SIGINT', 'sleep 99 &'],
    ['SIGKILL', 'sleep 99 &'],
  ] as const)('%s leaves no child behind, and ends the command too', async (signal, children) => {
    const { fixture } = await setUp({ 'a/v': '1' });
    const program = sh(`${children} sleep 0.3; echo started; wait`);
    const command = startCommand(fixture, ['run', 'a/', '--grace', '300ms', '--', ...program]);
    await command.prints('started');
    const pids = descendantsOf(command.ended.child.pid);
    expect(pids.length).toBeGreaterThan(2);
    await command.stop(signal);
    expect(command.ended.child.signalCode).toBe(signal);
    if (signal === 'SIGKILL') await until('all have ended', () => stillRunning(pids).length === 0);
    expect(stillRunning(pids)).toEqual([]);
  });
});

test('a program that exits with the status of a signal keeps that status', async () => {
  const { fixture } = await setUp({ 'a/v': '1' });
  const program = sh('trap "exit 143" TERM; echo started; sleep 99 & wait');
  const { prints, stop } = startCommand(fixture, ['run', 'a/', '--', ...program]);
  await prints('started');
  expect((await stop()).status).toBe(143);
});

needs('script of util-linux', IS_LINUX && hasProgram('script'))('at a terminal', () => {
  test.each([
    ['run a/ --restart', 'Ctrl+C'],
    ['run a/ --restart', 'kill'],
    ['register k v', 'Ctrl+C'],
  ])('%s: the program reads a line, and gets one SIGINT from %s', async (line, way) => {
    const { fixture, reporter } = await setUp({ 'a/v': '1' });
    const device = line.startsWith('run') ? '</dev/tty' : '';
    const program = sh(`read V ${device}; export V; exec ${reporter.map(shellQuote).join(' ')}`);
    const launcher = ['bash', '-c', 'SHELL=bash exec script -qec "exec ${*@Q}" /dev/null', 'bash'];
    const input = new PassThrough();
    const words = [...line.split(' '), '--', ...program];
    const { ended, prints } = startCommand(fixture, words, { launcher, input });
    input.write('typed\n');
    await prints('started typed');
    if (way === 'kill') process.kill(Number(descendantsOf(ended.child.pid)[0]), 'SIGINT');
    else input.write('\x03');
    const { status, out } = await ended;
    expect([status, out.match(/SIG\w+/g)]).toEqual([7, ['SIGINT']]);
  });

  test.each(['run a/', 'register k v', 'lock l'])('%s: Ctrl+C ends a script', async (line) => {
    const { fixture } = await setUp({ 'a/v': '1' });
    const script = `exec script -qec "\${*@Q}; echo next step" /dev/null`;
    const launcher = ['env', 'SHELL=bash', 'bash', '-c', script, 'bash'];
    const input = new PassThrough();
    const words = [...line.split(' '), '--', ...sh('echo started; exec sleep 99')];
    const { ended, prints } = startCommand(fixture, words, { launcher, input });
    await prints('started');
    input.write('\x03');
    expect((await ended).out).not.toContain('next step');
  });

  test('Ctrl+Z removes the key and suspends the program, and fg brings both back', async () => {
    const { fixture, client } = await setUp({});
    const script = `exec script -qec "set -m; \${*@Q}; echo suspended; read line; fg" /dev/null`;
    const launcher = ['env', 'SHELL=bash', 'bash', '-c', script, 'bash'];
    const input = new PassThrough();
    const words = ['register', 'k', 'v', '--', ...sh('echo "pid $$."; exec sleep 99')];
    const { ended, prints, seen } = startCommand(fixture, words, { launcher, input });
    await prints('is announced');
    const stat = `/proc/${/pid (\d+)\./.exec(seen.out)?.[1]}/stat`;
    const isStopped = () => readFileSync(stat, 'utf8').includes(') T ');
    input.write('\x1a');
    await prints('suspended');
    expect([await client.get('k'), isStopped()]).toEqual([null, true]);
    input.write('\n');
    await until('the key is back', async () => (await client.get('k')) !== null);
    expect(isStopped()).toBe(false);
    input.write('\x03');
    await ended;
  });
});

needs('PID namespaces', hasNamespaces)('as the first process of a container', () => {
  test.each([[['--mount-proc']], [[]]])(
    'it restarts, collects orphans and stops: %j',
    async (flags) => {
      const { fixture, client, reporter } = await setUp({ 'a/v': '1' });
      const program = sh(`(true &); (true &); exec ${reporter.map(shellQuote).join(' ')}`);
      const launcher = [...PID_NAMESPACE, ...flags];
      const words = ['run', 'a/', '--restart', '--', ...program];
      const { ended, prints } = startCommand(fixture, words, { launcher });
      await prints('started 1');
      await client.put('a/v', '2');
      await prints('started 2');
      const pids = descendantsOf(ended.child.pid);
      const zombies = pids.length - stillRunning(pids).length;
      expect(zombies).toBe('execve' in process ? 0 : 4);

      process.kill(Number(pids[0]), 'SIGHUP');
      await prints('SIGHUP');
      process.kill(Number(pids[0]), 'SIGTERM');
      const out = 'started 1\nSIGTERM\nstarted 2\nSIGHUP\nSIGTERM\n';
      expect(await ended).toMatchObject({ status: 7, out });
    },
  );

  test('it keeps each variable, and ends with 143 if its program dies of SIGTERM', async () => {
    const { fixture } = await setUp({ 'a/v': '1' });
    const variables = { 'spring.profiles.active': 'prod', IFS: ':', OPTIND: 'x', status: 'mine' };
    const environment = { ...fixture.environment, ...variables };
    const script = 'console.log(JSON.stringify(process.env)); setInterval(() => {}, 1000)';
    const words = ['run', 'a/', '--', process.execPath, '-e', script];
    const { ended, prints } = startCommand(fixture, words, {
      launcher: PID_NAMESPACE,
      environment,
    });
    await prints('}\n');
    process.kill(Number(descendantsOf(ended.child.pid)[0]), 'SIGTERM');
    const { status, out, err } = await ended;
    expect([status, JSON.parse(out), err]).toEqual([143, expect.objectContaining(variables), '']);
  });
});

test('--restart keeps the program running through wrong settings, and kills a stubborn one', async () => {
  const { fixture, client, reporter } = await setUp({ 'a/v': 'stubborn' });
  const words = ['run', 'a/', '--restart', '--grace', '1s', '--', ...reporter];
  const { prints, stop, seen } = startCommand(fixture, words);
  await prints('started');
  await client.put('a/path', '/tmp');
  await prints('stay as they are: "a/path"');
  await client.delete({ prefix: 'a/' });
  await prints('stay as they are: no key has the prefix');
  await client.put('a/v', 'good');
  await prints('started good');
  await client.put('a/v', 'bad');
  await prints('has failed with status 3, so it gets its previous settings back');
  await until(
    'it runs again',
    () => seen.out.endsWith('SIGTERM\nstarted good\n') && seen.out.split('good').length === 3,
  );
  const { status, out, err } = await stop();
  expect([status, out.match(/started.*/g)]).toEqual([
    7,
    ['started stubborn', 'started good', 'started good'],
  ]);
  expect(err).toContain('so they are killed');
});

describe('--cache', () => {
  test('serves in an outage, only for the same origin, and the program then catches up', async () => {
    const { fixture, client, run, reporter } = await setUp({ 'a/v': '1', 'b/v': '2' });
    const file = join(fixture.directory, 'new/cache');
    await run('a/ --cache new/cache', ['false']);
    expect(existsSync(file)).toBe(false);
    await run('a/ --cache new/cache', ['true']);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    await client.put('a/v', '3');

    await fixture.cluster.kill('ada');
    const refuses = async (line: string, why: string): Promise<void> => {
      const { status, err } = await run(`${line} --cache new/cache --timeout 300ms`, ['true']);
      expect([status, err]).toEqual([3, expect.stringContaining(why)]);
    };
    await refuses('a/ b/', 'other endpoints or prefixes');
    await refuses(
      `a/ --endpoints ${fixture.endpoint.replace('127.0.0.1', 'localhost')}`,
      'other endpoints',
    );
    chmodSync(file, 0o666);
    await refuses('a/', 'another user');
    chmodSync(file, 0o600);

    const words = ['run', 'a/', '--restart', '--cache', file, '--timeout', '1s', '--', ...reporter];
    const { prints, stop } = startCommand(fixture, words);
    await prints('started 1');
    await fixture.cluster.start('ada');
    await prints('started 3');
    expect((await stop()).err).toContain('because the cluster cannot be reached');
  });

  test('does not serve after a refused login, or without the right to read', async () => {
    const { client, run } = await setUp({ 'a/v': '1' }, await ownCluster(ONE_NODE));
    await client.auth.addUser('app', 'password');
    await client.auth.enable('secret');
    const runAs = (user: string) => run('a/ --cache cache', ['echo', 'ran'], { RELEVO_USER: user });
    expect(await runAs('root:secret')).toMatchObject({ status: 0, out: 'ran\n' });
    for (const user of ['root:wrong', 'app:password', ''])
      expect(await runAs(user)).toMatchObject({ status: 2, out: '' });
  });

  test('does not serve if each of several endpoints rejects the certificate', async () => {
    const { fixture, run } = await setUp({ 'a/v': '1' }, await ownCluster({ nodes: 1, tls: true }));
    const endpoints = [fixture.endpoint, fixture.endpoint.replace('127.0.0.1', 'localhost')];
    const runWith = (variables: object) =>
      run(`a/ --cache cache --endpoints ${endpoints.join()}`, ['echo', 'ran'], variables);
    expect(await runWith({})).toMatchObject({ status: 0, out: 'ran\n' });
    const authority = join(fixture.cluster.tlsDirectory ?? '', 'client-ca.pem');
    expect(await runWith({ RELEVO_TLS_DIR: '', RELEVO_CACERT: authority })).toEqual({
      status: 2,
      out: '',
      err: expect.stringContaining('the client has no certificate') as string,
    });
  });

  test('follows a symbolic link, also before its file exists', async () => {
    const { fixture, run } = await setUp({ 'a/v': '1' });
    symlinkSync('real', join(fixture.directory, 'link'));
    expect(await run('a/ --cache link', ['true'])).toMatchObject({ status: 0, err: '' });
    expect(readFileSync(join(fixture.directory, 'real'), 'utf8')).toContain('"a/v"');
  });

  test('never replaces another file', async () => {
    const { fixture, run } = await setUp({ 'a/v': '1' });
    writeFileSync(join(fixture.directory, 'app.conf'), 'mine');
    expect(await run('a/ --cache app.conf', ['true'])).toMatchObject({ status: 2 });
    expect(readFileSync(join(fixture.directory, 'app.conf'), 'utf8')).toBe('mine');
  });
});
