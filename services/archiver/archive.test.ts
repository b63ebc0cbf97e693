import { createHash } from 'node:crypto';
import { Archive } from './archive.js';

test.each([
  [300, 32],
  [5_000_000, 3],
  [20_000_000, 0],
])('with files of %d bytes, %d are read ahead', (bytes, count) => {
  const sizes = new Map(Array.from({ length: 100 }, (_, file) => [file, bytes]));
  const archive = new Archive('archive', () => createHash('sha256'));
  const [call] = archive.read({ folder: '', id: 1, sizes }, 1, () => undefined);
  expect(call?.args[1]).toHaveLength(count);
});
