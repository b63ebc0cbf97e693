/** What the library promises on both back ends, also through failovers. */
import { once } from 'node:events';
import fc from 'fast-check';
import type { Change, Mirror, Relevo } from '#library/index.js';
import type { ClusterProcess } from '#tools/cluster/index.js';
import { Connection } from '../../etcd/connection.js';
import { leaderAmong } from '../../etcd/metrics.js';
import { Relay } from '../../etcd/relay.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import {
  backendAt,
  needsEtcd,
  onBothBackends,
  openRelay,
  proxyBefore,
  ROOT,
  sharedEtcd,
  spawnProxy,
  type Backend,
} from '../etcd-fixture.js';
import { afterTest, leaderOf, ownCluster, sharedCluster, until, type Fixture } from '../fixture.js';
import { takeChanges } from './changes.js';

/** For a test that lists the leases: etcd keeps a lease that its key has left. */
async function revokeLeases(client: Relevo): Promise<void> {
  // A lease may expire before it is revoked.
  await Promise.allSettled(
    (await client.lease.list()).map(({ lease }) => client.lease.revoke(lease)),
  );
}

/** Keys, watches, leases, locks and retries of the library. Each test has its own keys. */
describe('the library', () =>
  onBothBackends((sharedBackend) => {
    test('puts, reads and deletes a binary key', async () => {
      const { connect } = await sharedBackend();
      const client = await connect();
      const key = Uint8Array.of(1, 0, 0xff);
      const { revision } = await client.put(key, 'old');
      expect((await client.put(key, 'new', { returnPrevious: true })).previous?.text).toBe('old');
      expect((await client.get(key, { revision }))?.text).toBe('old');
      expect(await client.getWithMeta(key)).toMatchObject({
        linearizable: true,
        pair: { version: 2 },
      });
      expect(await client.getWithMeta(key, { consistency: 'stale' })).toMatchObject({
        linearizable: false,
      });
      expect(await client.delete(key, { once: true })).toMatchObject({ deleted: 1 });
      expect(await client.get(key)).toBeNull();
    });

    test('reads large values, alone and as a range in parts', async () => {
      const { connect } = await sharedBackend();
      const client = await connect();
      const value = 'x'.repeat(300_000);
      const keys = Array.from({ length: 20 }, (_, at) => `large/${10 + at}`);
      await Promise.all(keys.map((key) => client.put(key, value)));
      expect((await client.get('large/10'))?.value.length).toBe(value.length);
      const { pairs, count } = await client.range({ prefix: 'large/' });
      expect([count, pairs.map(({ keyText }) => keyText)]).toEqual([20, keys]);
      const firsts: boolean[] = [];
      await client.range(
        { prefix: 'large/' },
        { onPart: ({ isFirst }) => void firsts.push(isFirst) },
      );
      expect([firsts.length > 8, firsts.lastIndexOf(true)]).toEqual([true, 0]);
      expect(
        (await client.delete({ prefix: 'large/' }, { returnPrevious: true })).previous,
      ).toHaveLength(20);
    });

    test('a transaction takes the branch of its comparison', async () => {
      const { connect } = await sharedBackend();
      const client = await connect();
      const create = () =>
        client.txn({
          compares: [{ key: 'txn', target: 'createRevision', result: 'equal', value: 0 }],
          success: [{ kind: 'put', key: 'txn', value: 'v' }],
          failure: [{ kind: 'range', key: 'txn' }],
        });
      expect(await create()).toMatchObject({ succeeded: true, results: [{ kind: 'put' }] });
      expect(await create()).toMatchObject({
        succeeded: false,
        results: [{ pairs: [{ version: 1 }] }],
      });
    });

    test('an update under a lock keeps the lease of its key', async () => {
      const client = await (await sharedBackend()).connect();
      const { lease } = await client.lease.grant(600);
      expect(await client.cas('stock', 3, 2)).toBe(false);
      expect(await client.cas('stock', null, 3, { lease })).toBe(true);
      expect(await client.lock('till', (lock) => client.increment('stock', -1, { lock }))).toBe(2);
      expect(await client.get('stock')).toMatchObject({ text: '2', lease });
      await client.lease.revoke(lease);
    });

    test('a time to live is set, kept, renewed and removed by its key', async () => {
      const client = await (await sharedBackend()).connect();
      const minutesLeft = async () =>
        Math.ceil(((await client.timeToLive('hits')) ?? 0) / 600) * 10;
      await revokeLeases(client);
      expect([
        await client.expire('hits', 60),
        await client.cas('hits', 1, 2, { ttl: 60 }),
      ]).toEqual([false, false]);
      expect(await client.lease.list()).toEqual([]);
      await client.increment('hits', 1, { ttl: 600 });
      await client.increment('hits', 1, { ttl: 6_000 });
      expect([await client.cas('hits', 2, 3), await minutesLeft()]).toEqual([true, 10]);
      expect([await client.expire('hits', 1_200), await minutesLeft()]).toEqual([true, 20]);
      const lock = await client.lock('meter');
      expect(await client.cas('hits', 2, 4, { lock })).toBe(false);
      await lock.release();
      await expect(client.cas('hits', 3, 4, { lock })).rejects.toMatchObject({ code: 'not-owner' });
      await client.put('hits', 'many');
      expect(await minutesLeft()).toBe(Infinity);
      await expect(client.increment('hits')).rejects.toMatchObject({
        code: 'wrong-value',
        outcome: 'refused',
      });
    });

    test('errors have the same codes', async () => {
      const { connect } = await sharedBackend();
      const client = await connect();
      const calls = {
        'lease-not-found': () => client.put('k', 'v', { lease: 4711 }),
        'key-not-found': () => client.put('missing', 'v', { keepLease: true }),
        'revision-in-future': () => client.get('k', { revision: 2 ** 40 }),
        'too-large': () => client.put('k', 'x'.repeat(3_000_000)),
        'user-not-found': () => client.auth.removeUser('nobody'),
      };
      for (const [code, call] of Object.entries(calls)) {
        await expect(call()).rejects.toMatchObject({ code, outcome: 'refused' });
      }
    });

    test('a watch that is read late brings each change in order', async () => {
      const { connect } = await sharedBackend();
      const client = await connect();
      const watch = client.watch('watched', { previous: true });
      await watch.next();
      const values = Array.from({ length: 30 }, (_, at) => String(at));
      for (const value of values) await client.put('watched', value);
      await client.delete('watched');
      const changes = await takeChanges(watch, 31);
      expect(changes.map(({ previous }) => previous?.text)).toEqual([undefined, ...values]);
    });

    test('a key has time left until it expires, and undo takes a wrong ttl back', async () => {
      const { connect, relevo } = await sharedBackend();
      const client = await connect();
      await client.put('short', 'permanent');
      const { revision } = await client.put('short', 'wrong', { ttl: 0.5 });
      await until('the key has expired', async () => {
        const seconds = await client.timeToLive('short');
        expect(seconds).not.toBe(0);
        return seconds === null;
      });
      expect(await relevo('undo', 'short', '--rev', String(revision), '--yes')).toMatchObject({
        status: 0,
      });
      expect(await client.get('short')).toMatchObject({ text: 'permanent', lease: 0 });
    });

    test('a lease is listed, renewed and revoked with its keys', async () => {
      const { connect } = await sharedBackend();
      const client = await connect();
      await revokeLeases(client);
      const { lease } = await client.lease.grant(600);
      for (const key of ['leased/b', 'leased/a']) await client.put(key, 'v', { lease });
      expect(await client.lease.list()).toMatchObject([{ lease, ttl: 600 }]);
      expect(await client.lease.keepAliveOnce(lease)).toBe(600);
      const status = await client.lease.timeToLive(lease, { keys: true });
      expect(status?.keys.map((key) => Buffer.from(key).toString())).toEqual([
        'leased/a',
        'leased/b',
      ]);
      await client.lease.revoke(lease);
      expect([await client.get('leased/a'), await client.lease.timeToLive(lease)]).toEqual([
        null,
        null,
      ]);
      await expect(client.lease.keepAliveOnce(lease)).rejects.toMatchObject({
        code: 'lease-not-found',
      });
    });

    test('a lock has one owner at a time', async () => {
      const { connect } = await sharedBackend();
      const [first, second] = [await connect(), await connect()];
      const held = await first.lock('lock');
      expect(await second.tryLock('lock')).toBeNull();
      expect((await second.get(held.key))?.text).toMatch(/^\S+ pid \d+$/);
      const [next] = await Promise.all([second.lock('lock'), held.release()]);
      expect(next.revision).toBeGreaterThan(held.revision);
      await next.release();
    });

    test('a lock and an election see only their own candidates', async () => {
      const client = await (await sharedBackend()).connect();
      await client.lock('web/cron');
      expect(await client.election('web').leader()).toBeNull();
      const { lease } = await client.election('web').campaign('ada');
      await client.lock('web/mail');
      expect(await client.tryLock('web')).toBeNull();
      expect(await client.election('web').leader()).toMatchObject({ text: 'ada', lease });
    });

    test('a client that closes frees its lock and its leadership', async () => {
      const { connect } = await sharedBackend();
      const [first, second] = [await connect(), await connect()];
      await first.lock('closed/lock', { ttl: 600 });
      await first.election('closed/election').campaign('ada', { ttl: 600 });
      await first.close();
      expect(await second.range({ prefix: 'closed/' })).toMatchObject({ count: 0 });
    });

    test('an observer follows an election', async () => {
      const { connect } = await sharedBackend();
      const election = (await connect()).election('election');
      const leadership = await election.campaign('ada');
      const leaders = election.observe();
      expect((await leaders.next()).value).toMatchObject({ text: 'ada' });
      const [next] = await Promise.all([leaders.next(), leadership.proclaim('bob')]);
      expect(next.value).toMatchObject({ text: 'bob' });
      await leadership.release();
      expect(await election.leader()).toBeNull();
    });

    test('a write that is repeated under its request id gets its first answer', async () => {
      const { connect } = await sharedBackend();
      const [first, second] = [await connect(), await connect()];
      const { requestId, revision } = await first.put('repeated', 'v');
      expect(await second.put('repeated', 'v', { requestId })).toMatchObject({ revision });
      expect(await first.get('repeated')).toMatchObject({ version: 1 });
    });

    test('reset connections lose and repeat no write, and no change of a watch', async () => {
      const { connect, endpoint } = await sharedBackend();
      const relay = await openRelay(endpoint);

      const client = await connect({}, relay.address);
      const watch = client.watch('reset');
      await watch.next();
      let count = 0;
      const write = async (): Promise<void> => {
        for (let round = 0; round < 10; round++) {
          await client.put('reset', 'v');
          if (++count % 50 === 0) relay.reset();
        }
      };
      const [changes] = await Promise.all([
        takeChanges(watch, 200),
        ...Array.from({ length: 20 }, write),
      ]);
      const versions = changes.map((change) => change.kind === 'put' && change.pair.version);
      expect(versions).toEqual(Array.from({ length: 200 }, (_, at) => at + 1));
      expect(await client.get('reset')).toMatchObject({ version: 200 });
    });
  }));

const KEYS = ['a', 'b', 'never'] as const;

/** One line for each change. */
const told = (change: Change): string =>
  change.kind === 'delete'
    ? `${change.revision} deleted`
    : `${change.pair.modRevision} ${change.pair.version} ${change.pair.text}`;

/** The same by reading the key at each revision. */
async function readOneByOne(client: Relevo, key: string, from: number, to: number) {
  const lines: string[] = [];
  let last: string | null = null;
  for (let revision = from; revision <= to; revision += 1) {
    const pair = await client.get(key, { revision });
    const line = pair && `${pair.modRevision} ${pair.version} ${pair.text}`;
    if (line !== null && line !== last) lines.push(line);
    if (line === null && last !== null) lines.push(`${revision} deleted`);
    last = line;
  }
  return lines;
}

/** The test needs a cluster that nobody has compacted. */
async function writeHistory({ connect }: Backend): Promise<void> {
  const client = await connect();
  const action = fc.record({ key: fc.constantFrom('a', 'b'), isPut: fc.boolean() });
  for (const [at, { key, isPut }] of fc.sample(action, 60).entries()) {
    if (isPut) await client.put(key, `value ${at}`);
    else await client.delete(key);
  }
}

/** The history of a key, compared with reads of every revision, before and after a compaction. */
describe('the history', () =>
  onBothBackends((sharedBackend, reportsProgress) => {
    test('it is the same as the values at each revision, as far back as they exist', async () => {
      const { connect, endpoint } = await sharedBackend(writeHistory);
      const client = await connect();
      await client.put('a', 'last');
      await client.put('b', 'last');
      const { revision } = await client.delete('b');
      const compare = async (from: number): Promise<void> => {
        for (const key of reportsProgress ? KEYS : ['a']) {
          const history = await client.history(key);
          expect(history).toMatchObject({ revision, from, omitted: 0 });
          // What existed at the last compaction is known too.
          const expected = await readOneByOne(client, key, from, revision);
          // A read can't show a deletion at the compacted revision.
          const lines = history.changes.map(told).filter((line) => line !== `${from} deleted`);
          expect(lines).toEqual(expected);
        }
      };
      await compare(1);
      const missing = await client.history('never').catch((error: unknown) => error);
      expect(missing).toMatchObject(reportsProgress ? { changes: [] } : { code: 'unimplemented' });

      const whole = await client.history('a');
      const newest = await client.history('a', { limit: 3 });
      expect(newest.changes).toEqual(whole.changes.slice(-3));
      expect(newest.omitted).toBe(whole.changes.length - 3);
      const since = revision - 10;
      const late = await client.history('a', { from: since });
      expect(late.from).toBe(since);
      expect(late.changes.map(told)).toEqual(
        whole.changes.map(told).filter((line) => Number.parseInt(line, 10) >= since),
      );

      for (const compacted of [revision - 15, revision]) {
        const url = `http://${endpoint}/v3/kv/compaction`;
        const body = JSON.stringify({ revision: compacted });
        expect(await fetch(url, { method: 'POST', body })).toMatchObject({ ok: true });
        await compare(compacted);
      }
    });
  }));

/** A follower is behind in about one of three rounds. */
const ROUNDS = 30;

async function expectOwnWrites({ endpoint, connect }: Backend | Fixture): Promise<void> {
  const connection = await Connection.open(endpoint);
  afterTest(() => connection.close());
  const library = await connect();
  const key = Buffer.from('own-write');
  let version = 0;
  const put = async (): Promise<number> => {
    version += 1;
    return (await library.put('own-write', 'v')).revision;
  };
  const found = () => ({ kvs: [{ version: String(version) }] });
  for (let round = 0; round < ROUNDS; round++) {
    await put();
    expect(await connection.call('Range', { key, serializable: true })).toMatchObject(found());
    await put();
    expect(await library.get('own-write', { consistency: 'stale' })).toMatchObject({ version });
    // With a revision, this is the second read of etcd's `concurrency.NewSTM`.
    for (const hasRevision of [false, true]) {
      const revision = await put();
      const range = { key, serializable: true, revision: hasRevision ? revision : 0 };
      const response = await connection.call('Txn', { success: [{ request_range: range }] });
      expect(response).toMatchObject({ responses: [{ response_range: found() }] });
    }
  }
  const future = { key, serializable: true, revision: 2 ** 40 };
  await expect(connection.call('Range', future)).rejects.toThrow('future revision');
}

/** The proxy changes the node from read to read, and its clients must not notice that. */
describe('a serializable read sees the put before it', () => {
  needsEtcd('in front of etcd', () => {
    test('with three members', async () => expectOwnWrites(await proxyBefore(await sharedEtcd())));
  });

  test("on three of Relevo's nodes", async () => expectOwnWrites(await sharedCluster()));
});

const CALLERS = 20;
const FAILOVERS = 3;
/** The increments of each caller for each failover. */
const INCREMENTS = IS_FULL_SIZE ? 3 : 1;

/** Starts the dead node again. Resolves with a function that kills the present leader. */
type Heal = () => Promise<() => Promise<unknown>>;

async function expectExactSum(connect: () => Promise<Relevo>, heal: Heal): Promise<void> {
  const clients = await Promise.all(Array.from({ length: CALLERS }, connect));
  const counts: number[] = [];
  for (let failover = 0; failover < FAILOVERS; failover++) {
    const killLeader = await heal();
    // At this count, the other callers have their increments in flight.
    const killAt = counts.length + CALLERS / 4;
    const count = async (client: Relevo): Promise<void> => {
      for (let left = INCREMENTS; left > 0; left--) {
        if (counts.push(await client.increment('counter')) === killAt) await killLeader();
      }
    };
    await Promise.all(clients.map(count));
  }
  const sum = CALLERS * FAILOVERS * INCREMENTS;
  expect(counts.sort((a, b) => a - b)).toEqual(Array.from({ length: sum }, (_, at) => at + 1));
  expect(await clients[0]?.get('counter')).toMatchObject({ text: String(sum), version: sum });
}

/** The library's atomic updates through failovers, and with a lost answer. */
describe('20 callers increase a counter through three failovers', () => {
  test("on Relevo's nodes", async () => {
    const { cluster, connect } = await sharedCluster();
    await expectExactSum(
      () => connect(),
      async () => {
        await sharedCluster();
        const leader = await leaderOf(cluster);
        return () => cluster.kill(leader);
      },
    );
  });

  needsEtcd('in front of etcd', () => {
    test('with three members', async () => {
      const { connect } = await proxyBefore(await sharedEtcd());
      await expectExactSum(
        () => connect(),
        async () => {
          const { members, addresses } = await sharedEtcd();
          const leader = members[await leaderAmong(addresses)];
          if (leader === undefined) throw new Error('the leader is not a member');
          return () => leader.kill();
        },
      );
    });
  });
});

describe('an update whose proxy is lost with the answer', () =>
  needsEtcd('in front of etcd', () => {
    test('ends as unknown, and is not repeated at the next proxy', async () => {
      const etcd = await sharedEtcd();
      const [lost, next] = [await proxyBefore(etcd), await proxyBefore(etcd)];
      const relay = await openRelay(lost.endpoint);
      const observer = await next.connect();
      const client = await next.connect({}, `${relay.address},${next.endpoint}`);
      await client.put('unanswered', 0);
      let runs = 0;
      const outcome = client
        .update('unanswered', (text) => {
          runs += 1;
          relay.dropResponses();
          return Number(text) + 1;
        })
        .catch((error: unknown) => error);
      await until('it is applied', async () => (await observer.get('unanswered'))?.text !== '0');
      relay.close();
      expect(await outcome).toMatchObject({ outcome: 'unknown' });
      expect([runs, await client.get('unanswered')]).toMatchObject([1, { text: '1', version: 2 }]);
    });
  }));

async function expectEqualToStore(mirror: Mirror, writer: Relevo): Promise<void> {
  const { revision } = await writer.put('mirrored/last', 'write');
  await until('the mirror has caught up', () => mirror.revision >= revision);
  const { pairs } = await writer.namespace('mirrored/').range({ all: true });
  expect(mirror.pairs()).toEqual(pairs);
}

/** Returns the first changes that the mirror reports after the compaction. */
async function expectSurvival(
  proxy: { readonly address: string; readonly process: ClusterProcess } | undefined,
  killLeader: () => Promise<unknown> | undefined,
): Promise<string> {
  if (proxy === undefined) throw new Error('there is no proxy');
  const { connect } = backendAt(proxy.address);
  const relay = await openRelay(proxy.address);
  const [writer, reader] = [await connect(), await connect({ proxyOnly: true }, relay.address)];
  for (const key of ['changed', 'deleted', 'same']) await writer.put(`mirrored/${key}`, 1);
  const mirror = await reader.mirror('mirrored/');

  await killLeader();
  await expectEqualToStore(mirror, writer);

  await proxy.process.kill();
  expect(mirror.get('same')).toBe('1');
  await proxy.process.start();
  const laterWriter = await connect({ timeoutMs: 60_000 });
  await expectEqualToStore(mirror, laterWriter);

  // The reader is cut off until the changes that it has missed are compacted.
  relay.close();
  await laterWriter.delete('mirrored/deleted');
  await laterWriter.put('mirrored/changed', 2);
  const { revision } = await laterWriter.put('mirrored/changed', 3);
  const compaction = { method: 'POST', body: JSON.stringify({ revision }) };
  expect((await fetch(`http://${proxy.address}/v3/kv/compaction`, compaction)).ok).toBe(true);
  const changed = once(mirror, 'change');
  const reopened = await Relay.open(proxy.address, Number(relay.address.split(':')[1]));
  afterTest(() => reopened.close());
  const reported = String(await changed);
  await expectEqualToStore(mirror, laterWriter);
  return reported;
}

/** A mirror equals the store after each kind of interruption. The tests in ../lifecycle/ add the restore. */
describe('a mirror follows a failover, a restart of the proxy, and a compaction', () => {
  needsEtcd('in front of etcd', () => {
    test('with three members', async () => {
      const etcd = await sharedEtcd();
      const leader = etcd.members[await leaderAmong(etcd.addresses)];
      const reported = await expectSurvival(await spawnProxy(etcd), () => leader?.kill());
      // These are the differences. A watch would give all three writes.
      expect(reported).toBe('put changed,delete deleted');
    });
  });

  test("on Relevo's nodes", async () => {
    const { cluster } = await sharedCluster();
    const leader = await leaderOf(cluster);
    // A node holds recent changes beyond a compaction, so here the watch may simply continue.
    await expectSurvival(cluster.proxies[0], () => cluster.kill(leader));
  });
});

describe('a mirror whose user loses the right to read', () => {
  test('reports that, and keeps its values until the right returns', async () => {
    const { connect } = await ownCluster({ nodes: 1 });
    const { auth } = await connect();
    await auth.addRole('app');
    await auth.permit('app', 'read', { prefix: 'app/' });
    await auth.addUser('app', 'a password');
    await auth.grantRole('app', 'app');
    await auth.enable(ROOT.password);
    const root = await connect(undefined, { user: ROOT });
    await root.put('app/a', 'allowed');
    const app = await connect(undefined, { user: { name: 'app', password: 'a password' } });
    const mirror = await app.mirror('app/');
    const failed = once(mirror, 'error');
    await root.auth.forbid('app', { prefix: 'app/' });
    await root.put('app/a', 'secret');
    expect(await failed).toMatchObject([{ code: 'permission-denied' }]);
    expect([mirror.get('a'), mirror.isStale]).toEqual(['allowed', true]);

    await Promise.all([once(mirror, 'fresh'), root.auth.permit('app', 'read', { prefix: 'app/' })]);
    expect([mirror.get('a'), mirror.isStale]).toEqual(['secret', false]);
  });
});

describe('a mirror whose proxy has lost its nodes', () => {
  test('is stale until they are back', async () => {
    const { cluster, connect } = await ownCluster({ nodes: 1 });
    const relevo = await connect();
    const mirror = await relevo.mirror('mirrored/');
    const leader = await leaderOf(cluster);
    await Promise.all([once(mirror, 'stale'), cluster.kill(leader)]);
    expect(mirror.isStale).toBe(true);
    await Promise.all([once(mirror, 'fresh'), cluster.start(leader)]);
    await expectEqualToStore(mirror, relevo);
  });
});
