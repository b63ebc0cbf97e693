/** The example for curl in docs/etcd.md. */
import { spawnSync } from 'node:child_process';
import { runPageExample } from '#testing/etcd/clients/page-examples.js';
import { needs } from '#testing/jest/needs.js';
import { emptyCluster } from '../../fixture.js';

needs('curl', spawnSync('curl', ['--version']).status === 0)('with curl', () => {
  test('the put and the get of the page work as printed', async () => {
    const { cluster, connect } = await emptyCluster();
    expect(await runPageExample('curl', cluster)).toContain(`"value":"${btoa('hello')}"`);

    const relevo = await connect();
    expect(await relevo.get('greeting')).toMatchObject({ version: 1 });
  });
});
