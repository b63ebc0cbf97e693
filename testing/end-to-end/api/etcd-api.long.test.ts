/** etcd's API as a gRPC client sees it: the behaviour that `etcdctl` does not show. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { decode, encode } from '#core/protobuf/index.js';
import * as messages from '#proto/generated/messages.js';
import { ClientConnection } from '#runtime/rpc/envelope/index.js';
import type { KeyValue } from '../../generated/etcd/kv.js';
import {
  DeleteRangeRequest,
  KVClient,
  LeaseClient,
  MaintenanceClient,
  PutRequest,
  RangeRequest,
  RangeRequest_SortOrder as SortOrder,
  WatchClient,
  WatchCreateRequest,
  WatchCreateRequest_FilterType as Filter,
  type HashKVResponse,
  type LeaseKeepAliveResponse,
  type RangeResponse,
  type RangeStreamResponse,
  type RequestOp,
  type WatchRequest,
  type WatchResponse,
} from '../../generated/etcd/rpc.js';
import { afterTest, emptyCluster, until, type Fixture } from '../fixture.js';
import { call, openClient, postTo } from './calls.js';

const VALUE = 'x'.repeat(500_000);
const VALUES = 12;
const LARGEST_ID = '9223372036854775807';

const everything = (of: Partial<RangeRequest> = {}): RangeRequest => ({
  ...RangeRequest.decode(new Uint8Array(0)),
  key: Buffer.from('mb/'),
  rangeEnd: Buffer.from('mb0'),
  ...of,
});
const keysOf = (kvs: readonly KeyValue[]): string[] => kvs.map(({ key }) => String(key));
const keyAt = (at: number): string => `mb/${String(at).padStart(2, '0')}`;
const ALL = Array.from({ length: VALUES }, (_, at) => keyAt(at));

describe("etcd's API", () => {
  let fixture: Fixture;
  let endpoint: string;
  beforeEach(async () => {
    fixture = await emptyCluster({ nodes: 1 });
    ({ endpoint } = fixture);
  });
  const post = (path: string, body: object, headers = {}) => postTo(endpoint, path, body, headers);

  test('a range larger than 4 MiB comes in one answer, in any order, and as a stream', async () => {
    const client = await fixture.connect();
    for (const key of ALL) await client.put(key, VALUE);
    const kv = openClient(KVClient, endpoint);
    const range = (of?: Partial<RangeRequest>): Promise<RangeResponse> =>
      call((done) => kv.range(everything(of), done));
    const all = await range();
    expect([keysOf(all.kvs), all.count, all.more]).toEqual([ALL, VALUES, false]);
    expect(all.kvs.every(({ value }) => value.length === VALUE.length)).toBe(true);
    const last = await range({ sortOrder: SortOrder.DESCEND, limit: 1 });
    expect([keysOf(last.kvs), last.count, last.more]).toEqual([ALL.slice(-1), VALUES, true]);

    const parts: RangeStreamResponse[] = [];
    for await (const part of kv.rangeStream(everything({ limit: 10 }))) {
      parts.push(part as RangeStreamResponse);
    }
    const responses = parts.flatMap(({ rangeResponse }) => rangeResponse ?? []);
    expect(responses.length).toBeGreaterThan(1);
    expect(responses.flatMap(({ kvs }) => keysOf(kvs))).toEqual(ALL.slice(0, 10));
    expect(responses.map(({ header }) => header?.revision ?? 0)).toEqual([
      ...responses.slice(1).map(() => 0),
      all.header?.revision,
    ]);
    expect(responses.at(-1)).toMatchObject({ count: VALUES, more: true });
    const sorted = kv.rangeStream(everything({ sortOrder: SortOrder.DESCEND }));
    const refused = new Promise((resolve) => sorted.once('error', resolve));
    sorted.resume();
    expect(await refused).toMatchObject({ code: status.UNIMPLEMENTED });
  });

  test('a stream of keep-alives ends after its last answer; a lease that has ended has the time 0', async () => {
    const leases = openClient(LeaseClient, endpoint);
    const { ID } = await call<{ ID: string }>((done) =>
      leases.leaseGrant({ ID: '77', TTL: 30 }, done),
    );
    const stream = leases.leaseKeepAlive();
    for (const lease of [ID, '78', '-5']) stream.write({ ID: lease });
    stream.end();
    const answers: LeaseKeepAliveResponse[] = [];
    for await (const answer of stream) answers.push(answer as LeaseKeepAliveResponse);
    const times = answers.map(({ ID: lease, TTL }) => [Number(lease), TTL]);
    expect(times.sort(([a = 0], [b = 0]) => a - b)).toEqual([
      [-5, 0],
      [77, 30],
      [78, 0],
    ]);
  });

  test.each(['9223372036854775807', '-9223372036854775808', '72057594037928013'])(
    'the lease %s keeps all 64 bits, also in the gateway',
    async (ID) => {
      const key = btoa(`leased/${ID}`);
      const neighbour = String(BigInt(ID) ^ 1n);
      const granted = await call((done) =>
        openClient(LeaseClient, endpoint).leaseGrant({ ID, TTL: 60 }, done),
      );
      expect(granted).toMatchObject({ ID });
      expect(await post('kv/put', { key, lease: neighbour })).toMatchObject({ http: 404 });
      expect(await post('kv/put', { key, lease: ID })).toMatchObject({ http: 200 });
      expect(await post('kv/range', { key, limit: '9223372036854775807' })).toMatchObject({
        kvs: [{ lease: ID }],
      });
      expect(await post('lease/leases', {})).toMatchObject({
        leases: expect.arrayContaining([{ ID }]) as unknown,
      });
      expect(await post('lease/keepalive', { ID })).toMatchObject({ result: { ID, TTL: '60' } });
      expect(await post('lease/revoke', { ID })).toMatchObject({ http: 200 });
      expect(await post('kv/range', { key })).not.toHaveProperty('kvs');
    },
  );

  describe('watches', () => {
    type Asked = NonNullable<WatchRequest['requestUnion']>;

    /** A stream whose responses are taken one at a time. */
    function watching(): {
      ask: (asked: Asked) => void;
      next: () => Promise<WatchResponse>;
      end: () => void;
    } {
      const stream = openClient(WatchClient, endpoint).watch();
      stream.on('error', () => undefined);
      const responses = stream[Symbol.asyncIterator]();
      return {
        ask: (requestUnion) => stream.write({ requestUnion }),
        next: async () => (await responses.next()).value as WatchResponse,
        end: () => stream.cancel(),
      };
    }

    const create = (of: Partial<WatchCreateRequest>): Asked => ({
      $case: 'createRequest',
      value: { ...WatchCreateRequest.decode(new Uint8Array(0)), ...of },
    });
    const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();
    const shown = ({ watchId, events }: WatchResponse): string =>
      `${watchId}: ${events
        .map(
          ({ type, kv, prevKv }) =>
            `${type}${textOf(kv?.key)}=${textOf(kv?.value)}<${textOf(prevKv?.value)}`,
        )
        .join()}`;

    test('several on one stream, from now and from the past, with filters and the pairs before', async () => {
      const client = await fixture.connect();
      const { revision } = await client.put('e/1', 'a');
      const { ask, next, end } = watching();
      const key = Buffer.from('e/');
      const rangeEnd = Buffer.from('e0');

      ask(create({ key, rangeEnd, prevKv: true }));
      expect(await next()).toMatchObject({ watchId: '0', created: true, header: { revision } });
      ask(create({ key: Buffer.from('e/1'), startRevision: revision, filters: [Filter.NODELETE] }));
      expect(await next()).toMatchObject({ watchId: '1', created: true });
      expect(shown(await next())).toBe('1: 0e/1=a<');
      await client.txn({
        success: [
          { kind: 'put', key: 'e/2', value: 'b' },
          { kind: 'delete', key: 'e/1' },
        ],
      });
      expect(shown(await next())).toBe('0: 0e/2=b<,1e/1=<a');

      ask({ $case: 'progressRequest', value: {} });
      expect(await next()).toMatchObject({
        watchId: '-1',
        header: { revision: revision + 1 },
        events: [],
      });
      ask({ $case: 'cancelRequest', value: { watchId: '1' } });
      expect(await next()).toMatchObject({ watchId: '1', canceled: true, compactRevision: 0 });
      // etcd's Go client cancels a watch again that the server has ended. That must not end a later one.
      ask(create({ key }));
      expect(await next()).toMatchObject({ watchId: '2', created: true });

      // The progress of all includes watches that begin before the answer.
      for (let asked = 1; asked <= 5; asked += 1) {
        ask({ $case: 'progressRequest', value: {} });
        await pause(1);
        ask(create({ key }));
        const answers = [await next(), await next()];
        const progress = answers.find(({ watchId }) => watchId === '-1');
        expect(progress?.header?.revision).toBe(revision + 1);
      }
      end();

      // A future revision that a client waits for must not become the revision of the cluster.
      const future = watching();
      future.ask(create({ key, startRevision: 1e15 }));
      future.ask({ $case: 'progressRequest', value: {} });
      expect(await future.next()).toMatchObject({
        created: true,
        header: { revision: revision + 1 },
      });
      // As in etcd, a stream has no progress while one of its watches has not begun.
      future.ask({ $case: 'cancelRequest', value: { watchId: '0' } });
      expect(await future.next()).toMatchObject({
        canceled: true,
        header: { revision: revision + 1 },
      });
      future.end();
    });

    test('refusals and compactions are reported as etcd reports them', async () => {
      const client = await fixture.connect();
      const { ask, next, end } = watching();
      const key = Buffer.from('c');
      ask(create({ key, rangeEnd: Buffer.from('b') }));
      expect(await next()).toMatchObject({
        watchId: '-1',
        created: true,
        canceled: true,
        cancelReason: 'mvcc: watcher range is empty',
      });
      ask(create({ key, watchId: LARGEST_ID }));
      expect(await next()).toMatchObject({ watchId: LARGEST_ID, created: true, canceled: false });
      ask(create({ key, watchId: LARGEST_ID }));
      expect((await next()).cancelReason).toMatch(/duplicate watch ID/);

      const { revision } = await client.put('d', '1');
      await call((done) =>
        openClient(KVClient, endpoint).compact({ revision, physical: true }, done),
      );
      ask(create({ key, startRevision: 1 }));
      expect(await next()).toMatchObject({ created: true });
      expect(await next()).toMatchObject({ canceled: true, compactRevision: revision });
      end();
    });
  });

  test('the hash of the data is that of a revision', async () => {
    const maintenance = openClient(MaintenanceClient, endpoint);
    const hashAt = (revision: number): Promise<HashKVResponse> =>
      call((done) => maintenance.hashKv({ revision }, done));
    const before = await hashAt(0);
    expect(before.hash).toBeGreaterThan(0);
    const value = { key: Buffer.from('hashed'), value: Buffer.from('1') };
    await call((done) =>
      openClient(KVClient, endpoint).put(
        { ...PutRequest.decode(new Uint8Array()), ...value },
        done,
      ),
    );
    expect((await hashAt(0)).hash).not.toBe(before.hash);
    expect(await hashAt(before.hashRevision)).toMatchObject({ hash: before.hash });
  });

  test('an invalid login does not crash the proxy', async () => {
    for (const path of ['kv/range', 'lease/keepalive']) {
      const { port, hostname: host } = new URL(`http://${endpoint}`);
      const socket = connect({ host, port: Number(port) });
      const answered = once(socket, 'data');
      socket.write(
        `POST /v3/${path} HTTP/1.1\r\nhost: here\r\nauthorization: a\tb\r\ncontent-length: 8\r\n\r\n{"ID":1}`,
      );
      expect(String((await answered)[0])).toMatch(/^HTTP\/1.1 \d+/);
      socket.destroy();
    }
    expect((await fetch(`http://${endpoint}/version`)).status).toBe(200);
  });

  test('the JSON gateway has the same services on the same port', async () => {
    const key = Buffer.from('j/1').toString('base64');
    const value = Buffer.from('json').toString('base64');

    expect(await post('kv/put', { key, value })).toMatchObject({ http: 200 });
    const range = { key, rangeEnd: Buffer.from('j0').toString('base64'), sort_order: 'DESCEND' };
    expect(await post('kv/range', range)).toMatchObject({
      http: 200,
      count: '1',
      kvs: [{ key, value, version: '1' }],
    });
    expect(await post('lease/revoke', { ID: '4711' })).toMatchObject({
      http: 404,
      code: 5,
      message: 'etcdserver: requested lease not found',
    });
    expect(await post('kv/range', { key: 'no base64!' })).toMatchObject({ http: 400 });
    expect(await post('kv/nothing', {})).toMatchObject({ http: 404 });
    const fromPage = { origin: 'http://elsewhere.example' };
    expect(await post('kv/put', { key, value }, fromPage)).toMatchObject({ http: 403 });
    expect(await post('lease/keepalive', { ID: '1' })).toMatchObject({ result: { ID: '1' } });
    const name = Buffer.from('boss').toString('base64');
    expect(await post('election/campaign', { name, value })).toMatchObject({ http: 200 });
    const observed = await fetch(`http://${endpoint}/v3/election/observe`, {
      method: 'POST',
      body: JSON.stringify({ name }),
    });
    const part = await observed.body?.getReader().read();
    expect(JSON.parse(Buffer.from(part?.value as Uint8Array).toString())).toMatchObject({
      result: { kv: { value } },
    });
    const version = await fetch(`http://${endpoint}/version`);
    expect(await version.json()).toMatchObject({ etcdserver: '3.7.4' });
  });
});

/**
 * Watches of etcd's API, for revisions that the nodes send in several messages.
 * No further write follows such a revision.
 */
describe('a revision in several messages', () => {
  let endpoint: string;

  /** Opens these watches on one stream. Returns a function that waits for the next response. */
  async function watch(
    ...wanted: Partial<WatchCreateRequest>[]
  ): Promise<() => Promise<WatchResponse>> {
    const stream = openClient(WatchClient, endpoint)
      .watch()
      .on('error', () => undefined);
    afterTest(() => stream.cancel());
    const responses = stream[Symbol.asyncIterator]();
    const next = async (): Promise<WatchResponse> =>
      (await responses.next()).value as WatchResponse;
    for (const fields of wanted) {
      const value = { ...WatchCreateRequest.decode(NO_BYTES), ...fields };
      stream.write({ requestUnion: { $case: 'createRequest', value } });
      expect(await next()).toMatchObject({ created: true, canceled: false });
    }
    return next;
  }

  const put = (key: string, valueBytes: number): RequestOp => {
    const value = {
      ...PutRequest.decode(NO_BYTES),
      key: Buffer.from(key),
      value: Buffer.alloc(valueBytes),
    };
    return { request: { $case: 'requestPut', value } };
  };

  const remove = (keys: Partial<DeleteRangeRequest>): RequestOp => {
    const value = { ...DeleteRangeRequest.decode(NO_BYTES), ...keys };
    return { request: { $case: 'requestDeleteRange', value } };
  };

  /** Makes one revision. */
  function write(...success: RequestOp[]): Promise<unknown> {
    const client = openClient(KVClient, endpoint);
    return call((done) => client.txn({ compare: [], success, failure: [] }, done));
  }

  const prefix = (name: string) => ({
    key: Buffer.from(`${name}/`),
    rangeEnd: Buffer.from(`${name}0`),
  });
  const changedKeys = ({ events }: WatchResponse): string[] =>
    events.map(({ kv }) => String(kv?.key));

  beforeEach(async () => {
    ({ endpoint } = await emptyCluster({ nodes: 1 }));
  });

  test('a watch of the first, a middle or the last key gets one whole response, also with `fragment`', async () => {
    const keys = ['one/a', 'one/b', 'one/c'];
    const next = await watch(
      ...[false, true].flatMap((fragment) =>
        keys.map((key) => ({ key: Buffer.from(key), fragment })),
      ),
    );
    await write(...keys.map((key) => put(key, 200_000)));
    const responses = await Promise.all([...keys, ...keys].map(next));
    responses.sort((a, b) => Number(a.watchId) - Number(b.watchId));
    expect(responses.map(changedKeys)).toEqual([...keys, ...keys].map((key) => [key]));
    expect(responses.filter(({ fragment }) => fragment)).toEqual([]);
  });

  test('so does a watch whose filter leaves out the rest of the revision', async () => {
    await write(put('filter/a', 1));
    const next = await watch({ ...prefix('filter'), filters: [Filter.NOPUT], fragment: true });
    await write(
      remove({ key: Buffer.from('filter/a') }),
      put('filter/b', 200_000),
      put('filter/c', 200_000),
    );
    const response = await next();
    expect([changedKeys(response), response.fragment]).toEqual([['filter/a'], false]);
  });

  // etcd's Go client drops the responses of other watches that come between two fragments.
  test('the fragments of one watch follow each other, and each fits into a message', async () => {
    const keys = Array.from({ length: 9 }, (_, at) => `large/${at + 10}`);
    for (const key of keys) await write(put(key, 500_000));
    const wanted = { ...prefix('large'), prevKv: true, fragment: true };
    const next = await watch(wanted, wanted);
    await write(remove(prefix('large')));
    const whole: string[][] = [];
    while (whole.length < 2) {
      const fragments = [await next()];
      while (fragments.at(-1)?.fragment === true) fragments.push(await next());
      expect(new Set(fragments.map(({ watchId }) => watchId)).size).toBe(1);
      whole.push(fragments.flatMap(changedKeys));
    }
    expect(whole).toEqual([keys, keys]);
  });
});

const WATCHES = 9_000;
/** Only every n-th key is changed. */
const STEP = 450;

/** More watches than a connection may have unanswered requests (8,192): they begin, and move, in turns. */
describe('many watches', () => {
  test("1,000 watches of etcd's API get a value of a megabyte", async () => {
    const { endpoint } = await emptyCluster({ nodes: 1 });
    const connection = new ClientConnection(endpoint);
    const [key, value] = [Buffer.from('large'), Buffer.alloc(1_000_000, 'v')];
    let [created, events] = [0, 0];
    const stream = connection.open('/etcdserverpb.Watch/Watch', {
      received: (message) => {
        const response = decode(messages.WatchResponse, message);
        if (response.created) created += 1;
        events += response.events.length;
      },
      ended: () => undefined,
    });
    try {
      const request = encode(messages.WatchRequest, { createRequest: { key } });
      for (let count = 0; count < 1_000; count++) stream.write(request, null);
      await until('all watches are created', () => created === 1_000);
      await connection.call('/etcdserverpb.KV/Put', encode(messages.PutRequest, { key, value }));
      await until('each watch has the value', () => events >= 1_000, 60_000);
    } finally {
      connection.destroy('the test is over');
    }
    expect(events).toBe(1_000);
  });

  test('all watches go on when the node that serves them restarts', async () => {
    const { cluster, connect } = await emptyCluster({ nodes: 1 });
    const client = await connect();
    const seen = new Map<string, string[]>();
    let begun = 0;
    const follow = async (key: string): Promise<void> => {
      const changes: string[] = [];
      seen.set(key, changes);
      const watch = client.watch(key);
      await watch.next();
      begun += 1;
      for await (const message of watch) {
        for (const change of message.changes) {
          changes.push(change.kind === 'put' ? change.pair.text : 'deleted');
        }
      }
    };
    const ended = Promise.all(Array.from({ length: WATCHES }, (_, at) => follow(`key/${at}`)));
    ended.catch(() => undefined);
    await until('all watches have begun', () => begun === WATCHES, 60_000);

    const changed = Array.from({ length: WATCHES / STEP }, (_, at) => `key/${at * STEP}`);
    const put = (value: string) => Promise.all(changed.map((key) => client.put(key, value)));
    const all = (...values: string[]) => changed.map((key) => [key, values]);
    const shown = () => changed.map((key) => [key, seen.get(key)]);
    const arrived = (count: number) => () =>
      changed.every((key) => (seen.get(key)?.length ?? 0) >= count);
    await put('1');
    await until('each watch has its change', arrived(1), 60_000);
    await cluster.kill('ada');
    await cluster.start('ada');
    await cluster.waitUntilReady();
    await put('2');
    await until('each watch has its second change', arrived(2), 60_000);

    expect(shown()).toEqual(all('1', '2'));
  }, 240_000);
});
