import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeExpiry } from './backup.js';

const folder = mkdtempSync(join(tmpdir(), 'relevo-archive-env-'));
const file = join(folder, 'archive.env');
const KEYS = 'AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\n';
afterAll(() => rmSync(folder, { recursive: true }));

test('the keys of a session get a warning, which does not show them', () => {
  writeFileSync(file, `${KEYS}AWS_SESSION_TOKEN=hidden\n`);
  expect(describeExpiry(file)).toMatch(/archive\.env are temporary.* run: npm run aws -- up$/);
  expect(describeExpiry(file)).not.toContain('hidden');
});

test.each(['', 'AWS_SESSION_TOKEN=', '# AWS_SESSION_TOKEN=old'])(
  'lasting keys with the line "%s" get none',
  (line) => {
    writeFileSync(file, KEYS + line);
    expect(describeExpiry(file)).toBe('');
  },
);
