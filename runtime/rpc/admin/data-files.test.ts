import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readDataFile } from './data-files.js';

test('no piece of a file shows a part of the hash of a password, wherever it begins and ends', async () => {
  const hash = `$2b$10$${'Q'.repeat(53)}`;
  const value = JSON.stringify({ key: 'ü', value: '{"verifier":"mine"}' });
  // The last line is being written.
  const text = `{"user":"ada","verifier":"${hash}"}\n${value}\n{"verifier":"${hash.slice(0, 30)}`;
  const expected = text.replace(hash, '*'.repeat(60)).replace(hash.slice(0, 30), '*'.repeat(30));
  const directory = await mkdtemp(join(tmpdir(), 'relevo-test-'));
  try {
    await writeFile(join(directory, 'a.jsonl'), text);
    for (const length of [1, 7, 1_000]) {
      const pieces: Uint8Array[] = [];
      for (let offset = 0; offset < text.length + 200; offset += length) {
        pieces.push(
          (await readDataFile(directory, 'a.jsonl', offset, length))?.data ?? Buffer.of(),
        );
      }
      expect(Buffer.concat(pieces).toString()).toBe(expected);
    }
  } finally {
    await rm(directory, { recursive: true });
  }
});
