/** Calls without our client library, while a process goes away. */
import { once } from 'node:events';
import { Metadata, status, type ServiceError } from '@grpc/grpc-js';
import {
  KVClient,
  PutRequest,
  WatchClient,
  WatchCreateRequest,
  type PutResponse,
  type WatchResponse,
} from '../../generated/etcd/rpc.js';
import { afterTest, emptyCluster, leaderOf, sharedCluster } from '../fixture.js';
import { call, openClient, postTo } from './calls.js';

const TIMEOUT_MS = 60_000;

describe('while a process goes away', () => {
  test('calls of operators wait for the next leader', async () => {
    const { cluster, connect } = await sharedCluster();
    const client = await connect();
    await cluster.kill(await leaderOf(cluster));
    const [listed] = await Promise.all([
      cluster.admin.members(TIMEOUT_MS),
      client.cluster.changeMember({ action: 'add', id: 9 }),
    ]);
    afterTest(() => client.cluster.changeMember({ action: 'remove', id: 9 }));
    const changed = await cluster.admin.members(TIMEOUT_MS);
    expect(listed.members.filter(({ learner }) => !learner)).toHaveLength(3);
    expect(changed.members.filter(({ learner }) => learner)).toMatchObject([{ id: 9 }]);
  });

  test('a proxy that stops ends the stream of an etcd watch, and does not cancel the watch', async () => {
    const { cluster, endpoint } = await sharedCluster();
    const stream = openClient(WatchClient, endpoint).watch();
    const responses: WatchResponse[] = [];
    stream.on('data', (response: WatchResponse) => responses.push(response));
    const ended = new Promise<ServiceError>((resolve) => stream.once('error', resolve));
    const value = { ...WatchCreateRequest.decode(new Uint8Array()), key: Buffer.from('k') };
    stream.write({ requestUnion: { $case: 'createRequest', value } });
    await once(stream, 'data');
    await cluster.stop('proxy');
    expect((await ended).code).toBe(status.UNAVAILABLE);
    expect(responses).toMatchObject([{ created: true, canceled: false }]);
  });

  test("an operator's call to a frozen leader is answered by the next leader", async () => {
    const { cluster } = await sharedCluster({ proxies: 2, timers: 'shipped' });
    cluster.pause(await leaderOf(cluster));
    expect((await cluster.admin.members(TIMEOUT_MS)).members).toHaveLength(3);
  });

  test('a write with a request id is applied once: over the death of the leader, and through another proxy', async () => {
    const { cluster, connect } = await emptyCluster({ proxies: 2, timers: 'shipped' });
    const [first = '', second = ''] = cluster.endpoints;
    const { session } = (await postTo(second, 'relevo/session/open', {})) as { session: string };
    const id = { 'relevo-request-id': `${session}:1` };
    const relevo = await connect();
    await relevo.put('k', 'before');
    const client = openClient(KVClient, first);
    const put = { ...PutRequest.decode(new Uint8Array()), key: Buffer.from('k'), prevKv: true };
    const { header } = await call<PutResponse>((done) =>
      client.put(put, Metadata.fromHttp2Headers(id), done),
    );
    await relevo.put('k', 'after');

    await cluster.kill(await leaderOf(cluster));
    expect(await postTo(second, 'kv/put', { key: btoa('k'), prev_kv: true }, id)).toMatchObject({
      header: { revision: String(header?.revision) },
      prev_kv: { value: btoa('before') },
    });
    expect(await relevo.get('k')).toMatchObject({ text: 'after', version: 3 });
  });
});
