import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { ControlGroup } from './control-group.js';

// A machine has only one version of control groups, so these tests use a folder with the files of each.
let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'relevo-groups-'));
});
afterEach(() => rmSync(root, { recursive: true }));

const NAME = `relevo-${process.pid}-ada`;
const read = (path: string): string => readFileSync(join(root, 'sys/fs/cgroup', path), 'utf8');

function createGroup(own: string, files: Record<string, string>): ControlGroup {
  for (const [name, text] of Object.entries({ ...files, '../../../proc/self/cgroup': own })) {
    const path = join(root, 'sys/fs/cgroup', name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  return new ControlGroup('ada', { memory: 768, cores: 0.4 }, root);
}

test('in version 1, the group is below the own group of each controller', () => {
  const group = createGroup('4:memory:/job\n3:cpuset:/other\n2:cpu,cpuacct:/\n0::/\n', {
    [`memory/job/${NAME}/memory.memsw.limit_in_bytes`]: '',
    [`memory/job/${NAME}/memory.stat`]: 'cache 5\nrss 7\nrss_huge 0\n',
  });
  expect(read(`memory/job/${NAME}/memory.limit_in_bytes`)).toBe('768M');
  expect(read(`memory/job/${NAME}/memory.memsw.limit_in_bytes`)).toBe('768M');
  expect(read(`cpu/${NAME}/cpu.cfs_quota_us`)).toBe('40000');
  expect(group.anonymousBytes).toBe(7);
});

test('in version 2, the group is below the nearest group that passes on both controllers', () => {
  const group = createGroup('0::/users/me/job\n', {
    'users/me/job/cgroup.subtree_control': '\n',
    'users/me/cgroup.subtree_control': 'cpuset memory pids\n',
    'users/cgroup.subtree_control': 'cpuset cpu io memory pids\n',
    [`users/${NAME}/memory.swap.max`]: 'max',
    [`users/${NAME}/memory.events`]: 'oom 3\noom_kill 2\n',
  });
  expect(read(`users/${NAME}/memory.max`)).toBe('768M');
  expect(read(`users/${NAME}/memory.swap.max`)).toBe('0');
  expect(read(`users/${NAME}/cpu.max`)).toBe('40000 100000');
  expect(group.kills).toBe(2);
});
