/** `buf curl` reads the descriptors as strictly as grpcurl does. */
import { ownCluster } from '../../fixture.js';
import { buf } from './foreign-client.js';

async function curl(...options: string[]): Promise<string> {
  return (await buf(['curl', '--protocol', 'grpc', '--http2-prior-knowledge', ...options])).stdout;
}

describe('reflection', () => {
  test('a client without .proto files resolves every service, and uses the field names of etcd', async () => {
    const { endpoint } = await ownCluster({ nodes: 1, environment: { REFLECTION: 'true' } });
    const proxy = `http://${endpoint}`;

    const methods = await curl('--list-methods', proxy);
    await curl('-d', '{"key": "Yg==", "value": "MQ=="}', `${proxy}/etcdserverpb.KV/Put`);
    const range = await curl(
      '-d',
      '{"key": "YQ==", "range_end": "Yw=="}',
      `${proxy}/etcdserverpb.KV/Range`,
    );

    expect(methods).toContain('v3electionpb.Election/Campaign');
    expect(methods).toContain('relevo.v1.Admin/Cluster');
    expect(JSON.parse(range)).toMatchObject({ kvs: [{ key: 'Yg==', value: 'MQ==' }] });
  });
});
