import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeOldCode } from './old-code.js';

const root = mkdtempSync(join(tmpdir(), 'relevo-old-code-'));
afterAll(() => rmSync(root, { recursive: true }));

test('it names a source that was changed or deleted after the build', () => {
  const [built, source] = [join(root, 'dist'), join(root, 'voter.ts')];
  const hash = createHash('sha256').update('old').digest('hex');
  mkdirSync(built);
  writeFileSync(join(built, '.stamp'), JSON.stringify({ 'voter.ts': hash }));
  writeFileSync(source, 'old');
  expect(describeOldCode(built)).toBeNull();
  writeFileSync(source, 'new');
  expect(describeOldCode(built)).toMatch(/voter\.ts has changed.*npm run build/);
  rmSync(source);
  expect(describeOldCode(built)).toContain('voter.ts has changed');
});

test('the installed package has no stamp, and gets no warning', () => {
  expect(describeOldCode(root)).toBeNull();
});
