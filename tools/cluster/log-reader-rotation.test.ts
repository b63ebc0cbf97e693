import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LogReader, rotateIfFull } from './log-reader.js';

test('a full log is rotated, and its writer and its reader continue', () => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'relevo-log-'));
  const file = join(folder, 'ada.log');
  const writer = fs.openSync(file, 'a');
  try {
    fs.truncateSync(file, 20_000_000);
    const reader = new LogReader(file);
    rotateIfFull(file);
    fs.writeSync(writer, '{"time":"2026-03-01T12:00:00Z","event":"role"}\n');
    rotateIfFull(file);

    expect(reader.lines()).toMatchObject([{ event: 'role' }]);
    expect([file, `${file}.1`].map((path) => fs.statSync(path).size)).toEqual([47, 20_000_000]);
  } finally {
    fs.closeSync(writer);
    fs.rmSync(folder, { recursive: true });
  }
});
