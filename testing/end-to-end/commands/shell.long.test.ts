/**
 * Exit code 0 means that all output was written. The commands of `relevo` run here with an output that fails.
 * A limit on the size of files acts like a disk that fills: first a short write, then an error.
 */
import { spawnSync } from 'node:child_process';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { lockDirectory, LOCK_FILES } from '#runtime/lifecycle/index.js';
import { ExitCode } from '#services/client/cli/exit-code.js';
import { needs } from '../../jest/needs.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { outputOf, relevo, sharedCluster, spawnRelevo, type Fixture } from '../fixture.js';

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

needs('prlimit', spawnSync('prlimit', ['--version']).status === 0)('a lost output', () => {
  let fixture: Fixture;
  let folder: string;
  let filesBefore: Record<string, string>;

  const run = (line: string, launcher: readonly string[] = []) =>
    spawnRelevo(line.split(' '), { directory: folder, environment: fixture.environment, launcher });

  beforeEach(async () => {
    // No other topic shares this cluster, so a watch can begin at revision 1.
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
      expect.stringMatching(/^relevo: cannot write .*EFBIG.*\n$/),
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
