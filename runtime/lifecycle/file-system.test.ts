import { needs } from '#testing/jest/needs.js';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { syncDirectory } from './atomic-file.js';
import { directorySyncProblem, diskSpace } from './file-system.js';

test('free space is counted in fragments, where Node reports their size', () => {
  const blocks = { bavail: 10, blocks: 100 };
  const expected = { freeBytes: 40_960, totalBytes: 409_600 };
  expect(diskSpace({ ...blocks, bsize: 1 << 20, frsize: 4_096 })).toEqual(expected);
  expect(diskSpace({ ...blocks, bsize: 4_096 })).toEqual(expected);
});

test('a local disk can keep data, also in a directory that does not exist yet', () => {
  expect(directorySyncProblem(join(tmpdir(), 'relevo-absent', 'ada'))).toBeNull();
});

// /proc answers the sync of a directory with EINVAL, as a shared folder of VirtualBox does.
needs('Linux', process.platform === 'linux')('without the sync of directories', () => {
  test('a command goes on', () => {
    expect(syncDirectory('/proc')).toBe(false);
  });

  test('a data directory has a problem', () => {
    expect(directorySyncProblem('/proc/data/ada')).toMatch(
      /^.proc.data.ada .* cannot sync a directory/,
    );
  });
});
