/** With FAST_HTTP2=false, grpc-js carries all calls. Other tests of real processes use the fast path at the client ports. */
import { once } from 'node:events';
import { connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2';
import { leaderOf, ownCluster } from '../fixture.js';

/** Only node:http2, on which grpc-js runs, sends a date. */
async function usesGrpcJs(address: string): Promise<boolean> {
  const session = connectHttp2(`http://${address}`);
  const [headers] = (await once(session.request(), 'response')) as [IncomingHttpHeaders];
  session.destroy();
  return headers.date !== undefined;
}

describe('grpc-js at the client ports', () => {
  test('without the fast path, each write is applied once while the leader is killed', async () => {
    const { cluster, connect } = await ownCluster({ environment: { FAST_HTTP2: 'false' } });
    expect(await usesGrpcJs(cluster.endpoints[0] ?? '')).toBe(true);
    const client = await connect();
    const leader = await leaderOf(cluster);
    const writers = Array.from({ length: 8 }, async (_, writer) => {
      for (let turn = 0; turn < 50; turn += 1) {
        if (writer === 0 && turn === 10) await cluster.kill(leader);
        await client.put('key', String(turn));
      }
    });
    await Promise.all(writers);
    expect(await leaderOf(cluster)).not.toBe(leader);
    expect((await client.get('key'))?.version).toBe(400);
  });
});
