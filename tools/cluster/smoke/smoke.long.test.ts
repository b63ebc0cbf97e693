/** The smoke test must be able to fail. `npm start -- --smoke` shows that it passes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { snapshotPath } from '#core/storage/paths.js';
import { ownCluster } from '#testing/end-to-end/fixture.js';
import { checkFailover } from './smoke.js';

test('it reports lost writes, and a snapshot that differs', async () => {
  const { cluster, connect } = await ownCluster({ environment: { QUIET_SNAPSHOT: '2s' } });
  const client = await connect();
  const lines: string[] = [];
  let deletion: Promise<unknown> | undefined;
  const reasons = await checkFailover(cluster, (line) => {
    lines.push(line);
    if (line.includes('SIGKILL')) deletion = client.delete({ prefix: 'smoke/' });
    if (line === 'waiting for equal snapshots')
      writeFileSync(join(cluster.node('bob').dataDirectory, snapshotPath(999_999)), 'other');
  });
  await deletion;

  expect(lines).toContainEqual(expect.stringContaining('LOST'));
  expect(reasons).toEqual([
    expect.stringContaining('the probe has the exit code 1'),
    expect.stringMatching(/the snapshots are not equal: .*bob \S+999999/),
  ]);
}, 240_000);
