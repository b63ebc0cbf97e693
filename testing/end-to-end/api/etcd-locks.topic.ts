/**
 * etcd's services Lock and Election, which the clients for Java and Rust use: in front of Relevo's nodes,
 * and of an etcd cluster.
 */
import { makeClientConstructor, status, type Client, type ServiceDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import type {
  CampaignResponse,
  ElectionClient,
  LeaderResponse,
} from '../../generated/etcd/election.js';
import type { LockClient, LockResponse } from '../../generated/etcd/lock.js';
import { ETCD_FILES, protoDirectory } from '#runtime/telemetry/index.js';
import { Connection } from '../../etcd/connection.js';
import { needsEtcd, proxyBefore, sharedEtcd } from '../etcd-fixture.js';
import { afterTest, emptyCluster, until } from '../fixture.js';
import { call, openClient, postTo } from './calls.js';

const LARGEST_LEASE = String(2n ** 63n - 1n);
const LOADED = loadSync([...ETCD_FILES], { includeDirs: [protoDirectory()], longs: String });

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
