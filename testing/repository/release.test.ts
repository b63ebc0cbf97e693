/** The programs report the version of package.json. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROGRAM } from '../../core/session/versions.js';
import { repositoryFiles, ROOT, textOf } from './tree.js';

test('the release in greetings is that of package.json', () => {
  const text = readFileSync(join(ROOT, 'package.json'), 'utf8');
  expect(PROGRAM.release).toBe((JSON.parse(text) as { version: string }).version);
});

test('the pages name the package of this release, and the changelog has its section', () => {
  const pages = repositoryFiles().filter((file) => file.endsWith('.md'));
  const named = pages.flatMap((page) => textOf(page).match(/relevo-\d[\w.-]*?\.tgz/g) ?? []);
  expect([...new Set(named)]).toEqual([`relevo-${PROGRAM.release}.tgz`]);
  expect(textOf('CHANGELOG.md')).toContain(`\n## ${PROGRAM.release}`);
});
