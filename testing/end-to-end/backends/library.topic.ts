/** Keys, watches, leases, locks and retries of the library. Each test has its own keys. */
import { onBothBackends, openRelay } from '../etcd-fixture.js';
import { until } from '../fixture.js';
import { takeChanges } from './changes.js';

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
      const leasesBefore = await client.lease.list();
      expect([
        await client.expire('hits', 60),
        await client.cas('hits', 1, 2, { ttl: 60 }),
      ]).toEqual([false, false]);
      expect(await client.lease.list()).toEqual(leasesBefore);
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
      // etcd keeps the leases that the key has left.
      for (const { lease } of await client.lease.list()) await client.lease.revoke(lease);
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
