/** The command `relevo` on both back ends. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { execa } from 'execa';
import { needsEtcd, onBothBackends, type Backend } from '../etcd-fixture.js';
import { outputOf, spawnRelevo } from '../fixture.js';

const LINES: readonly (readonly [line: string, status: number, output: RegExp])[] = [
  ['set cli/a one -o json', 0, /"revision"/],
  ['set cli/a two --ttl 600s -o json', 0, /"ttl"/],
  ['incr cli/a', 2, /^$/],
  ['incr cli/n 5', 0, /^5/],
  ['get cli/a', 0, /^two/],
  ['ls cli/', 0, /cli\/a/],
  ['history cli/a', 0, /one.*two/s],
  ['expire cli/a 599.5', 0, /^OK/],
  ['expire cli/missing 5m', 1, /^$/],
  ['lease grant 600', 0, /^\d+/],
  ['lease list', 0, /600/],
  ['del cli/a', 0, /1/],
  ['get cli/a', 1, /^$/],
  ['member list', 0, /voter/],
  ['cluster', 0, /leader/],
];

/** Lines of the command `relevo`, in order, with their exit statuses and a part of their output. */
describe('the command', () =>
  onBothBackends((sharedBackend) => {
    test('writes, reads and deletes a key, and shows the cluster', async () => {
      const { relevo } = await sharedBackend();
      for (const [line, status, output] of LINES) {
        const answered = await relevo(...line.split(' '));
        expect([line, answered]).toMatchObject([
          line,
          { status, out: expect.stringMatching(output) as string },
        ]);
      }
    });

    test('runs a program under a lock', async () => {
      const words = ['lock', 'cli/lock', '--', 'echo', 'held'];
      expect(await outputOf(spawnRelevo(words, await sharedBackend()))).toContain('held');
    });
  }));

const ALL_BYTES = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
const PAIRS = [
  { key: Buffer.concat([Buffer.from('#undo/'), ALL_BYTES]), value: ALL_BYTES },
  { key: Buffer.from('#undo/a = b'), value: Buffer.from(' voilà') },
  { key: Buffer.from('#undo/empty'), value: Buffer.of() },
];

/** Writes the keys, calls `save`, deletes them, and imports the file. */
async function expectComeback(
  { connect, relevo, directory }: Backend,
  save: (file: string) => Promise<void>,
  ...options: string[]
): Promise<void> {
  const [client, file] = [await connect(), join(directory, 'saved')];
  for (const { key, value } of PAIRS) await client.put(key, value);
  await save(file);
  await client.delete({ prefix: '#undo/' });
  await client.put('elsewhere', 'later');
  await outputOf(relevo('import', file, ...options, '--yes'));
  const { pairs } = await client.range({ prefix: '#undo/' });
  expect(pairs.map(({ key, value }) => ({ key, value }))).toEqual(PAIRS);
}

/** `undo`, and `import` from each kind of file, with real programs as their writers. */
describe('undo and import', () =>
  onBothBackends((sharedBackend) => {
    test('undo offers to bring back the keys that a loop has deleted, beside a lock', async () => {
      const { connect, relevo } = await sharedBackend();
      const succeed = (line: string) => outputOf(relevo(...line.split(' ')));
      const client = await connect();
      const keys = Array.from({ length: 20 }, (_, at) => `loop/${at}`);
      for (const key of keys) await client.put(key, 'v');
      const lock = await client.lock('loop/lock');
      for (const key of keys) await client.delete(key);
      await client.put('elsewhere', 'later');
      const [, line = ''] =
        /Bring back 20 keys.*\n +relevo (.*)/.exec(await succeed('undo loop/')) ?? [];
      expect(await succeed(`${line} --yes`)).toContain('wrote 20 keys');
      expect((await client.txn({ compares: [lock.isOwner] })).succeeded).toBe(true);
    });

    test('history lists a prefix, and its times stand for revisions, except in front of etcd', async () => {
      const { connect, relevo } = await sharedBackend();
      const succeed = (line: string) => outputOf(relevo(...line.split(' ')));
      const client = await connect();
      await client.put('when/a', 'good');
      const { revisions } = JSON.parse(await succeed('history when/ -o json')) as {
        revisions: [{ time: string | null }];
      };
      const [{ time }] = revisions;
      await client.put('when/a', 'bad');
      await client.delete('when/a');
      await client.put('when/b', 'new');
      expect(await succeed('history when/ --diff')).toMatch(
        /good -> bad.*deleted when.a = bad.*created when.b/s,
      );
      if (time === null) {
        expect((await relevo('get', 'when/a', '--rev', '1s')).err).toContain(
          'etcd records no times',
        );
        return;
      }
      expect(await succeed(`get when/a --rev ${time}`)).toBe('good\n');
      expect(await succeed(`ls when/ --keys --rev ${time}`)).toBe('when/a\n');
      expect(await succeed(`export when/ --rev ${time}`)).toContain('when/a = good');
      expect(await succeed(`watch when/ --count 1 --from ${time}`)).toContain('bad');
      expect((await relevo('cas', 'when/a', 'x', '--rev', time)).status).toBe(1);
      expect((await relevo('undo', 'when/b', '--since', '2999-01-01', '--yes')).status).toBe(1);
      await succeed(`undo --prefix when/ --since ${time} --yes`);
      expect(await succeed('ls when/ -o raw')).toBe('when/a\ngood\n');
    });

    test('import of an export', async () => {
      const backend = await sharedBackend();
      await expectComeback(backend, async (file) =>
        writeFileSync(file, await outputOf(backend.relevo('export', '#undo/'))),
      );
    });

    test('import of a compressed backup', async () => {
      const backend = await sharedBackend();
      const save = async (file: string): Promise<void> => {
        await outputOf(backend.relevo('backup', file));
        writeFileSync(file, gzipSync(readFileSync(file)));
      };
      await expectComeback(backend, save, '--prefix', '#undo/');
    });

    needsEtcd('with etcdctl', () => {
      test('import of its JSON', async () => {
        const backend = await sharedBackend();
        await expectComeback(backend, async (file) => {
          const { stdout } =
            await execa`etcdctl --endpoints ${backend.endpoint} get --prefix #undo/ -w json`;
          writeFileSync(file, stdout);
        });
      });

      test('an undo of a compacted revision is refused', async () => {
        const { connect, relevo, endpoint } = await sharedBackend();
        const client = await connect();
        await client.put('#undo/gone', 'v');
        const { revision } = await client.delete({ prefix: '#undo/' });
        await execa`etcdctl --endpoints ${endpoint} compact ${revision}`;
        const { status, err } = await relevo('undo', '--rev', `${revision}`, '--yes');
        expect(err).toContain(`no longer has revision ${revision - 1}`);
        expect(status).toBe(2);
        expect((await relevo('undo', '--all', '--since', '2', '--deletions')).err).toContain(
          'no longer has revision 1',
        );
        expect((await relevo('history', '#undo/')).err).toContain(
          `go back to revision ${revision}`,
        );
      });
    });
  }));
