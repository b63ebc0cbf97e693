import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { cgroupLimit, warnAboutMemory } from './capacity.js';

test.each([
  ['version 1', '4:memory:/a/b\n0::/\n', 'memory/', 'memory.limit_in_bytes', '9223372036854771712'],
  ['version 2', '0::/a/b\n', '', 'memory.max', 'max'],
])('the limit of a control group above counts, in %s', (_name, groups, folder, file, none) => {
  const root = mkdtempSync(join(tmpdir(), 'relevo-cgroup-'));
  try {
    expect(cgroupLimit(root)).toBe(Infinity);
    const files = {
      'proc/self/cgroup': groups,
      [`sys/fs/cgroup/${folder}a/${file}`]: '4096\n',
      [`sys/fs/cgroup/${folder}a/b/${file}`]: `${none}\n`,
    };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
    }
    expect(cgroupLimit(root)).toBe(4_096);
  } finally {
    rmSync(root, { recursive: true });
  }
});

test('only a MAX_MEMORY above that of the host gets a warning', () => {
  expect([null, 2 ** 20].flatMap(warnAboutMemory)).toEqual([]);
  expect(warnAboutMemory(totalmem() + 1)).toEqual([expect.stringContaining('MAX_MEMORY is more')]);
});
