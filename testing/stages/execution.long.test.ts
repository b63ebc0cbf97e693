import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '../end-to-end/temporary.js';
import { execute, type Conditions, type Result } from './execution.js';
import { summaryOf } from './summary.js';

const folder = mkdtempSync(join(tmpdir(), 'relevo-stages-'));
afterAll(() => rmSync(folder, { recursive: true }));

function run(name: string, command: string, own: Partial<Conditions> = {}): Promise<Result> {
  const { signal } = new AbortController();
  const conditions = { folder, seed: 7, signal, mustRun: false, isBackground: false, ...own };
  return execute({ name, command }, conditions);
}

function writesReport(passed: number, failed: number, unloaded: number, more = {}): string {
  const report = {
    numPassedTests: passed,
    numFailedTests: failed,
    numTotalTests: passed + failed,
    snapshot: { unchecked: 0, filesRemoved: 0 },
    numRuntimeErrorTestSuites: unloaded,
    testResults: [{ name: 'slow.test.ts', startTime: 1_000, endTime: 13_000 }],
    ...more,
  };
  return `echo '${JSON.stringify(report)}' >"$REPORT"`;
}

const lastLineOf = (results: readonly Result[]): string | undefined =>
  summaryOf(results, 'again').split('\n').at(-1);

test('a stage gets the seed, and its output is kept', async () => {
  expect(await run('seed', 'echo "seed $SEED"; echo remark >&2')).toMatchObject({
    verdict: 'ok',
    output: 'seed 7\nremark\n',
  });
});

test('the processor time includes that of child processes', async () => {
  const spin = `node -e 'while (process.cpuUsage().user < 200_000);'`;
  expect((await run('spin', spin)).processorSeconds).toBeGreaterThan(0.15);
});

test('a stage without its tools says that it did not run, and counts as neither passed nor failed', async () => {
  const result = await run('says', 'echo "NOT RUN: no browser"; exit 77');
  const summary = summaryOf([result], 'again');
  expect(summary).toMatch(/says +NOT RUN: no browser\n/);
  expect(summary).toMatch(/NOT RUN on this machine: says\n0 passed, 0 failed$/);
});

test.each([
  'exit 77',
  'echo "NOT RUN: no browser"; exit 77',
  'echo "java: NOT RUN: no mvn"',
  writesReport(0, 0, 0, { numTotalTests: 1 }),
  writesReport(0, 0, 0, { snapshot: { unchecked: 1, filesRemoved: 0 } }),
])('in CI, a stage that did not run completely has failed: %s', async (command) => {
  expect(lastLineOf([await run('required', command, { mustRun: true })])).toBe(
    '0 passed, 1 failed',
  );
});

test('the summary counts tests and other stages, and repeats the end of what failed', async () => {
  const results = [
    await run('tests', `${writesReport(10, 2, 1)}; exit 1`),
    await run('good', 'true'),
    await run('bad', 'echo "a write is lost"; exit 3'),
  ];
  const summary = summaryOf(results, 'npm run test:long -- --ci');
  expect(summary).toContain('=== bad failed; its last lines:\na write is lost\n');
  expect(summary).toMatch(/ 12 {2}slow\.test\.ts\n/);
  expect(summary).toMatch(
    /again: npm run test:long -- --ci --only tests bad\n11 passed, 4 failed$/,
  );
});

test('the last 22 lines have the end of each failed stage', async () => {
  const results = [
    await run('first', 'seq 100; echo "a write is lost"; exit 1'),
    await run('second', 'seq 100; echo "a read is stale"; exit 1'),
  ];
  expect(summaryOf(results, 'again').split('\n').slice(-22)).toEqual(
    expect.arrayContaining([
      '=== first failed; its last lines:',
      'a write is lost',
      'a read is stale',
    ]),
  );
});

test('a stage that fails counts as a failure, even if all of its tests passed', async () => {
  const result = await run('crash', `${writesReport(10, 0, 0)}; exit 1`);
  expect(lastLineOf([result])).toBe('10 passed, 1 failed');
});

test('an interruption ends the processes of a stage, which can clean up first', async () => {
  const interruption = new AbortController();
  const cleans = `node -e 'process.on("SIGTERM", () => { console.log("cleaned"); process.exit(0); }); console.log("ready"); setInterval(() => {}, 1e6)'`;
  const result = run('interrupted', cleans, { signal: interruption.signal });
  const log = join(folder, 'interrupted.log');
  await until('it is ready', () => existsSync(log) && readFileSync(log, 'utf8') !== '');
  interruption.abort('too late');
  expect(await result).toMatchObject({
    verdict: 'FAILED',
    reason: 'too late',
    output: 'ready\ncleaned\n',
  });
});
