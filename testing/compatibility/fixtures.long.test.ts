/** A real node reads the files of every release. fixtures.test.ts has the tests that need no process. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { outputOf, relevo } from '../end-to-end/command.js';
import { createCluster, FIXTURES, PASSWORD, withoutComments } from './fixtures.js';

test.each(readdirSync(FIXTURES).filter((name) => !name.startsWith('.')))(
  'a node starts with the directory of release %s, accepts the password, and has the keys',
  async (release) => {
    const scratch = mkdtempSync(join(tmpdir(), 'relevo-fixtures-'));
    const cluster = await createCluster(scratch);
    cpSync(join(FIXTURES, release, 'node'), cluster.node('1').dataDirectory, { recursive: true });
    try {
      await cluster.startAll();
      await cluster.waitUntilReady();
      const words = [
        'export',
        '--endpoints',
        cluster.endpoints.join(),
        '--user',
        `root:${PASSWORD}`,
      ];
      const exported = readFileSync(join(FIXTURES, release, 'export.txt'), 'utf8');
      expect(withoutComments(await outputOf(relevo(words)))).toBe(withoutComments(exported));
    } finally {
      await cluster.stopAll();
      rmSync(scratch, { recursive: true });
    }
  },
);
