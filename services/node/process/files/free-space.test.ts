import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unfinishedBytes } from './free-space.js';

let directory = '';

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'relevo-room-'));
});

afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

test('interrupted snapshots count as room, because the next start removes them', async () => {
  expect(await unfinishedBytes(directory)).toBe(0);
  await mkdir(join(directory, 'snapshots'));
  await writeFile(join(directory, 'snapshots', '00000000000000000006.jsonl'), 'complete');
  expect(await unfinishedBytes(directory)).toBe(0);
  await writeFile(join(directory, 'snapshots', '00000000000000000007.jsonl.tmp'), 'written');
  await writeFile(join(directory, 'snapshots', '00000000000000000008.jsonl.part'), 'received');
  expect(await unfinishedBytes(directory)).toBe(15);
});
