/**
 * Requests that once ended or stalled a process. Each now ends only itself, and the same processes
 * serve the next client.
 */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { emptyRequest } from '#core/envelope/frames.js';
import { closeAll, dial, repliesIn } from '#runtime/rpc/envelope/testing/loopback.js';
import { prefixed } from '#runtime/rpc/http2/testing/memory-socket.js';
import { headers, PREFACE, reset, settings } from '#runtime/rpc/server/testing/frames.js';
import { RawConnection } from '#runtime/rpc/server/testing/raw-connection.js';
import { encodeRequest } from '#services/client/index.js';
import { sharedCluster, until, type Fixture } from '../fixture.js';
import { WITHOUT_USERS } from './clusters.js';
import { DASHBOARD_TOKEN } from './ways-in.js';

let shared: Fixture;

function proxy() {
  const [found] = shared.cluster.proxies;
  if (found === undefined) throw new Error('there is no proxy');
  return found;
}

/** Sends raw bytes, and returns the first bytes of the answer. */
async function exchange(port: number, text: string): Promise<string> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  socket.write(text);
  const first = await Promise.race([once(socket, 'data'), once(socket, 'close')]);
  socket.destroy();
  return String(first);
}

const get = (target: string) =>
  `GET ${target} HTTP/1.1\r\nhost: localhost\r\nx-dashboard-token: ${DASHBOARD_TOKEN}\r\n\r\n`;
const post = (path: string, body: string) =>
  `POST /v3/${path} HTTP/1.1\r\nhost: a\r\ncontent-length: ${body.length}\r\n\r\n${body}`;

describe('hostile requests', () => {
  beforeEach(async () => {
    shared = await sharedCluster(WITHOUT_USERS);
  });

  afterEach(async () => {
    const { cluster } = shared;
    const died = [...cluster.nodes, ...cluster.proxies].filter(({ process }) => process.died);
    expect(died.map(({ name }) => name)).toEqual([]);
    expect(await exchange(proxy().port, post('kv/put', '{"key":"YQ=="}'))).toMatch(
      /^HTTP\/1.1 200/,
    );
    const metrics = await fetch(`http://127.0.0.1:${proxy().httpPort}/metrics`);
    expect(await metrics.text()).not.toMatch(/^relevo_request_errors_total.* [1-9]\d*$/m);
  });

  test.each([
    ['kv/put', '{"key":"bg==","value":123}'],
    ['kv/put', '{"key":"bg==","value":"MQ==","lease":"a1b"}'],
    ['lease/grant', '{"TTL":"soon"}'],
    ['kv/txn', `${'{"success":[{"request_txn":'.repeat(3_000)}{}${'}]}'.repeat(3_000)}`],
  ])('the gateway stores nothing for wrong JSON in %s (%#)', async (path, body) => {
    expect(await exchange(proxy().port, post(path, body))).toMatch(/^HTTP\/1.1 400/);
    expect(await (await shared.connect()).get('n')).toBeNull();
  });

  test('a refusal of 800 KB of input reaches its sender, and breaks no connection to a node', async () => {
    const request = encodeRequest('CheckRights', { purpose: '\x01'.repeat(800_000) });
    const address = `127.0.0.1:${proxy().port}`;
    const { journal, session } = dial(address);
    session.send([{ ...emptyRequest(1, request.kind), ...request }]);
    await journal.until((all) => repliesIn(all).length > 0);
    closeAll();
    expect(repliesIn(journal.entries)).toMatchObject([{ code: 'invalid' }]);
    expect(repliesIn(journal.entries)[0]?.message.length).toBeLessThan(200);
  });

  test('a call that the peer port refuses, and that is reset in the same packet', async () => {
    const { peerPort, httpPort } = shared.cluster.node('ada');
    const connection = new RawConnection({ host: '127.0.0.1', port: peerPort });
    // One write: grpc-js throws only if the call arrives together with the preface.
    connection.send(PREFACE, settings(), headers(1, '/none/None'), reset(1));
    // If a new grpc-js no longer throws here, the special case in service.ts can go.
    await until('the error is counted', async () => {
      const metrics = await fetch(`http://127.0.0.1:${httpPort}/metrics`);
      return /^relevo_request_errors_total\{.*grpc.* 1$/m.test(await metrics.text());
    });
    connection.reset();
    expect(shared.cluster.node('ada').process.died).toBeFalsy();
  });

  test('pipelined requests that are never read leave no dashboard request running', async () => {
    // A watch never ends, so the other answers wait behind it.
    const body = '{"create_request":{"key":"YQ=="}}';
    const watch = `POST /api/v3/watch HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
    await exchange(proxy().httpPort, watch + get('/api/keys').repeat(15));
    await exchange(proxy().httpPort, watch + get('/api/keys').repeat(15));
    await exchange(proxy().httpPort, watch + get('/api/keys').repeat(15));
    expect(await exchange(proxy().httpPort, get('/api/keys'))).toMatch(/^HTTP\/1.1 200/);
  });

  test('a compressed transaction of two million compares is refused before its stream ends', async () => {
    const session = connectHttp2(`http://127.0.0.1:${proxy().port}`).on('error', () => undefined);
    const stream = session.request({
      ':method': 'POST',
      ':path': '/etcdserverpb.KV/Txn',
      'content-type': 'application/grpc',
      'grpc-encoding': 'gzip',
    });
    stream.write(prefixed(gzipSync(Buffer.alloc(4_000_000, '\n\0')), true));
    const [headers] = (await once(stream, 'response')) as unknown[];
    session.destroy();
    expect(headers).toMatchObject({ 'grpc-status': String(status.INVALID_ARGUMENT) });
  });

  test.each([
    ['watch', '}\n'.repeat(18), 400],
    ['lease/keepalive', '{"ID":"x"}\n{"ID":1}', 400],
    ['election/observe', '{"name":1}', 400],
  ])('a stream of the gateway with wrong text ends: %s (%#)', async (path, body, code) => {
    expect(await exchange(proxy().port, post(path, body))).toContain(`HTTP/1.1 ${code}`);
  });

  test('wrong text after the first response ends the requests of a stream, as in etcd', async () => {
    const socket = connect(proxy().port, '127.0.0.1').on('error', () => undefined);
    const request = post('lease/keepalive', '{"ID":1}\nx');
    socket.write(request.slice(0, -1));
    let response = '';
    for await (const data of socket) {
      if (response === '') socket.write('x');
      response += String(data);
      if (response.endsWith('\r\n0\r\n\r\n')) break;
    }
    expect(response).toMatch(/^HTTP\/1.1 200.*"ID":"1"/s);
  });

  test.each([
    ['//', 400],
    ['http://[', 400],
    ['//a:99999/api/keys', 400],
    ['/%', 404],
    ['/api/keys?prefix=%ff&node=1e999', 502],
    ['/api/v3/kv/range', 405],
    ['/api/files/__proto__/%00', 502],
  ])('the dashboard answers GET %s with %d', async (target, code) => {
    expect(await exchange(proxy().httpPort, get(target))).toContain(`HTTP/1.1 ${code}`);
  });
});
