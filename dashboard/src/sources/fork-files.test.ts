import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import { readNodesForFork } from './fork-files.js';
import type { Place } from './source.js';

const STATUS = { members: [{ node: 1, name: 'ada', state: 'down' }] } as unknown as ClusterStatus;
const TEXT = 'a\nb\nc\n';

/** A node with `count` logs, whose parts have one line each. */
const nodeWith = (count: number, bytes: number) => ({
  files: () =>
    Promise.resolve(Array.from({ length: count }, (_, at) => ({ path: `log/${at}.jsonl`, bytes }))),
  readFile(_node: number, _path: string, place: Place) {
    const start = 'from' in place ? place.from : 0;
    return Promise.resolve({
      text: TEXT.slice(start, start + 2),
      start,
      end: start + 2,
      bytes: TEXT.length,
    });
  },
});

test('the copy has each part of each file', async () => {
  const [ada] = await readNodesForFork(nodeWith(50, TEXT.length), STATUS);
  expect(ada?.files.map(({ text }) => text)).toEqual(Array.from({ length: 50 }, () => TEXT));
});

test('the copy is refused if the files are too large, or cannot be read', async () => {
  await expect(readNodesForFork(nodeWith(2, 5 * 2 ** 20), STATUS)).rejects.toThrow(
    '10 MiB of files together, and the playground takes 8 MiB',
  );
  const broken = { ...nodeWith(1, 6), readFile: () => Promise.reject(new Error('no answer')) };
  await expect(readNodesForFork(broken, STATUS)).rejects.toThrow('no answer');
});
