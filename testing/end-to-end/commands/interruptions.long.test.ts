/** Calls without our client library, while a process goes away. */
import { once } from 'node:events';
import { credentials, Metadata, status, type ServiceError } from '@grpc/grpc-js';
import {
  KVClient,
  PutRequest,
  WatchClient,
  WatchCreateRequest,
  type PutResponse,
  type WatchResponse,
} from '../../generated/etcd/rpc.js';
import { leaderOf, recoveringCluster } from '../temporary.js';

const TIMEOUT_MS = 60_000;

describe('with the quick timers', () => {
  const shared = recoveringCluster({});

  test('calls of operators wait for the next leader', async () => {
    const { cluster, connect } = shared();
    const client = await connect();
    await cluster.kill(await leaderOf(cluster));
    const [listed] = await Promise.all([
      cluster.admin.members(TIMEOUT_MS),
      client.cluster.changeMember({ action: 'add', id: 9 }),
    ]);
    const changed = await cluster.admin.members(TIMEOUT_MS);
    expect(listed.members.filter(({ learner }) => !learner)).toHaveLength(3);
    expect(changed.members.filter(({ learner }) => learner)).toMatchObject([{ id: 9 }]);
  });

  test('a proxy that stops ends the stream of an etcd watch, and does not cancel the watch', async () => {
    const { cluster } = shared();
    const client = new WatchClient(cluster.endpoints[0] ?? '', credentials.createInsecure());
    try {
      const stream = client.watch();
      const responses: WatchResponse[] = [];
      stream.on('data', (response: WatchResponse) => responses.push(response));
      const ended = new Promise<ServiceError>((resolve) => stream.once('error', resolve));
      const value = { ...WatchCreateRequest.decode(new Uint8Array()), key: Buffer.from('k') };
      stream.write({ requestUnion: { $case: 'createRequest', value } });
      await once(stream, 'data');
      await cluster.stop('proxy');
      expect((await ended).code).toBe(status.UNAVAILABLE);
      expect(responses).toMatchObject([{ created: true, canceled: false }]);
    } finally {
      client.close();
    }
  });

  // The last test, because it kills all nodes.
  test('without a majority, an operator learns before the deadline that nothing was done', async () => {
    const { cluster, connect } = shared();
    const client = await connect();
    await Promise.all(cluster.nodes.map(({ name }) => cluster.kill(name)));
    await expect(client.cluster.transfer(0, { timeoutMs: 3_000 })).rejects.toMatchObject({
      outcome: 'not-done',
    });
  });
});

describe('with the shipped timers', () => {
  const shared = recoveringCluster({ proxies: 2, timers: 'shipped' });

  test("an operator's call to a frozen leader is answered by the next leader", async () => {
    const { cluster } = shared();
    const frozen = await leaderOf(cluster);
    cluster.pause(frozen);
    try {
      expect((await cluster.admin.members(TIMEOUT_MS)).members).toHaveLength(3);
    } finally {
      cluster.resume(frozen);
    }
  });

  test('a write with a request id is applied once: over the death of the leader, and through another proxy', async () => {
    const { cluster, connect } = shared();
    const [first = '', second = ''] = cluster.endpoints;
    const post = async (path: string, body: object, headers = {}): Promise<unknown> => {
      const request = { method: 'POST', body: JSON.stringify(body), headers };
      return (await fetch(`http://${second}/v3/${path}`, request)).json();
    };
    const { session } = (await post('relevo/session/open', {})) as { session: string };
    const id = { 'relevo-request-id': `${session}:1` };
    const relevo = await connect();
    await relevo.put('k', 'before');
    const client = new KVClient(first, credentials.createInsecure());
    const put = { ...PutRequest.decode(new Uint8Array()), key: Buffer.from('k'), prevKv: true };
    const { header } = await new Promise<PutResponse>((resolve, reject) => {
      client.put(put, Metadata.fromHttp2Headers(id), (error, response) =>
        error === null ? resolve(response) : reject(error),
      );
    }).finally(() => client.close());
    await relevo.put('k', 'after');

    await cluster.kill(await leaderOf(cluster));
    expect(await post('kv/put', { key: btoa('k'), prev_kv: true }, id)).toMatchObject({
      header: { revision: String(header?.revision) },
      prev_kv: { value: btoa('before') },
    });
    expect(await relevo.get('k')).toMatchObject({ text: 'after', version: 3 });
  });
});
