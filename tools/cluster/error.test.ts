import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import { posixTest } from '#testing/jest/needs.js';
import { explainFileError } from './error.js';

test('a write to a full disk names the data directory', () => {
  const cause = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' });
  const explained = explainFileError(new WriteFailed('cluster.json', cause), tmpdir());
  expect(explained?.message).toContain(`cannot use ${tmpdir()} (ENOSPC): the disk is full`);
});

posixTest('the advice for the file of one node covers all nodes', () => {
  const data = mkdtempSync(join(tmpdir(), 'relevo-error-'));
  const path = join(data, 'ada');
  mkdirSync(path, 0o500);
  // Root may write everywhere, so the program becomes the user nobody.
  const program = `
    import { explainFileError } from '${new URL('../../dist/tools/cluster/error.js', import.meta.url).href}';
    const [data, path] = process.argv.slice(1);
    if (process.getuid() === 0) process.setuid(65534);
    console.log(explainFileError(Object.assign(new Error(), { code: 'EACCES', path }), data).message);`;
  const words = ['--input-type=module', '--eval', program, data, path];
  const message = execFileSync(process.execPath, words, { encoding: 'utf8' });
  rmSync(data, { recursive: true });
  expect(message.trim().split(' ').at(-1)).toBe(data);
});
