import { commands, type StorageHarness } from '#simulator/cluster/index.js';
import { performAll } from '../disk/steps.js';
import { KEYS } from '../paths.js';
import { LOG, written } from '../testing/damaged.js';

const names = (bench: StorageHarness): string[] => bench.disk.files().map(([name]) => name);

function withKeysFile(): StorageHarness {
  const bench = written();
  bench.disk.setFile(KEYS, new Uint8Array(10));
  return bench;
}

test.each([
  ['an entry', '{"index":12'],
  ['a last note', '{"note":'],
])('a failed sync of %s leaves no hole', (_, lineStart) => {
  const bench = written();
  bench.start();
  bench.storage.append(commands(10, 3));
  bench.settle();
  bench.kill();
  const bytes = Buffer.from(bench.file(LOG));
  const size = bytes.lastIndexOf(lineStart);
  const data = bytes.subarray(size, bytes.indexOf('\n', size) + 1);
  bench.disk.setFile(LOG, new Uint8Array(bytes.subarray(0, size)));
  bench.disk.failNext('failed', 'sync');
  const failedWrite = performAll([
    { op: 'append', path: LOG, size, data },
    { op: 'sync', path: LOG },
  ]);
  expect(() => bench.disk.runStart(failedWrite)).toThrow('sync of');

  bench.start();
  bench.storage.append(commands(13, 1));
  bench.settle();
  bench.crash();

  expect(bench.start().entries).toHaveLength(13);
});

test('keys.txt stays while the copy fits', () => {
  const bench = withKeysFile();
  bench.start();
  expect(names(bench)).toContain(KEYS);
});

test.each(['write-file', 'sync'] as const)('keys.txt makes room if the %s finds none', (op) => {
  const bench = withKeysFile();
  bench.disk.failNext('full', op);
  expect(bench.recover()).toHaveProperty('entries.length', 9);
  expect(names(bench)).not.toContain(KEYS);
  bench.crash();
  expect(bench.start().entries).toHaveLength(9);
});

test('on a disk that stays full, the refusal says how much the copy needs', () => {
  const bench = written();
  const before = bench.disk.files();
  bench.disk.fill();
  expect(bench.recover()).toMatchObject({
    code: 'disk-failed',
    message: expect.stringContaining('Make room for 1 MiB') as unknown,
  });
  expect(bench.disk.files()).toEqual(before);
});

test('a copy whose sync fails is removed, and the old file stays', () => {
  const bench = withKeysFile();
  const before = bench.disk.files();
  bench.disk.failNext('failed', 'sync');
  expect(bench.recover()).toMatchObject({ code: 'disk-failed' });
  expect(bench.disk.files()).toEqual(before);
});
