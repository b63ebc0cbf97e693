import fc from 'fast-check';
import { backupReader, backupWriter, type BackupHeader } from './backup.js';
import { encodeSnapshotHeader } from './snapshot-file.js';
import { crc32 } from '../crc32.js';
import { encodeFooter } from './line-file.js';

const LINES = [
  '{"state":{"revision":6}}',
  '{"key":"a","value":"due più"}',
  '{"key":"b","value":"2"}',
];
const HEADER = { clusterId: 'c0ffee', takenAt: '2026-11-26T19:19:48.265Z' };

function file(lines = LINES): Buffer {
  const writer = backupWriter(HEADER);
  const parts = lines.map((line) => writer.add(line) ?? Buffer.alloc(0));
  return Buffer.concat([...parts, writer.end()]);
}

type Backup = BackupHeader & { readonly stateLines: readonly string[] };

/** In parts of so many bytes. */
function readBackup(bytes: Uint8Array, partBytes = Infinity): Backup | string {
  const stateLines: string[] = [];
  const reader = backupReader({
    begin: () => undefined,
    add: (line) => void stateLines.push(line),
  });
  for (let at = 0; at < bytes.length; at += partBytes) {
    reader.feed(bytes.subarray(at, at + partBytes));
  }
  const whole = reader.end();
  return typeof whole === 'string' ? whole : { ...whole.header, stateLines };
}

test('parts of any size make the same backup, wherever they cut lines and characters', () => {
  const line = fc.string({ unit: 'grapheme', maxLength: 12 }).map((text) => JSON.stringify(text));
  fc.assert(
    fc.property(
      fc.array(line, { minLength: 1 }),
      fc.integer({ min: 1, max: 40 }),
      (lines, size) => {
        expect(readBackup(file(lines), size)).toEqual({ ...HEADER, stateLines: lines });
      },
    ),
  );
});

test('what is wrong is said with its line', () => {
  const whole = file();
  const at = whole.indexOf('due');
  whole[at] = 0xff;
  for (const size of [1, 7, Infinity]) expect(readBackup(whole, size)).toBe('line 3 is not UTF-8');
});

test('what goes in comes out, and every line of it is text', () => {
  expect(readBackup(file())).toEqual({ ...HEADER, stateLines: LINES });
  const lines = file().toString().trimEnd().split('\n');
  for (const line of lines) expect(() => JSON.parse(line) as unknown).not.toThrow();
  expect(lines).toHaveLength(LINES.length + 2);
});

test("a node's own snapshot is a backup too", () => {
  const at = { index: 9, term: 2, chain: 77 };
  const header = encodeSnapshotHeader({
    clusterId: 'c0ffee',
    at,
    membership: { voters: [], learners: [] },
  });
  const body = Buffer.concat([header, ...LINES.map((line) => Buffer.from(`${line}\n`))]);
  const footer = encodeFooter(LINES.length, crc32(body, 0, body.length, 0));
  const expected: Backup = { clusterId: 'c0ffee', takenAt: null, stateLines: LINES };
  expect(readBackup(Buffer.concat([body, footer]))).toEqual(expected);
});

test('any byte that is changed is noticed', () => {
  const whole = file();
  for (let at = 0; at < whole.length; at++) {
    const changed = Buffer.from(whole);
    changed[at] = (changed[at] ?? 0) ^ 0x20;
    expect([at, typeof readBackup(changed)]).toEqual([at, 'string']);
  }
});

test('a file that ends too soon, or goes on, is noticed', () => {
  const whole = file();
  for (let length = 0; length < whole.length; length++) {
    expect([length, typeof readBackup(whole.subarray(0, length))]).toEqual([length, 'string']);
  }
  expect(readBackup(Buffer.concat([whole, Buffer.from('x\n')]))).toMatch(/is not a footer/);
});

test('a line that is lost, doubled or moved is noticed', () => {
  const lines = file().toString().split('\n');
  const without = lines.filter((_, at) => at !== 2).join('\n');
  const twice = lines.flatMap((line, at) => (at === 2 ? [line, line] : [line])).join('\n');
  const [header = '', state = '', a = '', b = '', ...rest] = lines;
  const moved = [header, state, b, a, ...rest].join('\n');
  expect(readBackup(Buffer.from(without))).toBe('its footer counts 3 lines, and it has 2');
  expect(readBackup(Buffer.from(twice))).toBe('its footer counts 3 lines, and it has 4');
  expect(readBackup(Buffer.from(moved))).toMatch(/its checksum is .*footer \(line 5\) says/);
});

test('the reader keeps only the last line, so a file may be larger than any string', () => {
  let passed = 0;
  const reader = backupReader({ begin: () => undefined, add: () => void (passed += 1) });
  const text = file().toString();
  const passedAfterEach = text.split(/(?<=\n)/).map((line) => {
    reader.feed(Buffer.from(line));
    return passed;
  });
  // The header, three lines and the footer. The last line must wait, because it may be the footer.
  expect(passedAfterEach).toEqual([0, 0, 1, 2, 3]);
});
