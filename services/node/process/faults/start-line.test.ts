import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { waitAtStartLine } from './start-line.js';

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-start-line-'));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

test('one waits until as many have come as were named; whoever comes later does not', async () => {
  let gone = 0;
  const come = (): Promise<unknown> => waitAtStartLine(`3:${folder}`).then(() => (gone += 1));
  const first = [come(), come()];
  while (readdirSync(folder).length < 2) await pause(5);
  // Both have arrived. They must stay for several polls.
  await pause(100);
  expect(gone).toBe(0);
  await Promise.all([...first, come()]);
  expect(gone).toBe(3);
  await come();
});

test('without a start line nobody waits', async () => {
  await waitAtStartLine(undefined);
  expect(readdirSync(folder)).toEqual([]);
});
