/** `export --watch` as a process. services/client/cli/commands/export.test.ts has its rules. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { needs } from '../../jest/needs.js';
import { afterTest, followersOf, sharedCluster, spawnRelevo, until } from '../fixture.js';

test('a watch outlives the loss of the majority, and passes SIGTERM on to its command', async () => {
  const fixture = await sharedCluster();
  const { cluster, directory, prefix } = fixture;
  const read = (name: string): string =>
    existsSync(join(directory, name)) ? readFileSync(join(directory, name), 'utf8') : '';
  const client = await fixture.connect();
  await client.put(`${prefix}port`, 1);
  const script = 'trap "echo TERM >log; exit" TERM; echo runs >log; while sleep 0.1; do :; done';
  const words = ['export', prefix, '--to', 'app.env', '--watch', '--', 'sh', '-c', script];
  const watching = spawnRelevo(words, fixture);
  afterTest(() => watching.child.kill());
  let notes = '';
  watching.child.stderr?.on('data', (data: Buffer) => (notes += data.toString()));
  await until('the command runs', () => read('log') === 'runs\n');

  const followers = await followersOf(cluster);
  for (const name of followers) await cluster.kill(name);
  await until('the outage is reported', () => notes.includes('may be out of date'));
  expect(read('app.env')).toBe('port=1\n');
  for (const name of followers) await cluster.start(name);
  await client.put(`${prefix}port`, 2);
  await until('the file follows', () => read('app.env') === 'port=2\n');

  watching.child.kill('SIGTERM');
  await watching;
  expect(watching.child.signalCode).toBe('SIGTERM');
  expect(read('log')).toBe('TERM\n');
  // A short command would have given up, or said that it waits.
  expect(notes).not.toContain('relevo: ');
});

needs('a mount namespace', spawnSync('unshare', ['-rm', 'true']).status === 0)(
  'a mounted file',
  () => {
    test.each([
      ['app.txt', []],
      ['app.env', ['--watch']],
    ])('%s is refused, even if it has the right content', async (name, options) => {
      const fixture = await sharedCluster();
      const { directory, prefix } = fixture;
      await (await fixture.connect()).put(`${prefix}port`, 1);
      for (const each of ['outside', name]) writeFileSync(join(directory, each), 'port=1\n');
      const launcher = [
        'unshare',
        '-rm',
        'sh',
        '-c',
        'mount --bind outside "$0" && exec "$@"',
        name,
      ];
      const exporting = spawnRelevo(['export', prefix, '--to', name, ...options], {
        ...fixture,
        launcher,
      });
      afterTest(() => exporting.child.kill());
      expect((await exporting).err).toContain('mount its folder instead');
    });
  },
);
