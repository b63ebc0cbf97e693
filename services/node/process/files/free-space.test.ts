import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { missingBytesOn } from './free-space.js';

let directory = '';

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'relevo-room-'));
});

afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

const KIB = 1024;

/** In KiB, on a full disk whose reserve is 100 KiB. */
async function missingAfter(name: string, kibibytes: number): Promise<number> {
  await mkdir(dirname(join(directory, name)), { recursive: true });
  await writeFile(join(directory, name), Buffer.alloc(kibibytes * KIB));
  return (await missingBytesOn({ freeBytes: 0, totalBytes: 2_000 * KIB }, directory)) / KIB;
}

test('interrupted snapshots count as room, because the next start removes them', async () => {
  expect(await missingAfter('snapshots/00000000000000000006.jsonl', 50)).toBe(100);
  expect(await missingAfter('snapshots/00000000000000000007.jsonl.tmp', 30)).toBe(70);
  expect(await missingAfter('snapshots/00000000000000000008.jsonl.part', 80)).toBe(0);
});

test('the copy of the last log file needs room, which keys.txt and an older copy give up', async () => {
  expect(await missingAfter('log/00000000000000000009.jsonl', 300)).toBe(364);
  expect(await missingAfter('log/00000000000000000001.jsonl', 900)).toBe(364);
  expect(await missingAfter('log/00000000000000000009.jsonl.tmp', 10)).toBe(354);
  expect(await missingAfter('keys.txt', 200)).toBe(154);
  expect(await missingAfter('keys.txt', 900)).toBe(90);
});
