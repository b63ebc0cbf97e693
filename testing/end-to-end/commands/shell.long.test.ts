/** The command `relevo` as a part of a shell script: its exit codes, its jobs and its output. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { constants } from 'node:os';
import { basename, join } from 'node:path';
import { PassThrough } from 'node:stream';
import { shellQuote } from '#core/text/shell-quote.js';
import { LOCK_FILES, lockDirectory } from '#runtime/lifecycle/index.js';
import { ExitCode } from '#services/client/cli/exit-code.js';
import { listProcesses } from '#services/client/cli/lock/process-table.js';
import { hasProgram, needs } from '../../jest/needs.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { RELEVO } from '../command.js';
import { NODE_COMPILE_CACHE } from '../compile-cache.js';
import {
  followersOf,
  leaderOf,
  outputOf,
  relevo,
  sharedCluster,
  spawnRelevo,
  temporaryDirectory,
  until,
  type Fixture,
} from '../fixture.js';

/** Nobody listens there: the port is the system's own. */
const NOBODY = '127.0.0.1:1';

/** The exit codes of `relevo`, as a shell sees them, each from a real cause. */
describe('exit codes', () => {
  test('0, 1, 2, 3 and 130 reach the shell', async () => {
    const { connect, environment, prefix: key } = await sharedCluster({ nodes: 1 });
    const run = (...words: string[]) => spawnRelevo(words, { environment });
    const client = await connect();
    await client.put(key, 'v');

    expect(await run('get', key)).toEqual({ status: 0, out: 'v\n', err: '' });
    expect(await run('cas', key, 'other', 'w')).toMatchObject({ status: 1, out: '' });
    expect(await run('set', key, 'w', '--timeout', 'soon')).toMatchObject({ status: 2, out: '' });
    const unavailable = await run('--endpoints', NOBODY, '--timeout', '300ms', 'set', key, 'w');
    expect(unavailable).toMatchObject({ status: 3, out: '' });

    const watching = run('watch', key);
    let changes = '';
    watching.child.stdout?.on('data', (data: Buffer) => (changes += data.toString()));
    await until('the watch has seen a change', async () => {
      await client.put(key, 'w');
      return changes !== '';
    });
    watching.child.kill('SIGINT');
    expect(await watching).toMatchObject({ status: 130 });
  });

  test.each([
    ['peerPort', 'a peer port'],
    ['httpPort', 'an HTTP port'],
  ] as const)('2: a client at the %s learns which ports serve it', async (port, kind) => {
    const { cluster } = await sharedCluster({ nodes: 1 });
    for (const command of [['get', 'a'], ['cluster']]) {
      const { status, err } = await relevo([String(cluster.node('ada')[port]), ...command]);
      expect([status, err]).toEqual([2, expect.stringMatching(`${kind}.*2379.*6787`)]);
      expect(err).not.toContain('same command again');
    }
  });

  test('4: the printed command repeats the very write, which happens once', async () => {
    const { cluster, connect, endpoint } = await sharedCluster();
    // Reuse an open session, because no new one can be opened while the followers are frozen.
    const client = await connect();
    const [session = ''] = (await client.put('once', '0')).requestId.split(':');
    const followers = await followersOf(cluster);
    for (const name of followers) cluster.pause(name);

    const words = ['--endpoints', endpoint, '--timeout', '1s', 'set', 'once', 'v'];
    const { status, out, err } = await spawnRelevo(['--request-id', `${session}:2`, ...words]);
    expect({ status, out }).toEqual({ status: 4, out: '' });
    const printed = err.trim().split('\n').at(-1)?.trim().split(' ') ?? [];
    expect(printed).toEqual(['relevo', '--request-id', `${session}:2`, ...words]);

    for (const name of followers) cluster.resume(name);
    await leaderOf(cluster);
    const again = printed.slice(1).map((word) => (word === '1s' ? '15s' : word));
    expect(await relevo(again)).toMatchObject({ status: 0 });
    expect(await relevo(again)).toMatchObject({ status: 0 });
    expect(await client.get('once')).toMatchObject({ text: 'v', version: 2 });
  });
});

/** These do not end the command, are second names, or can't be caught. */
const OTHER_SIGNALS =
  /^SIG(HUP|CHLD|CONT|URG|WINCH|PIPE|XFSZ|TSTP|TTIN|TTOU|IOT|POLL|KILL|STOP|SEGV|BUS|FPE|ILL)$/;
const SIGNALS = Object.keys(constants.signals).filter((name) => !OTHER_SIGNALS.test(name));

/** It works until the file `work` is gone, and cleans up slowly. With an argument, it ignores SIGTERM. */
const WORKER = `
trap 'sleep 0.3 && : >cleaned; exit' TERM
[ -z "$1" ] || trap '' TERM
echo $$ >pid; : >work
while [ -e work ]; do sleep 0.1; done`;

const canRun = process.platform === 'linux' && spawnSync('script', ['--version']).status === 0;

/** `relevo lock -- job` with real signals: the next owner never begins while a process of the job runs. */
needs('Linux with the program script', canRun)('a job under relevo lock', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = await sharedCluster({ nodes: 1 });
  });

  async function start(job: string, isInTerminal = false) {
    const { cluster, connect } = fixture;
    const cwd = temporaryDirectory();
    writeFileSync(join(cwd, 'worker'), WORKER);
    const lock = ['--endpoints', cluster.endpoints.join(), 'lock', cwd, '--ttl', '10m'];
    const words = [RELEVO, ...lock, '--', 'sh', '-c', job];
    const line = `set -m; ${[process.execPath, ...words].map(shellQuote).join(' ')}; exit $?`;
    const options = {
      cwd,
      env: { PATH: process.env['PATH'], SHELL: '/bin/sh', NODE_COMPILE_CACHE },
      detached: true,
    };
    const child = isInTerminal
      ? spawn('script', ['-qec', line, '/dev/null'], options)
      : spawn(process.execPath, words, options);
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (data) => (output += String(data)));
    const exit = once(child, 'exit').then(([code, signal]) => (code ?? signal) as unknown);
    const client = await connect();
    await until('the worker runs', () => existsSync(join(cwd, 'work')));
    const worker = Number(readFileSync(join(cwd, 'pid'), 'utf8'));
    const runs = (): boolean => listProcesses().some(({ pid }) => pid === worker);
    return {
      child,
      exit,
      runs,
      prints: (text: string) => until(`it prints ${text}`, () => output.includes(text)),
      finish: () => rmSync(join(cwd, 'work')),
      loseLock: () => client.delete({ prefix: cwd }),
      atNextOwner: async () => {
        const next = await client.lock(cwd, { ttl: 600 });
        const seen = { runs: runs(), cleaned: existsSync(join(cwd, 'cleaned')) };
        await next.release();
        return seen;
      },
    };
  }

  const CLEANED = { runs: false, cleaned: true };

  // The jobs run at the same time, because they mostly wait.
  test('cleans up before the lock is free, after each fatal signal', async () => {
    const results = SIGNALS.map(async (signal) => {
      const job = await start('sh worker; true');
      job.child.kill(signal as NodeJS.Signals);
      return { signal, ...(await job.atNextOwner()), exit: await job.exit };
    });
    expect(await Promise.all(results)).toEqual(
      SIGNALS.map((signal) => ({
        signal,
        ...CLEANED,
        exit: signal === 'SIGINT' || signal === 'SIGTERM' ? signal : 143,
      })),
    );
  });

  test('goes on after the end of a terminal to which it does not write', async () => {
    const job = await start('sh worker; true');
    job.child.kill('SIGHUP');
    // The note about the second signal shows that the first one was handled.
    job.child.kill('SIGTSTP');
    await job.prints('is not suspended');
    job.finish();
    expect([await job.atNextOwner(), await job.exit]).toEqual([{ runs: false, cleaned: false }, 0]);
  });

  test.each(['setsid', 'env -i PATH="$PATH"'])(
    'includes a process that it leaves behind with %s',
    async (launcher) => {
      const job = await start(`${launcher} sh worker & while [ ! -e work ]; do sleep 0.1; done`);
      const next = job.atNextOwner();
      await job.prints('the lock is held until');
      job.finish();
      expect([await next, await job.exit]).toEqual([{ runs: false, cleaned: false }, 0]);
    },
  );

  test('is killed if it ignores that the lock is lost', async () => {
    const job = await start('sh worker deaf; true');
    await job.loseLock();
    expect([await job.exit, job.runs()]).toEqual([4, false]);
  });

  test('is killed with the command', async () => {
    const job = await start('sh worker deaf &');
    await job.prints('the lock is held until');
    process.kill(-Number(job.child.pid), 'SIGKILL');
    await until('the worker has ended', () => !job.runs());
    expect(await job.exit).toBe('SIGKILL');
  });

  test('reads its terminal, goes on after Ctrl+Z, and cleans up after Ctrl+C', async () => {
    const job = await start('sh worker & read word </dev/tty; echo "got $word"; wait', true);
    job.child.stdin.write('\x1a');
    await job.prints('is not suspended');
    job.child.stdin.write('tea\n');
    await job.prints('got tea');
    job.child.stdin.write('\x03');
    expect(await job.atNextOwner()).toEqual(CLEANED);
    expect(await job.exit).not.toBe(0);
  });
});

test.each([
  ['lock', 'SIGTERM', [], 'SIGTERM'],
  ['lock', 'SIGTERM', ['--', 'true'], 'SIGTERM'],
  ['lock', 'SIGINT', ['--', 'true'], 'SIGINT'],
  ['elect', 'SIGTERM', ['me'], 'SIGTERM'],
  ['elect', 'SIGINT', ['me'], 130],
] as const)('a waiting %s removes its key at %s: %j', async (command, signal, rest, end) => {
  const { connect, environment, prefix } = await sharedCluster({ nodes: 1 });
  const client = await connect();
  await client.lock(`${prefix}a`);
  const count = async () => (await client.range({ prefix })).count;
  const waiting = spawnRelevo([command, `${prefix}a`, '--ttl', '10m', ...rest], { environment });
  await until('it waits', async () => (await count()) === 2);
  waiting.child.kill(signal);
  expect([(await waiting).status ?? waiting.child.signalCode, await count()]).toEqual([end, 1]);
});

test('SIGTERM also ends a command that waits for its input', async () => {
  const { environment } = await sharedCluster({ nodes: 1 });
  const input = new PassThrough();
  const { child } = spawnRelevo(['set', 'k', '-'], { environment, input });
  // This is more than a pipe holds, so the command has begun to read.
  input.write(Buffer.alloc(1_000_000));
  await until(
    'it has read',
    () => input.readableLength + Number(child.stdin?.writableLength) === 0,
  );
  child.kill('SIGTERM');
  expect(await once(child, 'exit')).toEqual([null, 'SIGTERM']);
  input.end();
});

const NODES = '--nodes=1=127.0.0.1:1001';
const RESTORE = `restore backup ${NODES}`;

/** Command lines that print something. */
const PRINTS = [
  'set other value',
  'get key -o raw',
  'ls -o ndjson',
  'watch --from 1 --count 1',
  'cluster',
  'probe --seconds 1',
  'backup -',
  `${RESTORE} new`,
  'recover node',
  'inspect node',
  'certs certs',
  'completion bash',
  'help set',
  // These print their lines as `set` and `cluster` do.
  ...(IS_FULL_SIZE
    ? ['history key', 'lease grant 600', 'leader', 'member list', 'auth status']
    : []),
];

/** The commands that write files, and the directory that each needs for itself. */
const WRITES: readonly (readonly [line: string, directory: string | null])[] = [
  ['backup backup --force', null],
  ['recover node backup --force', null],
  ['recover node --new-cluster', 'node'],
  [`${RESTORE} empty`, 'empty'],
  ['certs certs --renew 1000', 'certs'],
  ['certs certs --rotate-authority trust', 'certs'],
];

const shell = (script: string): string[] => ['bash', '-c', script, 'bash'];
/** Runs the command with this descriptor as a pipe whose reader has left. */
const withClosedPipe = (descriptor: number): string[] =>
  shell(`mkfifo pipe; exec 8<>pipe 9>pipe 8<&-; exec "$@" ${descriptor}>&9`);

function filesIn(folder: string): Record<string, string> {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = names.filter(
    (name) => !LOCK_FILES.test(basename(name)) && statSync(join(folder, name)).isFile(),
  );
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(folder, name), 'utf8')]));
}

/**
 * Exit code 0 means that all output was written. The commands of `relevo` run here with an output that fails.
 * A limit on the size of files acts like a disk that fills: first a short write, then an error.
 */
needs('prlimit', hasProgram('prlimit'))('a lost output', () => {
  let fixture: Fixture;
  let folder: string;
  let filesBefore: Record<string, string>;

  const run = (line: string, launcher: readonly string[] = []) =>
    spawnRelevo(line.split(' '), { directory: folder, environment: fixture.environment, launcher });

  beforeEach(async () => {
    // Only these tests share this cluster, so a watch can begin at revision 1.
    fixture = await sharedCluster({ nodes: 1, clusterName: 'uncompacted' });
    folder = fixture.directory;
    const backup = join(folder, 'backup');
    mkdirSync(join(folder, 'empty'));
    await outputOf(fixture.relevo('set', 'key', 'x'.repeat(5_000)));
    await outputOf(fixture.relevo('backup', backup));
    await outputOf(relevo(['restore', backup, NODES, join(folder, 'node')]));
    await outputOf(relevo(['certs', join(folder, 'certs'), '--clients=me']));
    filesBefore = filesIn(folder);
  });

  test.each(PRINTS)('%s fails if the disk has room for one byte of its output', async (line) => {
    writeFileSync(join(folder, 'out'), '');
    truncateSync(join(folder, 'out'), 999_999);
    const { status, err } = await run(line, shell('exec prlimit --fsize=1000000 "$@" >>out'));
    expect([status, err]).toEqual([
      ExitCode.notWritten,
      expect.stringMatching(/^relevo: cannot write standard output: EFBIG/m),
    ]);
  });

  test.each(['backup -', 'ls', 'watch --from 1'])(
    '%s fails without a message if its reader has left',
    async (line) => {
      expect(await run(line, withClosedPipe(1))).toMatchObject({
        status: ExitCode.outputClosed,
        err: '',
      });
    },
  );

  test('a closed standard error does not turn a failure into a success', async () => {
    expect(await run('get missing', withClosedPipe(2))).toMatchObject({
      status: ExitCode.negative,
    });
  });

  test.each(WRITES)('%s changes no file on a disk that fills', async (line) => {
    // A lock and a private key fit, but no certificate.
    const { status, out, err } = await run(line, ['prlimit', '--fsize=512']);
    expect([status, out, err]).toEqual([
      ExitCode.notWritten,
      '',
      expect.stringMatching(/^(The voters.*\n.*\n)?relevo: cannot write .*EFBIG.*\n$/),
    ]);
    // A failed restore leaves its mark, so that the node does not start empty.
    const { 'empty/unfinished-restore.txt': mark, ...files } = filesIn(folder);
    expect([files, mark !== undefined]).toEqual([filesBefore, line.startsWith('restore')]);
    expect(await run(line)).toMatchObject({ status: 0 });
  });

  test.each(WRITES.filter(([, directory]) => directory !== null))(
    '%s changes no file beside a second run',
    async (line, directory) => {
      const lock = await lockDirectory(join(folder, directory ?? ''));
      const { status, out, err } = await run(line).finally(() => lock.release());
      expect([status, out, err]).toEqual([
        ExitCode.usage,
        '',
        expect.stringContaining('is in use by'),
      ]);
      expect(filesIn(folder)).toEqual(filesBefore);
    },
  );

  test.each(['SIGINT', 'SIGTERM'])('a backup changes no file if %s ends it', async (signal) => {
    // The process sends the signal to itself in the first turn of its event loop in which the draft exists.
    const script = `const { readdirSync } = await import('node:fs');
      const look = () => {
        if (readdirSync('.').some((name) => name.endsWith('.tmp'))) process.kill(process.pid, '${signal}');
        else setImmediate(look);
      };
      look();`;
    const options = `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(script)}`;
    const { status } = await run('backup backup --force', ['env', options]);
    expect(status).toBe(signal === 'SIGINT' ? ExitCode.interrupted : 143);
    expect(filesIn(folder)).toEqual(filesBefore);
  });
});
