import { mkdtemp, readdir, readFile, rename, rm, stat, truncate } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AuditLog } from './audit-log.js';
import { IS_POSIX } from '#testing/jest/needs.js';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'relevo-audit-'));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const RECORD = {
  act: 'delete',
  subject: '"a"',
  user: 'ada',
  address: '10.0.0.7',
  refusal: undefined,
};

test('writes a JSON object for each record, also after the file was moved away', async () => {
  const path = join(directory, 'audit.jsonl');
  const log = await AuditLog.open(path, 'bob', () => undefined);
  log.add(RECORD);
  log.add({ ...RECORD, user: undefined, refusal: 'not-authenticated' });
  await log.close();
  const lines = (await readFile(path, 'utf8'))
    .trimEnd()
    .split('\n')
    .map((each) => JSON.parse(each) as unknown);
  const common = { node: 'bob', from: '10.0.0.7', act: 'delete', subject: '"a"' };
  expect(lines).toEqual([
    { time: expect.any(String) as string, user: 'ada', ...common, outcome: 'done' },
    {
      time: expect.any(String) as string,
      ...common,
      outcome: 'refused',
      code: 'not-authenticated',
    },
  ]);
  expect((await stat(path)).mode & 0o777).toBe(IS_POSIX ? 0o600 : 0o666);
  await rename(path, `${path}.1`);
  log.add(RECORD);
  await log.close();
  expect((await readFile(path, 'utf8')).split('\n')).toHaveLength(2);
});

test('a file that cannot be written is an error at the start, and later a line in the log', async () => {
  const missing = join(directory, 'missing', 'audit.jsonl');
  await expect(AuditLog.open(missing, 'bob', () => undefined)).rejects.toThrow(
    /AUDIT_LOG .*ENOENT/,
  );
  const said: string[] = [];
  const log = await AuditLog.open(join(directory, 'audit.jsonl'), 'bob', (_level, event) => {
    said.push(event);
  });
  await rm(directory, { recursive: true });
  log.add(RECORD);
  await log.close();
  expect(said).toEqual(['audit-log-not-written', 'audit-lines-lost']);
});

test.each([undefined, 'permission-denied'])(
  'a flood of long lines with the refusal %s does not hide a deletion',
  async (refusal) => {
    const path = join(directory, 'audit.jsonl');
    const log = await AuditLog.open(path, 'bob', () => undefined);
    const subject = 'x'.repeat(1024 * 1024);
    for (let each = 0; each < 40; each++) log.add({ ...RECORD, subject, refusal });
    log.add(RECORD);
    await log.close();
    const last = (await readFile(path, 'utf8')).trimEnd().split('\n').at(-1) ?? '';
    expect(last.slice(0, 200)).toContain('"subject":"\\"a\\"","outcome":"done"');
  },
);

test('a long subject is cut, and the line says so', async () => {
  const path = join(directory, 'audit.jsonl');
  const log = await AuditLog.open(path, 'bob', () => undefined);
  log.add({ ...RECORD, subject: 'x'.repeat(1_000_000) });
  await log.close();
  const line = JSON.parse(await readFile(path, 'utf8')) as { subject: string; cut: boolean };
  expect([line.subject.length, line.cut]).toEqual([32_768, true]);
});

test('a flood loses only refusals, and their number is reported', async () => {
  const path = join(directory, 'audit.jsonl');
  const reports: unknown[] = [];
  const log = await AuditLog.open(path, 'bob', (_level, _event, fields) => reports.push(fields));
  for (let count = 0; count < 5_000; count++)
    for (const refusal of [undefined, 'permission-denied']) log.add({ ...RECORD, refusal });
  await log.close();
  const text = await readFile(path, 'utf8');
  const countOf = (outcome: string): number => text.split(`"${outcome}"`).length - 1;
  expect(countOf('done')).toBe(5_000);
  expect(reports).toMatchObject([{ lost: 5_000 - countOf('refused'), why: 'too many refusals' }]);
});

test('a full file is rotated, four old ones stay, and the removal of a fifth is reported', async () => {
  const path = join(directory, 'audit.jsonl');
  const removals: unknown[] = [];
  const log = await AuditLog.open(path, 'bob', (_level, _event, { removedOldest }) =>
    removals.push(removedOldest),
  );
  for (let number = 0; number < 6; number++) {
    log.add({ ...RECORD, subject: `key ${number}` });
    await log.close();
    await truncate(path, 16 * 1024 * 1024);
  }
  const numbers = [];
  for (const name of (await readdir(directory)).sort())
    numbers.push(/key (\d)/.exec(await readFile(join(directory, name), 'latin1'))?.[1]);
  expect(numbers.join()).toBe('5,4,3,2,1');
  expect(removals).toEqual([false, false, false, false, true]);
});
