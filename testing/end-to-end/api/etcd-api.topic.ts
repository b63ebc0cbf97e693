/** etcd's API as a gRPC client sees it: the behaviour that `etcdctl` does not show. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import type { KeyValue } from '../../generated/etcd/kv.js';
import {
  KVClient,
  LeaseClient,
  RangeRequest,
  RangeRequest_SortOrder as SortOrder,
  MaintenanceClient,
  PutRequest,
  type HashKVResponse,
  type LeaseKeepAliveResponse,
  type RangeResponse,
  type RangeStreamResponse,
  WatchClient,
  WatchCreateRequest,
  WatchCreateRequest_FilterType as Filter,
  type WatchRequest,
  type WatchResponse,
} from '../../generated/etcd/rpc.js';
import { emptyCluster, type Fixture } from '../fixture.js';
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
