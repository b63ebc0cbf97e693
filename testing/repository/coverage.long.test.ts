/** A report of the compiled code's lines would look just as plausible as one of the source. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT, runNode, textOf } from './tree.js';

const SOURCE = 'core/collections/heap.ts';

test('`npm test -- --coverage` reports the lines of the source', () => {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-coverage-'));
  const { status, output } = runNode(
    ROOT,
    '--experimental-vm-modules',
    'node_modules/jest/bin/jest.js',
    SOURCE.replace('.ts', '.test.ts'),
    '--coverage',
    `--collectCoverageFrom=${SOURCE}`,
    `--coverageDirectory=${folder}`,
  );
  expect({ status, output }).toMatchObject({ status: 0 });
  const report = readFileSync(join(folder, 'lcov.info'), 'utf8');
  rmSync(folder, { recursive: true });

  // `DA:7,2` says that line 7 has a statement, which ran twice.
  const reported = [...report.matchAll(/^DA:(\d+),/gm)].map(([, line]) => Number(line));
  const returns = textOf(SOURCE)
    .split('\n')
    .flatMap((line, index) => (/^ +return /.test(line) ? [index + 1] : []));
  expect(returns.length).toBeGreaterThan(0);
  expect(reported).toEqual(expect.arrayContaining(returns));
});
