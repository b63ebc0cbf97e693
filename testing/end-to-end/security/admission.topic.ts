/** The admission of real ports, with users on. A Relevo cluster also acts as the etcd behind a second proxy. */
import { METHODS, type Method, type MethodName, type NewRequest } from '#core/api/methods.js';
import { decode, encode } from '#core/protobuf/index.js';
import { emptyRequest, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import { closeAll, closeLater, dial, repliesIn } from '#runtime/rpc/envelope/testing/loopback.js';
import { EtcdConnection } from '../../bench/etcd/etcd-connection.js';
import { startProxyHere } from '../../etcd/behind-proxy.js';
import { afterTest, leaderOf, sharedCluster } from '../fixture.js';
import { ROOT, WITH_USERS } from './clusters.js';

const addresses = { node: '', proxy: '', 'proxy over etcd': '' };
type Port = keyof typeof addresses;

async function connect(port: Port) {
  const connection = await EtcdConnection.open(addresses[port]);
  closeLater(() => connection.close());
  return <Name extends MethodName>(name: Name, request: NewRequest<Name>, token = '') => {
    const method: Method = METHODS[name];
    return connection.call(method.path, encode(method.request, request), token);
  };
}

async function logIn(): Promise<string> {
  const call = await connect('proxy');
  return decode(METHODS.Authenticate.response, await call('Authenticate', ROOT)).token;
}

/** Sends the requests in one message of a new envelope stream, and waits for their replies. */
async function ask(port: Port, requests: readonly Partial<Request>[]): Promise<Reply[]> {
  const { session, journal } = dial(addresses[port]);
  // The welcome has the limit for the size of a request.
  await journal.until((all) => all.length > 0);
  session.send(
    requests.map((fields, at) => ({ ...emptyRequest(at + 1, RequestKind.write), ...fields })),
  );
  return repliesIn(await journal.until((all) => repliesIn(all).length === requests.length));
}

const times = <Item>(length: number, create: () => Item): Item[] => Array.from({ length }, create);
const codesOf = (replies: Reply[]): string[] => [...new Set(replies.map(({ code }) => code))];

describe('admission', () => {
  beforeEach(async () => {
    const { cluster } = await sharedCluster(WITH_USERS);
    const overEtcd = await startProxyHere(cluster.endpoints, {
      BACKEND_USER: `root:${ROOT.password}`,
    });
    afterTest(() => overEtcd.stop());
    afterTest(closeAll);
    addresses.node = cluster.node(await leaderOf(cluster)).address;
    addresses.proxy = cluster.endpoints.join();
    addresses['proxy over etcd'] = `127.0.0.1:${overEtcd.port}`;
  });

  describe.each(['node', 'proxy', 'proxy over etcd'] as const)('a session at a %s', (port) => {
    test('refuses a transaction with very many empty steps before it is decoded', async () => {
      const payload = Buffer.alloc(port === 'proxy over etcd' ? 8e6 : 1e6, Buffer.of(0x12, 0));
      const [reply] = await ask(port, [{ method: METHODS.Txn.number, payload }]);
      expect(reply?.message).toContain('more than 131072 fields');
    });

    test('answers more requests than a share has room for, with and without a valid token', async () => {
      const payload = new Uint8Array(encode(METHODS.Range.request, { key: 'k'.repeat(60_000) }));
      const reads = (token: string) =>
        times(80, () => ({
          kind: RequestKind.read,
          method: METHODS.Range.number,
          payload,
          caller: { token },
        }));
      const token = await logIn();
      expect(codesOf(await ask(port, reads('invented')))).toEqual(['login-expired']);
      expect(codesOf(await ask(port, reads(token)))).toEqual(['']);
    });
  });

  describe.each(['proxy', 'proxy over etcd'] as const)('gRPC at a %s', (port) => {
    test('serves 1,000 logins at once', async () => {
      const call = await connect(port);
      const responses = await Promise.all(times(1_000, () => call('Authenticate', ROOT)));
      const tokens = responses.map(
        (response) => decode(METHODS.Authenticate.response, response).token,
      );
      expect(new Set(tokens).size).toBe(1_000);
    });

    test('serves more calls with a new token than a share has room for', async () => {
      const [call, token] = [await connect(port), await logIn()];
      await Promise.all(times(1_500, () => call('Put', { key: port }, token)));
      const { kvs } = decode(METHODS.Range.response, await call('Range', { key: port }, token));
      expect(kvs).toMatchObject([{ version: 1_500 }]);
    });
  });
});
