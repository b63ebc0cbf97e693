/** Requests that an attacker might send to real processes. None gains a right, or harms another client. */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { status } from '@grpc/grpc-js';
import { METHODS, type Method, type MethodName, type NewRequest } from '#core/api/methods.js';
import {
  emptyRequest,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { decode, encode } from '#core/protobuf/index.js';
import { Position } from '#proto/generated/messages.js';
import { dialEnvelopeStream, PeerKind } from '#runtime/rpc/envelope/index.js';
import {
  closeAll,
  closeLater,
  dial,
  GREETING,
  repliesIn,
} from '#runtime/rpc/envelope/testing/loopback.js';
import { prefixed } from '#runtime/rpc/http2/testing/memory-socket.js';
import { cleanUp, linkTo } from '#runtime/rpc/peer/testing/loopback.js';
import { headers, PREFACE, reset, settings } from '#runtime/rpc/server/testing/frames.js';
import { RawConnection } from '#runtime/rpc/server/testing/raw-connection.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import { identityIn } from '#runtime/tls/testing/certificates.js';
import { encodeRequest } from '#library/index.js';
import { EtcdConnection } from '../../bench/etcd/etcd-connection.js';
import { startProxyHere } from '../../etcd/behind-proxy.js';
import { afterTest, leaderOf, sharedCluster, until, type Fixture } from '../fixture.js';
import {
  certificateOf,
  READER,
  ROOT,
  WITH_TLS_AND_USERS,
  WITH_USERS,
  WITHOUT_USERS,
} from './clusters.js';
import { DASHBOARD_TOKEN, OTHER, OWN } from './ways-in.js';

let shared: Fixture;

function proxy() {
  const [found] = shared.cluster.proxies;
  if (found === undefined) throw new Error('there is no proxy');
  return found;
}

/** Sends raw bytes, and returns the first bytes of the answer. */
async function exchange(port: number, text: string): Promise<string> {
  const socket = connectTcp(port, '127.0.0.1').on('error', () => undefined);
  socket.write(text);
  const first = await Promise.race([once(socket, 'data'), once(socket, 'close')]);
  socket.destroy();
  return String(first);
}

const get = (target: string) =>
  `GET ${target} HTTP/1.1\r\nhost: localhost\r\nx-dashboard-token: ${DASHBOARD_TOKEN}\r\n\r\n`;
const post = (path: string, body: string) =>
  `POST /v3/${path} HTTP/1.1\r\nhost: a\r\ncontent-length: ${body.length}\r\n\r\n${body}`;

async function takeCluster(): Promise<void> {
  shared = await sharedCluster(WITHOUT_USERS);
}

/** No process has ended, and the proxy serves and has counted no error of its own. */
async function expectNoHarm(): Promise<void> {
  const { cluster } = shared;
  const died = [...cluster.nodes, ...cluster.proxies].filter(({ process }) => process.died);
  expect(died.map(({ name }) => name)).toEqual([]);
  expect(await exchange(proxy().port, post('kv/put', '{"key":"YQ=="}'))).toMatch(/^HTTP\/1.1 200/);
  const metrics = await fetch(`http://127.0.0.1:${proxy().httpPort}/metrics`);
  const errors = (await metrics.text()).match(/^relevo_request_errors_total.* [1-9]\d*$/gm);
  // The next test then gets a new proxy, which has not counted them.
  if (errors !== null) await cluster.kill(proxy().name);
  expect(errors).toBeNull();
}

/**
 * Requests that once ended or stalled a process. Each now ends only itself, and the same processes
 * serve the next client.
 */
describe('hostile requests', () => {
  beforeEach(takeCluster);
  afterEach(expectNoHarm);

  test.each([
    ['kv/put', '{"key":"bg==","value":123}'],
    ['kv/put', '{"key":"bg==","value":"MQ==","lease":"a1b"}'],
    ['lease/grant', '{"TTL":"soon"}'],
    ['kv/txn', `${'{"success":[{"request_txn":'.repeat(3_000)}{}${'}]}'.repeat(3_000)}`],
  ])('the gateway stores nothing for wrong JSON in %s (%#)', async (path, body) => {
    const client = await shared.connect();
    afterTest(() => client.delete('n'));
    expect(await exchange(proxy().port, post(path, body))).toMatch(/^HTTP\/1.1 400/);
    expect(await client.get('n')).toBeNull();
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
    const socket = connectTcp(proxy().port, '127.0.0.1').on('error', () => undefined);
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

const PUT = { success: [{ request_put: { key: btoa('browsed'), value: btoa('1') } }] };

/** The part of etcd's API that the dashboard's port offers. */
describe('the data API of the dashboard', () => {
  beforeEach(takeCluster);
  afterEach(expectNoHarm);

  const statusOf = async (path: string, body: object, headers = {}): Promise<number> => {
    const url = `http://127.0.0.1:${shared.cluster.proxies[0]?.httpPort}/api/v3/${path}`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(body), headers });
    await response.body?.cancel();
    return response.status;
  };
  const withToken = { 'x-dashboard-token': DASHBOARD_TOKEN };

  test('writes only with the token, and only for its own page', async () => {
    const relevo = await shared.connect();
    const foreign = { ...withToken, origin: 'http://evil.example' };
    expect(await statusOf('kv/txn', PUT)).toBe(401);
    expect(await statusOf('kv/range/../txn', PUT)).toBe(401);
    expect(await statusOf('kv/txn', PUT, foreign)).toBe(403);
    expect(await statusOf('kv/range', { key: btoa('browsed') }, foreign)).toBe(403);
    expect(await relevo.get('browsed')).toBeNull();
    expect(await statusOf('kv/txn', PUT, withToken)).toBe(200);
    expect((await relevo.get('browsed'))?.text).toBe('1');
  });

  test.each([
    'kv/put',
    'kv/deleterange',
    'kv/compaction',
    'lease/revoke',
    'auth/user/add',
    'maintenance/snapshot',
    'cluster/member/remove',
  ])('does not offer %s', async (path) => {
    expect(await statusOf(path, {}, withToken)).toBe(404);
  });

  test.each(['action', 'action/', 'action/x', 'action//', 'state/../action'])(
    '/api/%s does nothing without the token',
    async (path) => {
      const body = '{"type":"set","key":"b","value":"1"}';
      const headers = { 'content-type': 'application/json', 'content-length': body.length };
      for (const method of ['GET', 'POST', 'HEAD']) {
        const port = shared.cluster.proxies[0]?.httpPort;
        const sent = request({
          host: '127.0.0.1',
          port,
          path: `/api/${path}`,
          method,
          headers,
          agent: false,
        });
        const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
        expect(response.resume().statusCode).toBe(401);
      }
    },
  );

  test('lists alarms, and raises none', async () => {
    expect(await statusOf('maintenance/alarm', {}, withToken)).toBe(200);
    expect(
      await statusOf('maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' }, withToken),
    ).toBe(400);
  });
});

/** The admission of real ports, with users on. A Relevo cluster also acts as the etcd behind a second proxy. */
describe('admission', () => {
  const addresses = { node: '', proxy: '', 'proxy over etcd': '' };
  type Port = keyof typeof addresses;

  async function connectTo(port: Port) {
    const connection = await EtcdConnection.open(addresses[port]);
    closeLater(() => connection.close());
    return <Name extends MethodName>(name: Name, request: NewRequest<Name>, token = '') => {
      const method: Method = METHODS[name];
      return connection.call(method.path, encode(method.request, request), token);
    };
  }

  async function logIn(): Promise<string> {
    const call = await connectTo('proxy');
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

  const times = <Item>(length: number, create: () => Item): Item[] =>
    Array.from({ length }, create);
  const codesOf = (replies: Reply[]): string[] => [...new Set(replies.map(({ code }) => code))];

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
      const call = await connectTo(port);
      const responses = await Promise.all(times(1_000, () => call('Authenticate', ROOT)));
      const tokens = responses.map(
        (response) => decode(METHODS.Authenticate.response, response).token,
      );
      expect(new Set(tokens).size).toBe(1_000);
    });

    test('serves more calls with a new token than a share has room for', async () => {
      const [call, token] = [await connectTo(port), await logIn()];
      await Promise.all(times(1_500, () => call('Put', { key: port }, token)));
      const { kvs } = decode(METHODS.Range.response, await call('Range', { key: port }, token));
      expect(kvs).toMatchObject([{ version: 1_500 }]);
    });
  });
});

type Ask = (kind: number, more: Partial<Request>) => Promise<Reply>;

/** An envelope stream with the certificate of this name. */
async function streamOf(name: string, port: 'proxy' | 'node'): Promise<Ask> {
  const { cluster } = await sharedCluster(WITH_TLS_AND_USERS);
  const address = (port === 'proxy' ? cluster.endpoints[0] : cluster.nodes[1]?.address) ?? '';
  const identity = identityIn(await certificateOf(cluster, name), 'client');
  afterTest(() => identity.close());
  return openEnvelope(address, PeerKind.PEER_KIND_CLIENT, identity);
}

function openEnvelope(address: string, peerKind: PeerKind, identity: TlsIdentity | null): Ask {
  const waiting = new Map<number, (reply: Reply) => void>();
  const greeting = { ...GREETING, kind: peerKind, clusterId: '' };
  const events = {
    connected: () => undefined,
    lost: () => undefined,
    state: () => undefined,
    replies: (replies: Reply[]) => replies.forEach((reply) => waiting.get(reply.id)?.(reply)),
  };
  const session = dialEnvelopeStream(address, greeting, events, { identity });
  afterTest(() => session.close());
  return (kind, more) =>
    new Promise((resolve) => {
      const id = waiting.size + 1;
      waiting.set(id, resolve);
      session.send([{ ...emptyRequest(id, kind), ...more }]);
    });
}

/** A length-delimited field. */
function field(number: number, ...parts: (string | Uint8Array)[]): Uint8Array {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return new BinaryWriter().tag(number, WireType.LengthDelimited).bytes(content).finish();
}

/** Requests that our own client never sends, on the streams of real processes with users. */
test('without TLS, a caller that claims to be a proxy can not name a certificate', async () => {
  const { cluster } = await sharedCluster(WITH_USERS);
  const ask = openEnvelope(cluster.nodes[0]?.address ?? '', PeerKind.PEER_KIND_PROXY, null);
  const claimed = { ...encodeRequest('Range', { key: OTHER }), caller: { certificate: 'root' } };
  expect((await ask(RequestKind.read, claimed)).code).toBe('not-authenticated');
});

test('a node can not greet under the id of another node', async () => {
  const { cluster } = await sharedCluster(WITH_TLS_AND_USERS);
  const identity = identityIn(join(cluster.dataDirectory, 'tls/nodes/cy'), 'peerClient');
  afterTest(() => identity.close());
  afterTest(cleanUp);
  const [ada, bob, cy] = [cluster.node('ada'), cluster.node('bob'), cluster.node('cy')];
  const greeting = { nodeId: ada.id, toNodeId: bob.id };
  const { first } = linkTo(`127.0.0.1:${bob.peerPort}`, greeting, { identity });
  expect((await first('refused')).message).toContain(`its certificate is node ${cy.id}'s`);
});

describe.each(['proxy', 'node'] as const)('an envelope stream at a %s', (port) => {
  test('a certificate that names no user can not act as root', async () => {
    const ask = await streamOf('laptop', port);
    // A generated decoder leaves the inner message at a zero byte, and reads the rest as fields of the outer one.
    const end = Uint8Array.of(0);
    const hidden = field(2, field(1, field(1, OTHER), end), field(17, 'root'), end);
    const claimed = {
      ...encodeRequest('Range', { key: OTHER }),
      caller: { certificate: 'root' },
    };
    for (const request of [{ method: METHODS.Txn.number, payload: hidden }, claimed]) {
      const { outcome, payload } = await ask(RequestKind.read, request);
      expect([outcome, payload.length]).toEqual([Outcome.refused, 0]);
    }
    const opening = await ask(RequestKind.openSession, { inProxySession: true });
    expect(opening.code).toBe('not-authenticated');
  });

  test('a position with a huge count is refused, and ends no node', async () => {
    const ask = await streamOf(READER.name, port);
    const counted = Number.MAX_SAFE_INTEGER;
    const progress = { revision: 2, nextKey: Buffer.from(OWN), messages: 1, sent: 0, counted };
    const position = encode(Position, progress);
    const { method, payload } = encodeRequest('Range', { key: 'app/', rangeEnd: 'app0' });
    expect((await ask(RequestKind.staleRead, { method, payload, position })).code).toBe('invalid');
    expect((await ask(RequestKind.read, { method, payload })).outcome).toBe(Outcome.ok);
  });

  test("a user who knows the id of root's session can not make root's next write vanish", async () => {
    const { cluster, connect } = await sharedCluster(WITH_TLS_AND_USERS);
    const root = await connect(undefined, {
      tls: { directory: await certificateOf(cluster, 'root') },
    });
    const { requestId } = await root.put('secret/c', 'before');
    const [session = 0, sequence = 0] = requestId.split(':').map(Number);
    const ask = await streamOf(READER.name, port);
    const emptyTxn = encodeRequest('Txn', {});
    const put = encodeRequest('Put', { key: 'secret/c', value: 'after' });
    for (const { method, payload } of [emptyTxn, put]) {
      const next = { session, sequence: sequence + 1, lowestAwaited: 1, method, payload };
      expect((await ask(RequestKind.write, next)).code).toBe('session-expired');
    }
    expect((await ask(RequestKind.closeSession, { session })).code).toBe('session-expired');
    expect((await root.put('secret/c', 'after')).requestId).toBe(`${session}:${sequence + 1}`);
    expect((await root.get('secret/c'))?.text).toBe('after');
  });
});
