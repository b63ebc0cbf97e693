/** The tests that every target must pass. */
import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { lifeName } from '#services/archiver/layout.js';
import { FileMissing, type Target, type Upload } from '../target.js';

const CHUNK_BYTES = 100_003;

export const sha256Of = (data: Buffer): string => createHash('sha256').update(data).digest('hex');

export function uploadOf(content: string | Buffer): Upload {
  const data = Buffer.from(content);
  return {
    bytes: data.length,
    sha256: sha256Of(data),
    *open() {
      for (let at = 0; at < data.length; at += CHUNK_BYTES)
        yield data.subarray(at, at + CHUNK_BYTES);
    },
  };
}

/** `open` returns an empty target. */
export function testContract(open: () => Target): void {
  test('it lists, reads and removes files, also in a folder', async () => {
    const target = open();
    await target.create('a', uploadOf('1'));
    await target.create('life/b', uploadOf('22'));
    expect(new Set(await target.list())).toEqual(
      new Set([
        { name: 'a', bytes: 1 },
        { name: 'life/b', bytes: 2 },
      ]),
    );
    expect(String(await buffer(target.read('life/b')))).toBe('22');
    await target.remove('life/b');
    await target.remove('life/b');
    expect(await target.list()).toEqual([{ name: 'a', bytes: 1 }]);
    await expect(buffer(target.read('life/b'))).rejects.toThrow(FileMissing);
  });

  test('it lists the second life of a cluster that has kept its id', async () => {
    const name = `${lifeName({ clusterId: '7', origin: null, clockMs: 0 }, 2)}/a`;
    await open().create(name, uploadOf('1'));
    expect(await open().list()).toEqual([{ name, bytes: 1 }]);
  });

  test('a second upload succeeds only with the same content, and overwrites nothing', async () => {
    const target = open();
    expect(await target.create('a', uploadOf('one'))).toBe(true);
    expect(await target.create('a', uploadOf('one'))).toBe(true);
    expect(await target.create('a', uploadOf('two'))).toBe(false);
    expect(String(await buffer(target.read('a')))).toBe('one');
  });
}
