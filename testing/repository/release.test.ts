/** The programs report the version of package.json. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROGRAM } from '../../core/session/versions.js';
import { ROOT } from './tree.js';

test('the release in greetings is that of package.json', () => {
  const text = readFileSync(join(ROOT, 'package.json'), 'utf8');
  expect(PROGRAM.release).toBe((JSON.parse(text) as { version: string }).version);
});
