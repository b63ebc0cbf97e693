import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { loadCommands } from '../commands/index.js';
import { TestWorld } from '../testing/test-world.js';
import { posixTest } from '#testing/jest/needs.js';

const NOBODY = 65_534;

posixTest.each([['inspect'], ['inspect', '--follow'], ['files'], ['recover']])(
  '%s asks for sudo if the directory, or one above it, is closed to this user',
  async (...words) => {
    const folder = mkdtempSync(join(tmpdir(), 'relevo-closed-'));
    mkdirSync(join(folder, 'data'));
    chmodSync(folder, 0);
    // The other user may not be able to read the command's code.
    await loadCommands(words[0]);
    // No mode stops root.
    const isRoot = process.geteuid?.() === 0;
    if (isRoot) process.seteuid?.(NOBODY);
    try {
      for (const directory of [folder, join(folder, 'data')]) {
        const { exit, err } = await new TestWorld().run(...words, directory);
        expect(err).toMatch(/belongs to another user.*with sudo\n$/);
        expect(exit).toBe(2);
      }
    } finally {
      if (isRoot) process.seteuid?.(0);
      chmodSync(folder, 0o700);
      rmSync(folder, { recursive: true });
    }
  },
);
