import zlib from 'node:zlib';
import { useNativeCrc32 } from '../crc32.js';
import { backupReader, backupWriter } from './backup.js';
import { LINE_BYTES_MAX } from './line-file.js';

function file(lines: readonly string[]): Buffer {
  const writer = backupWriter({ clusterId: 'c0ffee', takenAt: '2026-11-26T19:19:48.265Z' });
  const parts = lines.map((line) => writer.add(line) ?? Buffer.alloc(0));
  return Buffer.concat([...parts, writer.end()]);
}

test('the longest lines that the writer takes can be read, and a longer one is refused', () => {
  useNativeCrc32(zlib.crc32);
  const longest = 'x'.repeat(LINE_BYTES_MAX - 1);
  const bytes = file([longest, longest]);
  const reader = backupReader({ add: () => undefined });
  for (let at = 0; at < bytes.length; at += 1 << 20)
    reader.feed(bytes.subarray(at, at + (1 << 20)));
  expect(reader.end()).toMatchObject({ size: bytes.length });
  expect(() => file([`${longest.slice(1)}é`])).toThrow(`line 2 has ${LINE_BYTES_MAX} bytes`);
});
