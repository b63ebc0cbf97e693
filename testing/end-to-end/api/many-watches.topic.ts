/** More watches than a connection may have unanswered requests (8,192): they begin, and move, in turns. */
import { decode, encode } from '#core/protobuf/index.js';
import { PutRequest, WatchRequest, WatchResponse } from '#proto/generated/messages.js';
import { ClientConnection } from '#runtime/rpc/envelope/index.js';
import { emptyCluster, until } from '../fixture.js';

const WATCHES = 9_000;
/** Only every n-th key is changed. */
const STEP = 450;

describe('many watches', () => {
  test("1,000 watches of etcd's API get a value of a megabyte", async () => {
    const { endpoint } = await emptyCluster({ nodes: 1 });
    const connection = new ClientConnection(endpoint);
    const [key, value] = [Buffer.from('large'), Buffer.alloc(1_000_000, 'v')];
    let [created, events] = [0, 0];
    const stream = connection.open('/etcdserverpb.Watch/Watch', {
      received: (message) => {
        const response = decode(WatchResponse, message);
        if (response.created) created += 1;
        events += response.events.length;
      },
      ended: () => undefined,
    });
    try {
      const request = encode(WatchRequest, { createRequest: { key } });
      for (let count = 0; count < 1_000; count++) stream.write(request, null);
      await until('all watches are created', () => created === 1_000);
      await connection.call('/etcdserverpb.KV/Put', encode(PutRequest, { key, value }));
      await until('each watch has the value', () => events >= 1_000, 60_000);
    } finally {
      connection.destroy('the test is over');
    }
    expect(events).toBe(1_000);
  });

  test('all watches go on when the node that serves them restarts', async () => {
    const { cluster, connect } = await emptyCluster({ nodes: 1 });
    const client = await connect();
    const seen = new Map<string, string[]>();
    let begun = 0;
    const follow = async (key: string): Promise<void> => {
      const changes: string[] = [];
      seen.set(key, changes);
      const watch = client.watch(key);
      await watch.next();
      begun += 1;
      for await (const message of watch) {
        for (const change of message.changes) {
          changes.push(change.kind === 'put' ? change.pair.text : 'deleted');
        }
      }
    };
    const ended = Promise.all(Array.from({ length: WATCHES }, (_, at) => follow(`key/${at}`)));
    ended.catch(() => undefined);
    await until('all watches have begun', () => begun === WATCHES, 60_000);

    const changed = Array.from({ length: WATCHES / STEP }, (_, at) => `key/${at * STEP}`);
    const put = (value: string) => Promise.all(changed.map((key) => client.put(key, value)));
    const all = (...values: string[]) => changed.map((key) => [key, values]);
    const shown = () => changed.map((key) => [key, seen.get(key)]);
    const arrived = (count: number) => () =>
      changed.every((key) => (seen.get(key)?.length ?? 0) >= count);
    await put('1');
    await until('each watch has its change', arrived(1), 60_000);
    await cluster.kill('ada');
    await cluster.start('ada');
    await cluster.waitUntilReady();
    await put('2');
    await until('each watch has its second change', arrived(2), 60_000);

    expect(shown()).toEqual(all('1', '2'));
  }, 240_000);
});
