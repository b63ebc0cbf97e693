/**
 * Calls each row of the table of methods: over gRPC and through the JSON gateway, in front of a node and in front of etcd. A second
 * proxy takes the first one for etcd, so this test needs no other program.
 */
import { tmpdir } from 'node:os';
import { Client, credentials, Metadata, status, type ServiceError } from '@grpc/grpc-js';
import { ALL_METHODS, METHODS, type Method, type MethodName } from '../../../core/api/methods.js';
import { encode } from '../../../core/protobuf/index.js';
import { loadProxyConfig } from '../../../runtime/config/index.js';
import { toJson } from '../../../services/proxy/api/gateway/json-responses.js';
import { startProxy, type RunningProxy } from '../../../services/proxy/process/start.js';
import { choosePort } from '../../../tools/cluster/ports.js';
import { sharedCluster } from '../temporary.js';

const shared = sharedCluster({ nodes: 1 });
const overNodes = (): string => shared().cluster.endpoints[0] ?? '';
const overEtcd = (): string => `127.0.0.1:${second.port}`;
let second: RunningProxy;

beforeAll(async () => {
  const port = await choosePort(0, 'random', new Set());
  const httpPort = await choosePort(0, 'random', new Set([port]));
  const settings = {
    BACKEND: `etcd://${overNodes()}`,
    PROXY_PORT: `${port}`,
    PROXY_HTTP_PORT: `${httpPort}`,
  };
  second = await startProxy(loadProxyConfig([], settings, tmpdir()), () => undefined);
});
afterAll(() => second.stop());

/** For the methods whose empty request has no response, or another one each time. */
const REQUESTS: Partial<Record<MethodName, object>> = {
  Watch: { createRequest: { key: 'k' } },
  Compact: { revision: 2 ** 40 },
  CheckRights: { purpose: 'status' },
};

/** Each `way` has its own users, roles, locks and elections. */
function requestOf({ name, path, request }: Method, way: string): Uint8Array {
  const own = `${way}-${path.split('/')[1]}`.replaceAll(/\W/g, '-');
  return encode(request, REQUESTS[name] ?? { name: own, user: own, role: own });
}

/** The first response as JSON, or the error. */
type Result =
  | { readonly response: Record<string, unknown> }
  | {
      readonly status: number;
      readonly message: string;
      readonly outcome: unknown;
      readonly code: unknown;
    };

type Headers = Readonly<Record<string, string>>;

async function overGrpc(
  address: string,
  method: Method,
  request: Uint8Array,
  headers: Headers = {},
): Promise<Result> {
  const client = new Client(address, credentials.createInsecure());
  const same = (message: Buffer): Buffer => message;
  // To the server, a unary call is a stream with one request.
  const call = client.makeBidiStreamRequest(
    method.path,
    same,
    same,
    Metadata.fromHttp2Headers(headers),
  );
  try {
    return await new Promise<Result>((resolve) => {
      call.on('data', (response: Buffer) => {
        resolve({ response: JSON.parse(toJson(method.response, response)) as never });
      });
      call.on('error', ({ code: grpcStatus, details: message, metadata }: ServiceError) => {
        const { 'relevo-outcome': outcome, 'relevo-code': code } = metadata.getMap();
        resolve({ status: grpcStatus, message, outcome, code });
      });
      call.end(Buffer.from(request));
    });
  } finally {
    call.cancel();
    client.close();
  }
}

async function overHttp(
  url: string,
  method: Method,
  request: Uint8Array,
  headers: Headers = {},
): Promise<Result> {
  const body = toJson(method.request, request);
  const response = await fetch(url, { method: 'POST', body, headers });
  const json = JSON.parse(await firstLineOf(response)) as {
    result: Record<string, unknown>;
    error: { code: number; message: string };
    code: number;
    message: string;
  };
  if (response.ok) return { response: method.responseStream ? json.result : json };
  return {
    status: method.responseStream ? json.error.code : json.code,
    message: (method.responseStream ? json.error : json).message,
    outcome: response.headers.get('relevo-outcome'),
    code: response.headers.get('relevo-code'),
  };
}

/** A stream has one line for each message. */
async function firstLineOf({ body }: Response): Promise<string> {
  let text = '';
  for await (const part of body ?? []) {
    text += Buffer.from(part as Uint8Array).toString();
    if (text.includes('\n')) break;
  }
  return text.split('\n', 1).join();
}

/** Over gRPC, and at each path of the gateway. */
async function resultsAt(address: string, method: Method, headers?: Headers): Promise<Result[]> {
  const results = [await overGrpc(address, method, requestOf(method, address), headers)];
  for (const path of method.http ?? []) {
    const url = `http://${address}/v3/${path}`;
    results.push(await overHttp(url, method, requestOf(method, `http-${address}`), headers));
  }
  return results;
}

/** What must be the same on all ways. */
function outlineOf(result: Result): object {
  if (!('response' in result)) return { status: status[result.status], outcome: result.outcome };
  const { header } = (result.response['range_response'] ?? result.response) as { header?: object };
  if (header === undefined) return WITHOUT_HEADER;
  return { header: ['cluster_id', 'member_id', 'raft_term'].filter((name) => name in header) };
}

const ANSWERED = { header: ['cluster_id', 'member_id', 'raft_term'] };
/** As in etcd. */
const WITHOUT_HEADER = { header: [] };
const UNIMPLEMENTED = { status: 'UNIMPLEMENTED', outcome: 'refused' };

test.each(ALL_METHODS)('$name gives the same result on every way', async (method) => {
  const ours = await resultsAt(overNodes(), method);
  const etcds = await resultsAt(overEtcd(), method);
  const [expected] = ours.map(outlineOf);
  const refused = {
    status: expect.not.stringMatching('UNIMPLEMENTED') as string,
    outcome: 'refused',
  };
  const answered = ['Defragment', 'Snapshot'].includes(method.name) ? WITHOUT_HEADER : ANSWERED;
  const allowed = [answered, refused];
  expect([expected]).toEqual([
    allowed.find((each) => 'header' in each === 'header' in (expected ?? {})),
  ]);
  expect(ours.map(outlineOf)).toEqual(ours.map(() => expected));
  const isOurs = method.path.startsWith('/relevo.v1.');
  expect(etcds.map(outlineOf)).toEqual(etcds.map(() => (isOurs ? UNIMPLEMENTED : expected)));
  for (const result of [...ours, ...etcds]) {
    if ('code' in result) expect(result.code).toMatch(/^(?!malformed$)[a-z0-9-]+$/);
  }
});

describe('a request id', () => {
  const withId = (id: string): Headers => ({ 'relevo-request-id': id });
  const writes = ALL_METHODS.filter(
    ({ route, path }) => route === 'write' && !path.startsWith('/relevo.v1.'),
  );
  const ofProxy = ALL_METHODS.filter(({ route }) => route === 'proxy');
  const all = (results: Result[], wanted: object): void =>
    expect(results).toMatchObject(results.map(() => wanted));

  test.each(['', '7', '7:0', '0:1', 'a:b', '1:1:1', '9007199254740993:1'])(
    'that is %j is refused',
    async (id) => {
      all(await resultsAt(overNodes(), METHODS.Put, withId(id)), {
        status: status.INVALID_ARGUMENT,
        outcome: 'refused',
        message: expect.stringContaining('SESSION:SEQUENCE') as string,
      });
    },
  );

  test('of an ended session is refused for good', async () => {
    const put = encode(METHODS.Put.request, { key: 'k' });
    expect(await overGrpc(overNodes(), METHODS.Put, put, withId('99999999:1'))).toMatchObject({
      status: status.FAILED_PRECONDITION,
      outcome: 'refused',
      code: 'session-expired',
    });
  });

  test.each([...writes, METHODS.Txn])('on $name is refused in front of etcd', async (method) => {
    all(await resultsAt(overEtcd(), method, withId('1:1')), {
      outcome: 'refused',
      message: expect.stringContaining('relevo-request-id') as string,
    });
  });

  test.each(ofProxy)('on $name, which the proxy answers, is refused', async (method) => {
    all(await resultsAt(overNodes(), method, withId('1:1')), {
      status: status.INVALID_ARGUMENT,
      message: expect.stringContaining("can't be repeated safely") as string,
    });
  });
});
