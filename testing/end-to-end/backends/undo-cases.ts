/** `undo`, and `import` from each kind of file, with real programs as their writers. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { needsEtcd, type Clients } from './backends.js';

const ALL_BYTES = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
const PAIRS = [
  { key: Buffer.concat([Buffer.from('#undo/'), ALL_BYTES]), value: ALL_BYTES },
  { key: Buffer.from('#undo/a = b'), value: Buffer.from(' voilà') },
  { key: Buffer.from('#undo/empty'), value: Buffer.of() },
];

export function undoCases(clients: Clients): void {
  const pathOf = (name: string): string => join(clients.directory, name);

  async function succeed(line: string): Promise<string> {
    const finished = await clients.relevo(line);
    expect(finished).toEqual({ ...finished, exit: 0 });
    return finished.stdout;
  }

  /** Writes the keys, calls `save`, deletes them, and runs the line. */
  async function expectComeback(line: string, save?: () => unknown): Promise<void> {
    const client = await clients.connect();
    for (const { key, value } of PAIRS) await client.put(key, value);
    await save?.();
    await client.delete({ prefix: '#undo/' });
    await client.put('elsewhere', 'later');
    await succeed(`${line} --yes`);
    const { pairs } = await client.range({ prefix: '#undo/' });
    expect(pairs.map(({ key, value }) => ({ key, value }))).toEqual(PAIRS);
  }

  test('undo offers to bring back the keys that a loop has deleted, beside a lock', async () => {
    const client = await clients.connect();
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
    const client = await clients.connect();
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
      expect((await clients.relevo('get when/a --rev 1s')).stderr).toContain(
        'etcd records no times',
      );
      return;
    }
    expect(await succeed(`get when/a --rev ${time}`)).toBe('good\n');
    expect(await succeed(`ls when/ --keys --rev ${time}`)).toBe('when/a\n');
    expect(await succeed(`export when/ --rev ${time}`)).toContain('when/a = good');
    expect(await succeed(`watch when/ --count 1 --from ${time}`)).toContain('bad');
    expect((await clients.relevo(`cas when/a x --rev ${time}`)).exit).toBe(1);
    await succeed(`undo --prefix when/ --since ${time} --yes`);
    expect(await succeed('ls when/ -o raw')).toBe('when/a\ngood\n');
  });

  test('import of an export', () =>
    expectComeback('import text', async () =>
      writeFileSync(pathOf('text'), await succeed('export #undo/')),
    ));

  test('import of a compressed backup', () =>
    expectComeback('import copy.gz --prefix #undo/', async () => {
      await succeed('backup copy');
      writeFileSync(pathOf('copy.gz'), gzipSync(readFileSync(pathOf('copy'))));
    }));

  needsEtcd('with etcdctl', () => {
    test('import of its JSON', () =>
      expectComeback('import json', () => {
        const words = [
          '--endpoints',
          clients.endpoint(),
          'get',
          '--prefix',
          '#undo/',
          '-w',
          'json',
        ];
        writeFileSync(pathOf('json'), execFileSync('etcdctl', words));
      }));

    test('an undo of a compacted revision is refused', async () => {
      const { revision } = await (await clients.connect()).delete({ prefix: '#undo/' });
      execFileSync('etcdctl', ['--endpoints', clients.endpoint(), 'compact', String(revision)]);
      const { exit, stderr } = await clients.relevo(`undo --rev ${revision} --yes`);
      expect(stderr).toContain(`no longer has revision ${revision - 1}`);
      expect(exit).toBe(2);
      expect((await clients.relevo('undo --all --since 2 --deletions')).stderr).toContain(
        'no longer has revision 1',
      );
      expect((await clients.relevo('history #undo/')).stderr).toContain(
        `go back to revision ${revision}`,
      );
    });
  });
}
