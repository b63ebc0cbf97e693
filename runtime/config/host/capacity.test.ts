import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { cgroupLimit, defaultMemory, warnAboutMemory } from './capacity.js';

const MIB = 2 ** 20;

test.each([
  ['a t3.micro, of which Ubuntu leaves 560 MiB', 914, Infinity, 514],
  ['a smaller host', 600, Infinity, 300],
  ['a container, which has no system of its own', 8_192, 768, 768],
  ['a container whose limit is more than its host can give', 914, 768, 514],
])('the default memory fits %s', (_name, hostMib, containerMib, expectedMib) => {
  expect(defaultMemory(hostMib * MIB, containerMib * MIB)).toBe(expectedMib * MIB);
});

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
