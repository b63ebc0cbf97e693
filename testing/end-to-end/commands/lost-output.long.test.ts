/**
 * Exit code 0 means that all output was written. Each command of `relevo` runs here with an output that fails. A limit on the size of
 * files acts like a disk that fills: first a short write, then an error.
 */
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { lockDirectory, LOCK_FILES } from '../../../runtime/lifecycle/index.js';
import { ExitCode } from '../../../services/client/cli/exit-code.js';
import { COMMANDS } from '../../../services/client/cli/commands/index.js';
import { needs } from '../../jest/needs.js';
import { runRelevo } from '../service.js';
import { sharedCluster, withCluster } from '../temporary.js';

const RESTORE = 'restore backup --nodes 1=127.0.0.1:1001';

/** For each command, the arguments with which it prints something. A new command must at least print its help. */
const PRINTS: Readonly<Record<string, string>> = {
  set: 'set other value',
  get: 'get key -o raw',
  ls: 'ls -o ndjson',
  history: 'history key',
  lease: 'lease grant 600',
  watch: 'watch --from 1 --count 1',
  cluster: 'cluster',
  leader: 'leader',
  probe: 'probe --seconds 1',
  member: 'member list',
  auth: 'auth status',
  backup: 'backup -',
  restore: `${RESTORE} new`,
  recover: 'recover node',
  inspect: 'inspect node',
  certs: 'certs certs',
  completion: 'completion bash',
};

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

needs('prlimit', spawnSync('prlimit', ['--version']).status === 0)('relevo', () => {
  const shared = sharedCluster({ nodes: 1 });
  let model: string;
  let folder: string;

  const relevo = (line: string, launcher: readonly string[] = []) => {
    const words = ['--endpoints', shared().cluster.endpoints.join(), ...line.split(' ')];
    return runRelevo(words, folder, launcher).answered;
  };
  const newFolder = (): string => mkdtempSync(join(shared().cluster.dataDirectory, 'work-'));

  beforeAll(async () => {
    folder = model = newFolder();
    mkdirSync(join(model, 'empty'));
    const lines = [
      `set key ${'x'.repeat(5_000)}`,
      'backup backup',
      `${RESTORE} node`,
      'certs certs --clients me',
    ];
    for (const line of lines) expect(await relevo(line)).toMatchObject({ status: 0 });
  }, 120_000);

  beforeEach(() => {
    folder = newFolder();
    cpSync(model, folder, { recursive: true });
  });

  test.each(COMMANDS.map(({ name }) => PRINTS[name] ?? `help ${name}`))(
    '%s fails if the disk has room for one byte of its output',
    async (line) => {
      writeFileSync(join(folder, 'out'), '');
      truncateSync(join(folder, 'out'), 999_999);
      const { status, err } = await relevo(line, shell('exec prlimit --fsize=1000000 "$@" >>out'));
      expect([status, err]).toEqual([
        ExitCode.notWritten,
        expect.stringMatching(/^relevo: cannot write standard output: EFBIG/m),
      ]);
    },
  );

  test.each(['backup -', 'ls', 'watch --from 1'])(
    '%s fails without a message if its reader has left',
    async (line) => {
      expect(await relevo(line, withClosedPipe(1))).toMatchObject({
        status: ExitCode.outputClosed,
        err: '',
      });
    },
  );

  test('a closed standard error does not turn a failure into a success', async () => {
    expect(await relevo('get missing', withClosedPipe(2))).toMatchObject({
      status: ExitCode.negative,
    });
  });

  test.each(WRITES)('%s changes no file on a disk that fills', async (line) => {
    // A lock and a private key fit, but no certificate.
    const { status, out, err } = await relevo(line, ['prlimit', '--fsize=512']);
    expect([status, out, err]).toEqual([
      ExitCode.notWritten,
      '',
      expect.stringMatching(/^relevo: cannot write .*EFBIG.*\n$/),
    ]);
    expect(filesIn(folder)).toEqual(filesIn(model));
    expect(await relevo(line)).toMatchObject({ status: 0 });
  });

  test.each(WRITES.filter(([, directory]) => directory !== null))(
    '%s changes no file beside a second run',
    async (line, directory) => {
      const lock = await lockDirectory(join(folder, directory ?? ''));
      const { status, out, err } = await relevo(line).finally(() => lock.release());
      expect([status, out, err]).toEqual([
        ExitCode.usage,
        '',
        expect.stringContaining('is in use by'),
      ]);
      expect(filesIn(folder)).toEqual(filesIn(model));
    },
  );

  test.each(['SIGINT', 'SIGTERM', 'SIGHUP'])(
    'a backup changes no file if %s ends it',
    async (signal) => {
      // The process sends the signal to itself in the first turn of its event loop in which the draft exists.
      const script = `const { readdirSync } = await import('node:fs');
      const look = () => {
        if (readdirSync('.').some((name) => name.endsWith('.tmp'))) process.kill(process.pid, '${signal}');
        else setImmediate(look);
      };
      look();`;
      const options = `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(script)}`;
      const { status } = await relevo('backup backup --force', ['env', options]);
      expect(status).toBe(signal === 'SIGINT' ? ExitCode.interrupted : null);
      expect(filesIn(folder)).toEqual(filesIn(model));
    },
  );
});

test('a user who may read all keys, but not the users, gets no backup', async () => {
  await withCluster({ nodes: 1 }, async ({ cluster, connect }) => {
    const { auth } = await connect();
    for (const name of ['root', 'reader']) {
      await auth.addRole(name);
      await auth.addUser(name, 'password');
      await auth.grantRole(name, name);
    }
    await auth.permit('reader', 'read', { all: true });
    await auth.enable();
    const backupBy = (user: string) => {
      const words = [
        'backup',
        '-',
        '--endpoints',
        cluster.endpoints.join(),
        '--user',
        `${user}:password`,
      ];
      return runRelevo(words, cluster.dataDirectory).answered;
    };
    const { status, out, err } = await backupBy('reader');
    expect([status, out, err]).toEqual([ExitCode.usage, '', expect.stringContaining('role root')]);
    expect((await backupBy('root')).out).toContain('{"user":"reader"');
  });
});
