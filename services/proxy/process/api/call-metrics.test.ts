import { Status } from '#core/api/errors.js';
import { LongMessage } from '#runtime/rpc/transport/encoded-message.js';
import { Metrics } from '#runtime/telemetry/index.js';
import { serveWith } from '../../testing/endpoints.js';
import { AdjustedError, apiError } from './errors.js';
import type { AnyHandler, UnaryHandler } from './handler.js';
import { OpenCall } from './open-call.js';

test('each call counts once, with the status that its client sees', async () => {
  const metrics = new Metrics({ proxy: 'p' });
  const handle: UnaryHandler = (request) =>
    request.length > 0 ? Promise.resolve(new Uint8Array(7)) : Promise.reject(apiError('no-space'));
  const put = serveWith(() => handle as AnyHandler, { metrics })('Put');
  const send = (bytes: number, deadline = Infinity, isEnded = false): Promise<unknown> => {
    const call = new OpenCall({ address: 'a' }, deadline, []);
    const response = put(new Uint8Array(bytes), call);
    if (isEnded) call.end();
    return response.catch(() => undefined);
  };
  await Promise.all([send(3), send(0), send(0, Infinity, true), send(0, Date.now(), true)]);
  const lines = (await metrics.text())
    .split('\n')
    .filter((line) => /^(grpc|etcd)\w+_(total|count)\b.* [1-9]/.test(line));
  const labels = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Put"';
  expect(lines).toEqual([
    `grpc_server_started_total{${labels}} 4`,
    `grpc_server_msg_received_total{${labels}} 4`,
    `grpc_server_msg_sent_total{${labels}} 1`,
    'etcd_network_client_grpc_received_bytes_total 3',
    'etcd_network_client_grpc_sent_bytes_total 7',
    ...['OK', 'Canceled', 'DeadlineExceeded', 'ResourceExhausted'].map(
      (code) => `grpc_server_handled_total{${labels},grpc_code="${code}"} 1`,
    ),
    `grpc_server_handling_seconds_count{${labels}} 4`,
    'etcd_server_client_requests_total{client_api_version="unknown",type="unary"} 4',
  ]);
});

test('calls count by the version of their client, and an unknown version adds no series', async () => {
  const metrics = new Metrics({ proxy: 'p' });
  const handle = (): Promise<never> => Promise.reject(apiError('no-space'));
  const endpoint = serveWith(() => handle, { metrics });
  for (const name of ['Put', 'Range', 'Snapshot'] as const) {
    for (const version of ['3.7', '3.999', 'x"y']) {
      const call = new OpenCall({ address: 'a' }, Infinity, [], undefined, version);
      await endpoint(name)(new Uint8Array(0), call).catch(() => undefined);
    }
  }
  expect((await metrics.text()).match(/(?<=^etcd_server_client_requests_total).*/gm)).toEqual([
    '{client_api_version="3.7",type="unary"} 2',
    '{client_api_version="unknown",type="unary"} 4',
    '{client_api_version="3.7",type="stream"} 1',
    '{client_api_version="unknown",type="stream"} 2',
  ]);
});

/** Returns the text of the metrics after one call of this handler. */
async function measureCall(name: 'Range' | 'Lock', handle: UnaryHandler): Promise<string> {
  const metrics = new Metrics({ proxy: 'p' });
  const endpoint = serveWith(() => handle as AnyHandler, { metrics })(name);
  const call = new OpenCall({ address: 'a' }, Infinity, []);
  await endpoint(new Uint8Array(0), call).catch(() => undefined);
  return metrics.text();
}

test('a response in parts counts as one message, with the bytes of all parts', async () => {
  const response = new LongMessage([new Uint8Array(3), new Uint8Array(4)]);
  const text = await measureCall('Range', () => Promise.resolve(response));
  expect(text).toMatch(/^grpc_server_msg_sent_total\{.*\} 1$/m);
  expect(text).toMatch(/^etcd_network_client_grpc_sent_bytes_total 7$/m);
});

test('a refused lock counts as Unknown, which is the status that its client gets', async () => {
  const refusal = new AdjustedError(apiError('permission-denied'), { status: Status.unknown });
  const text = await measureCall('Lock', () => Promise.reject(refusal));
  expect(text.match(/grpc_code="\w+"\} [1-9]/g)).toEqual(['grpc_code="Unknown"} 1']);
});
