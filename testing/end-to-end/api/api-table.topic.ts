/**
 * Calls each row of the table of methods: over gRPC and through the JSON gateway, in front of a node
 * and in front of etcd.
 */
import { Client, credentials, Metadata, status, type ServiceError } from '@grpc/grpc-js';
import { ALL_METHODS, METHODS, type Method, type MethodName } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import { toJson } from '#services/proxy/process/api/gateway/json-responses.js';
import { ETCD_VERSION, needsEtcd, proxyBefore, sharedEtcd } from '../etcd-fixture.js';
import { ownCluster, sharedCluster } from '../fixture.js';

const overNodes = async (): Promise<string> => (await sharedCluster({ nodes: 1 })).endpoint;

/** For the methods whose empty request has no response, or another one each time. */
const REQUESTS: Partial<Record<MethodName, object>> = {
  Range: { key: 'k' },
  RangeStream: { key: 'k' },
  Put: { key: 'k' },
  DeleteRange: { key: 'k' },
  Watch: { createRequest: { key: 'k' } },
  Compact: { revision: 2 ** 40 },
  Modify: { key: 'counter', add: 1 },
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

const refused = (code: keyof typeof status): object => ({ status: code, outcome: 'refused' });

/** The results for `requestOf`, when the methods are called in the order of the table. All others are `ANSWERED`. */
const EXPECTED: Partial<Record<MethodName, object>> = {
  Defragment: WITHOUT_HEADER,
  Snapshot: WITHOUT_HEADER,
  Compact: refused('OUT_OF_RANGE'),
  LeaseRevoke: refused('NOT_FOUND'),
  MemberRemove: refused('NOT_FOUND'),
  MemberUpdate: refused('NOT_FOUND'),
  MemberPromote: refused('NOT_FOUND'),
  Authenticate: refused('FAILED_PRECONDITION'),
  AuthEnable: refused('FAILED_PRECONDITION'),
  UserChangePassword: refused('FAILED_PRECONDITION'),
  UserGrantRole: refused('FAILED_PRECONDITION'),
  UserRevokeRole: refused('FAILED_PRECONDITION'),
  RoleRevokePermission: refused('FAILED_PRECONDITION'),
  MoveLeader: refused('FAILED_PRECONDITION'),
  RoleGrantPermission: refused('INVALID_ARGUMENT'),
  MemberAdd: refused('INVALID_ARGUMENT'),
  Downgrade: refused('INVALID_ARGUMENT'),
  ChangeAlarm: refused('INVALID_ARGUMENT'),
  ChangeMember: refused('INVALID_ARGUMENT'),
  HeldRange: refused('INVALID_ARGUMENT'),
  Unlock: refused('UNKNOWN'),
  Proclaim: refused('UNKNOWN'),
  Resign: refused('UNKNOWN'),
};

const EXPECTED_OF_ETCD_3_4: typeof EXPECTED = {
  ...EXPECTED,
  AuthStatus: refused('UNIMPLEMENTED'),
  Downgrade: refused('UNIMPLEMENTED'),
  RoleGrantPermission: refused('FAILED_PRECONDITION'),
  Alarm: WITHOUT_HEADER,
};

const isExtension = ({ path }: Method): boolean => path.startsWith('/relevo.v1.');

/** One test calls all methods, because a result depends on the calls before it. */
async function expectResults(
  address: string,
  expectedOf: (method: Method) => object | undefined,
): Promise<void> {
  for (const method of ALL_METHODS) {
    const results = await resultsAt(address, method);
    const expected = results.map(() => expectedOf(method) ?? ANSWERED);
    expect({ [method.name]: results.map(outlineOf) }).toEqual({ [method.name]: expected });
    for (const result of results) {
      if ('code' in result) expect(result.code).toMatch(/^(?!malformed$)[a-z0-9-]+$/);
    }
  }
}

const withId = (id: string): Headers => ({ 'relevo-request-id': id });
const expectAll = (results: Result[], wanted: object): void =>
  expect(results).toMatchObject(results.map(() => wanted));

describe("the table of methods on Relevo's nodes", () => {
  test('each method gives its result on every way', async () => {
    // FindRevision needs a history that no other test has compacted.
    const { endpoint } = await ownCluster({ nodes: 1 });
    await expectResults(endpoint, ({ name }) => EXPECTED[name]);
  });
});

needsEtcd('the table of methods in front of etcd', () => {
  const overEtcd = async () => (await proxyBefore(await sharedEtcd({ members: 1 }))).endpoint;
  const expected = ETCD_VERSION.startsWith('3.4.') ? EXPECTED_OF_ETCD_3_4 : EXPECTED;
  const writes = ALL_METHODS.filter((method) => method.route === 'write' && !isExtension(method));

  test('each method gives its result on every way', async () =>
    expectResults(await overEtcd(), (method) =>
      isExtension(method) ? refused('UNIMPLEMENTED') : expected[method.name],
    ));

  test.each([...writes, METHODS.Txn])('a request id on $name is refused', async (method) => {
    expectAll(await resultsAt(await overEtcd(), method, withId('1:1')), {
      outcome: 'refused',
      message: expect.stringContaining('relevo-request-id') as string,
    });
  });
});

describe('a request id', () => {
  const ofProxy = ALL_METHODS.filter(({ route }) => route === 'proxy');

  test.each(['', '7', '7:0', '0:1', 'a:b', '1:1:1', '9007199254740993:1'])(
    'that is %j is refused',
    async (id) => {
      expectAll(await resultsAt(await overNodes(), METHODS.Put, withId(id)), {
        status: status.INVALID_ARGUMENT,
        outcome: 'refused',
        message: expect.stringContaining('SESSION:SEQUENCE') as string,
      });
    },
  );

  test('of an ended session is refused for good', async () => {
    const put = encode(METHODS.Put.request, { key: 'k' });
    expect(await overGrpc(await overNodes(), METHODS.Put, put, withId('99999999:1'))).toMatchObject(
      {
        status: status.FAILED_PRECONDITION,
        outcome: 'refused',
        code: 'session-expired',
      },
    );
  });

  test.each(ofProxy)('on $name, which the proxy answers, is refused', async (method) => {
    expectAll(await resultsAt(await overNodes(), method, withId('1:1')), {
      status: status.INVALID_ARGUMENT,
      message: expect.stringContaining("can't be repeated safely") as string,
    });
  });
});
