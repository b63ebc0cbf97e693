/** `buf curl` reads the descriptors as strictly as grpcurl does. */
import { execFile } from 'node:child_process';
import process from 'node:process';
import { promisify } from 'node:util';
import { withCluster } from '../temporary.js';
import { BUF } from './foreign-client.js';

async function curl(...options: string[]): Promise<string> {
  const words = [BUF, 'curl', '--protocol', 'grpc', '--http2-prior-knowledge', ...options];
  return (await promisify(execFile)(process.execPath, words)).stdout;
}

test('a client without .proto files resolves every service, and uses the field names of etcd', async () => {
  await withCluster({ nodes: 1, environment: { REFLECTION: 'true' } }, async ({ cluster }) => {
    const proxy = `http://${cluster.endpoints[0]}`;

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
