/** The proxy changes the node from read to read, and its clients must not notice that. */
import { Connection } from '../../etcd/connection.js';
import { needsEtcd, proxyBefore, sharedEtcd, type Backend } from '../etcd-fixture.js';
import { afterTest, sharedCluster } from '../fixture.js';

/** A follower is behind in about one of three rounds. */
const ROUNDS = 30;

async function expectOwnWrites({ endpoint, connect }: Backend | Nodes): Promise<void> {
  const connection = await Connection.open(endpoint);
  afterTest(() => connection.close());
  const library = await connect();
  const key = Buffer.from('own-write');
  let version = 0;
  const put = async (): Promise<number> => {
    version += 1;
    return (await library.put('own-write', 'v')).revision;
  };
  const found = () => ({ kvs: [{ version: String(version) }] });
  for (let round = 0; round < ROUNDS; round++) {
    await put();
    expect(await connection.call('Range', { key, serializable: true })).toMatchObject(found());
    await put();
    expect(await library.get('own-write', { consistency: 'stale' })).toMatchObject({ version });
    // With a revision, this is the second read of etcd's `concurrency.NewSTM`.
    for (const hasRevision of [false, true]) {
      const revision = await put();
      const range = { key, serializable: true, revision: hasRevision ? revision : 0 };
      const response = await connection.call('Txn', { success: [{ request_range: range }] });
      expect(response).toMatchObject({ responses: [{ response_range: found() }] });
    }
  }
  const future = { key, serializable: true, revision: 2 ** 40 };
  await expect(connection.call('Range', future)).rejects.toThrow('future revision');
}

type Nodes = Awaited<ReturnType<typeof sharedCluster>>;

describe('a serializable read sees the put before it', () => {
  needsEtcd('in front of etcd', () => {
    test('with three members', async () => expectOwnWrites(await proxyBefore(await sharedEtcd())));
  });

  test("on three of Relevo's nodes", async () => expectOwnWrites(await sharedCluster()));
});
