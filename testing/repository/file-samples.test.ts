/** The samples in docs/files.md have the checksums and sizes that a node would give them. */
import { createHash } from 'node:crypto';
import { crc32, hex } from '#core/storage/crc32.js';
import { textOf } from './tree.js';

const page = textOf('docs/files.md');
const find = (pattern: RegExp): string[] => page.match(pattern) ?? [''];
const crcOf = (text: string): string => hex(crc32(Buffer.from(text)));

test('keys.txt', () => {
  const [keys = ''] = find(/^# revision .*\n(?:.+\n)+/m);
  const sha256 = createHash('sha256').update(keys).digest('hex');
  expect(new Set(find(/\b[\da-f]{64}\b/g))).toEqual(new Set([sha256]));
  expect(new Set(find(/\b[\da-f]{16}$/gm))).toEqual(new Set([sha256.slice(0, 16)]));
});

test('single lines', () => {
  let chain = '';
  for (const line of find(/^\{.*,"crc":"\w+"\}$/gm)) {
    const [body = '', crc = ''] = line.slice(0, -2).split(',"crc":"');
    const isEntry = line.startsWith('{"index":');
    // The first entry continues one that the page does not show.
    if (!isEntry || chain !== '') expect(crc).toBe(crcOf(isEntry ? chain + body : body));
    if (isEntry) chain = crc;
  }
  expect(find(/(?<="chain":")\w+/g)).toEqual([chain]);
});

test('the snapshot, and what inspect says about it', () => {
  const [file = '', body = '', footer] = find(/^(\{"snapshot":[^`]*)(\{"end":.*)\n/m);
  const end = { lines: body.split('\n').length - 2, crc: crcOf(body) };
  expect(footer).toBe(JSON.stringify({ end }));
  expect(find(/\d+ bytes, crc \w+(?=, state)/g)).toEqual([
    `${Buffer.byteLength(file)} bytes, crc ${crcOf(file)}`,
  ]);
});
