/** A write is acknowledged only after it is committed. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { segmentPath } from '#core/storage/paths.js';
import { posixTest } from '../../jest/needs.js';
import { followersOf, leaderOf, sharedCluster, until } from '../fixture.js';
import { SLOW_ELECTIONS } from './clusters.js';

describe('a put', () => {
  posixTest('R27 is answered after its entry is committed and applied, never before', async () => {
    const { cluster, connect, prefix: key } = await sharedCluster(SLOW_ELECTIONS);
    const leader = await leaderOf(cluster);
    const followers = await followersOf(cluster);
    const client = await connect(leader);
    await client.put('before', '1');
    for (const name of followers) cluster.pause(name);

    let answered = false;
    const put = client.put(key, '1').then((written) => {
      answered = true;
      return written;
    });

    const log = join(cluster.node(leader).dataDirectory, segmentPath(1));
    await until("it is in the leader's log", () => readFileSync(log, 'utf8').includes(key));
    // The leader steps down because it gets no answers. Until then it could have acknowledged the write, and did not.
    await until('the leader has stepped down', async () => (await cluster.leader()) === null);
    const stale = await client.get(key, { consistency: 'stale' });
    expect({ stale, answered }).toEqual({ stale: null, answered: false });

    for (const name of followers) cluster.resume(name);
    const { revision } = await put;
    const { pair, revision: asOf } = await client.getWithMeta(key);
    expect(pair).toMatchObject({ text: '1', version: 1, modRevision: revision });
    expect(asOf).toBeGreaterThanOrEqual(revision);
  });
});
