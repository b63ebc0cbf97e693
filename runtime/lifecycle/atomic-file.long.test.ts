import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasProgram, needs } from '#testing/jest/needs.js';
import { AtomicFile } from './atomic-file.js';

needs('setfacl', hasProgram('setfacl'))('a file with an ACL', () => {
  test.each([0o600, 0o400])('keeps it, so that its group gains no right (mode %d)', (mode) => {
    const folder = mkdtempSync(join(tmpdir(), 'relevo-acl-'));
    const path = join(folder, 'secrets.env');
    const readAcl = () => execFileSync('getfacl', ['-cnp', path], { encoding: 'utf8' });
    try {
      writeFileSync(path, 'the old secret', { mode });
      execFileSync('setfacl', ['-m', 'user:1234:r', path]);
      const before = readAcl();
      expect(before).toContain('user:1234:r--\ngroup::---');

      const file = new AtomicFile(path, { like: statSync(path) });
      file.write(Buffer.from('new'));
      file.commit();
      expect([readAcl(), readFileSync(path, 'utf8')]).toEqual([before, 'new']);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
