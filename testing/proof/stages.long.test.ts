import { execSync } from 'node:child_process';
import { relative } from 'node:path';
import { repositoryFiles, ROOT, textOf } from '../repository/tree.js';
import { STAGES } from './stages.js';

const shortFormOf = (stage: string): string =>
  STAGES.find(({ name }) => name === stage)?.short ?? '';

/** Asks Jest which files the stage runs. */
function filesOf(stage: string): string[] {
  const command = shortFormOf(stage).replace(/--outputFile=\S+/, '--listTests');
  const paths = JSON.parse(execSync(command, { cwd: ROOT, encoding: 'utf8' })) as string[];
  return paths.map((path) => relative(ROOT, path));
}

test('CI runs every test file of the repository', () => {
  const all = repositoryFiles().filter((file) => /[._](test|spec)\.\w+$/.test(file));
  expect(shortFormOf('alerts')).toContain('alerts_test.yml');
  expect(shortFormOf('kubernetes-checks')).toContain('tally_test.go');
  expect(textOf('testing/end-to-end/releases/examples.long.test.ts')).toContain(
    'failover.test.mjs',
  );
  const inCi = [
    'examples/failover.test.mjs',
    ...['test', 'long-tests', 'long-node-20', 'computing-tests', 'aws-tests'].flatMap(filesOf),
    'deploy/monitoring/prometheus/alerts_test.yml',
    'testing/etcd/kubernetes/go/client/tally_test.go',
  ];
  expect(inCi.sort()).toEqual(all);
});
