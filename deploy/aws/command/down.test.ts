import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import type { Ec2 } from './ec2.js';
import { FILES } from './plan.js';

const terminal = await import('./terminal.js');
const confirm = jest.fn<typeof terminal.confirm>();
jest.unstable_mockModule('./terminal.js', () => ({ ...terminal, confirm }));
const { Cluster } = await import('./cluster.js');
const { down } = await import('./down.js');

let steps: string[];
let printed: string[];
let folder: string;

beforeEach(() => {
  steps = [];
  printed = [];
  folder = mkdtempSync(join(tmpdir(), 'relevo-down-'));
  writeFileSync(join(folder, FILES.plan), JSON.stringify({ archive: 's3://b/a', hosts: [] }));
  confirm.mockReset();
  jest.spyOn(console, 'log').mockImplementation((line: string) => printed.push(line));
  jest.spyOn(Cluster.prototype, 'refresh').mockResolvedValue([]);
});

afterEach(() => {
  jest.restoreAllMocks();
  rmSync(folder, { recursive: true, force: true });
});

/** Removes a cluster with an archive. If there is a `refusal`, the command `relevo` fails with it. */
function remove(refusal = ''): Promise<void> {
  jest.spyOn(Cluster.prototype, 'run').mockImplementation((_, line) => {
    steps.push(line);
    const err = line.startsWith('relevo') ? refusal : '';
    return Promise.resolve({ status: err === '' ? 0 : 1, out: '', err });
  });
  const ec2 = { folder, hasStack: () => true, list: () => [], remove: () => steps.push('remove') };
  return down(ec2 as unknown as Ec2, {});
}

const CLOSE = expect.stringContaining('read-only on') as string;
const ALL_STEPS = [CLOSE, 'sudo systemctl stop relevo-archive', 'remove'];

test('the writes stop before the archiver does', async () => {
  await remove();
  expect([steps, confirm.mock.calls.length]).toEqual([ALL_STEPS, 1]);
});

test('if the writes go on, the user sees why, and can keep the cluster', async () => {
  confirm.mockResolvedValueOnce().mockRejectedValueOnce(new terminal.Failure('no'));
  await expect(remove('a login is needed')).rejects.toThrow('no');
  expect(steps).toEqual([CLOSE]);
  expect(printed.join('\n')).toMatch(/a login is needed\nWARNING: .*RELEVO_USER/);
});

test('a cluster that cannot be closed can still be removed', async () => {
  await remove('no leader');
  expect(steps).toEqual(ALL_STEPS);
});
