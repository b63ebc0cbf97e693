import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { IS_POSIX } from '#testing/jest/needs.js';
import { checkChoices, mergeChoices, readUserFiles } from './choices.js';

const folder = mkdtempSync(join(tmpdir(), 'relevo-choices-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('an option stays until it is given again, or is switched off', () => {
  const earlier = { from: '10.0.0.0/8', archive: 's3://old', appGroup: 'sg-1' };
  expect(mergeChoices(earlier, { archive: 's3://new', appGroup: 'off' })).toEqual({
    from: '10.0.0.0/8',
    archive: 's3://new',
  });
});

test("the user's file is read again, and its copy counts after it was deleted", () => {
  const settings = join(folder, 'cluster.env');
  writeFileSync(join(folder, '.env'), 'copy');
  writeFileSync(settings, 'edited');
  expect(readUserFiles({ settings }, folder)).toEqual({ settings: 'edited', archiveEnv: '' });
  rmSync(settings);
  expect(readUserFiles({ settings }, folder).settings).toBe('copy');
});

test('accepts the settings of nodes and proxies in one file', async () => {
  const settings = 'ELECTION_TIMEOUT=2s\nDASHBOARD_TOKEN=0123456789abcdef0123456789abcdef\n';
  await expect(checkChoices({}, { settings, archiveEnv: '' })).resolves.toBeUndefined();
});

test('accepts a setting that needs the token of the host', async () => {
  await expect(
    checkChoices({}, { settings: 'CONTROL=true', archiveEnv: '' }),
  ).resolves.toBeUndefined();
});

test.each([
  ['LOG_LEVEL=loud', 'LOG_LEVEL is "loud"'],
  ['LOG_LEVL=info', 'LOG_LEVL'],
  ['RELEVO_PLAINTEXT=all', 'This command chooses RELEVO_PLAINTEXT'],
  ['PROXY_PORT=1234', 'This command chooses PROXY_PORT'],
])('refuses the setting %s', async (settings, message) => {
  await expect(checkChoices({}, { settings, archiveEnv: '' })).rejects.toThrow(message);
});

test('refuses an archive without keys', async () => {
  const files = { settings: '', archiveEnv: 'AWS_REGION=eu-west-1' };
  await expect(checkChoices({ archive: 's3://bucket' }, files)).rejects.toThrow('--archive-env');
});

test('refuses an archive without a login, if the user has one', async () => {
  const files = { settings: '', archiveEnv: 'AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b' };
  process.env['RELEVO_USER'] = 'root:secret';
  const check = checkChoices({ archive: 's3://bucket' }, files).finally(
    () => delete process.env['RELEVO_USER'],
  );
  await expect(check).rejects.toThrow('the archiver needs one too');
});

test('checks a backup in S3 through the HTTP proxy of this machine, not that of the hosts', async () => {
  const archiveEnv = 'AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\nhttps_proxy=socks5://hosts';
  const { env } = process;
  process.env = { PATH: env['PATH'], HTTPS_PROXY: 'socks5://laptop' };
  const restore = { source: 's3://bucket', options: [] };
  const check = checkChoices({ restore }, { settings: '', archiveEnv }).finally(
    () => (process.env = env),
  );
  // Windows ignores the case of a variable, and the lower case is read first.
  const name = IS_POSIX ? 'HTTPS_PROXY' : 'https_proxy';
  await expect(check).rejects.toThrow(`${name} must be a URL`);
});
