/** The methods of the API, over gRPC and through the JSON gateway, in front of a node and in front of etcd. */
import {
  Client,
  credentials,
  makeClientConstructor,
  Metadata,
  status,
  type ServiceDefinition,
  type ServiceError,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { ALL_METHODS, METHODS, type Method, type MethodName } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import { ETCD_FILES, protoDirectory } from '#runtime/telemetry/index.js';
import { toJson } from '#services/proxy/process/api/gateway/json-responses.js';
import { Connection } from '../../etcd/connection.js';
import type {
  CampaignResponse,
  ElectionClient,
  LeaderResponse,
} from '../../generated/etcd/election.js';
import type { LockClient, LockResponse } from '../../generated/etcd/lock.js';
import { ETCD_VERSION, needsEtcd, ownEtcd, proxyBefore, sharedEtcd } from '../etcd-fixture.js';
import { afterTest, emptyCluster, ownCluster, sharedCluster, until } from '../fixture.js';
import { call, openClient, postTo } from './calls.js';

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
  const stream = client.makeBidiStreamRequest(
    method.path,
    same,
    same,
    Metadata.fromHttp2Headers(headers),
  );
  try {
    return await new Promise<Result>((resolve) => {
      stream.on('data', (response: Buffer) => {
        resolve({ response: JSON.parse(toJson(method.response, response)) as never });
      });
      stream.on('error', ({ code: grpcStatus, details: message, metadata }: ServiceError) => {
        const { 'relevo-outcome': outcome, 'relevo-code': code } = metadata.getMap();
        resolve({ status: grpcStatus, message, outcome, code });
      });
      stream.end(Buffer.from(request));
    });
  } finally {
    stream.cancel();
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

/**
 * Calls each row of the table of methods: over gRPC and through the JSON gateway, in front of a node
 * and in front of etcd.
 */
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

  test('each method gives its result on every way', async () => {
    // The calls change users and roles.
    const { endpoint } = await proxyBefore(await ownEtcd({ members: 1 }));
    await expectResults(endpoint, (method) =>
      isExtension(method) ? refused('UNIMPLEMENTED') : expected[method.name],
    );
  });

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

const LARGEST_LEASE = String(2n ** 63n - 1n);
const LOADED = loadSync([...ETCD_FILES], { includeDirs: [protoDirectory()], longs: String });

/**
 * etcd's services Lock and Election, which the clients for Java and Rust use: in front of Relevo's nodes,
 * and of an etcd cluster.
 */
describe("locks and elections in front of Relevo's nodes", () => {
  testServices(async () => (await emptyCluster({ nodes: 1 })).endpoint);
});

needsEtcd('locks and elections in front of etcd', () => {
  testServices(async () => (await proxyBefore(await sharedEtcd({ members: 1 }))).endpoint);
});

function hexOf(lease: string): string {
  return BigInt(lease).toString(16);
}

function testServices(findAddress: () => Promise<string>): void {
  let address: string;
  let connection: Connection;
  beforeEach(async () => {
    address = await findAddress();
    connection = await Connection.open(address);
    afterTest(() => connection.close());
  });

  const post = (path: string, body: object) => postTo(address, path, body);
  const open = (service: string): Client =>
    openClient(makeClientConstructor(LOADED[service] as ServiceDefinition, service), address);

  async function grant(ID = '0'): Promise<string> {
    const response = await connection.call('LeaseGrant', { ID, TTL: 60 });
    return (response as { readonly ID: string }).ID;
  }

  async function keysBelow(prefix: string): Promise<readonly string[]> {
    const range = { key: Buffer.from(prefix), range_end: Buffer.from(prefix.replace('/', '0')) };
    const { kvs = [] } = (await connection.call('Range', range)) as {
      readonly kvs?: readonly { readonly key: Buffer }[];
    };
    return kvs.map(({ key }) => key.toString());
  }

  test.each(['lock/lock', 'election/campaign'])(
    '%s does not overwrite a key that has the name of its own',
    async (path) => {
      const lease = await grant();
      const pair = { key: btoa(`orders/${hexOf(lease)}`), value: btoa('data') };
      await post('kv/put', pair);
      const response = await post(path, { name: btoa('orders'), lease });
      expect(JSON.stringify(response)).toContain('exists already');
      await post('lease/revoke', { ID: lease });
      expect(await post('kv/range', { key: pair.key })).toMatchObject({
        kvs: [{ ...pair, version: '1' }],
      });
    },
  );

  test('a lock has one owner; the others wait in order, and a cancelled call leaves nothing', async () => {
    const locks = open('v3lockpb.Lock') as LockClient;
    const name = Buffer.from('mutex');
    const [one, two, three] = [await grant(), await grant(), await grant()];
    const lock = (lease: string): Promise<LockResponse> =>
      call((done) => locks.lock({ name, lease }, done));
    const first = await lock(one);
    expect(first.key.toString()).toBe(`mutex/${hexOf(one)}`);
    // The same lease again changes nothing.
    expect((await lock(one)).key).toEqual(first.key);

    const won: string[] = [];
    const second = lock(two).then(({ key }) => won.push(key.toString()));
    await until('the second waits', async () => (await keysBelow('mutex/')).length === 2);
    const cancelled = call((done) => {
      const waiting = locks.lock({ name, lease: three }, done);
      void until('the third waits', async () => (await keysBelow('mutex/')).length === 3).then(() =>
        waiting.cancel(),
      );
    });
    await expect(cancelled).rejects.toMatchObject({ code: status.CANCELLED });
    await until('the third is gone', async () => (await keysBelow('mutex/')).length === 2);
    expect(won).toEqual([]);
    await call((done) => locks.unlock({ key: first.key }, done));
    await second;
    expect(won).toEqual([`mutex/${hexOf(two)}`]);
    expect(await keysBelow('mutex/')).toEqual(won);
  });

  test('an election has one leader, whose values and successor are observed', async () => {
    const elections = open('v3electionpb.Election') as ElectionClient;
    const name = Buffer.from('election');
    const campaign = async (value: string): Promise<CampaignResponse> => {
      const request = { name, lease: await grant(), value: Buffer.from(value) };
      return call((done) => elections.campaign(request, done));
    };
    const leader = (): Promise<LeaderResponse> => call((done) => elections.leader({ name }, done));
    await expect(leader()).rejects.toMatchObject({ details: 'election: no leader' });

    const seen: string[] = [];
    const observed = elections.observe({ name });
    observed.on('data', ({ kv }: LeaderResponse) => seen.push(String(kv?.value)));
    observed.on('error', () => undefined);
    const ada = await campaign('ada');
    expect(String((await leader()).kv?.value)).toBe('ada');
    await until('ada is observed', () => seen.length === 1);
    const bob = campaign('bob');
    await until('bob waits', async () => (await keysBelow('election/')).length === 2);
    const proclaim = { leader: ada.leader, value: Buffer.from('ada 2') };
    await call((done) => elections.proclaim(proclaim, done));
    await until('the new value is observed', () => seen.length === 2);
    await call((done) => elections.resign({ leader: ada.leader }, done));
    await bob;
    await until('bob is observed', () => seen.length === 3);
    expect(seen).toEqual(['ada', 'ada 2', 'bob']);
    observed.cancel();
    const late = call((done) => elections.proclaim(proclaim, done));
    await expect(late).rejects.toMatchObject({ details: 'election: not leader' });
  });

  test('the JSON gateway has both services, and ids of leases stay exact', async () => {
    const [lease, name, value] = [await grant(LARGEST_LEASE), btoa('json'), btoa('ada')];
    const key = btoa(`json/${hexOf(LARGEST_LEASE)}`);
    const header = { revision: expect.stringMatching(/^[1-9]/) as string };
    expect(await post('election/campaign', { name, lease, value })).toMatchObject({
      header,
      leader: { name, key, lease },
    });
    const kv = { key, value, lease };
    expect(await post('election/leader', { name })).toMatchObject({ header, kv });
    expect(await post('lock/lock', { name, lease })).toMatchObject({ header, key });
    expect(await post('lock/unlock', { key })).toMatchObject({ header });
    expect(await keysBelow('json/')).toEqual([]);
  });
}
