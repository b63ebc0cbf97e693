/** What holds for the library and the command only in front of etcd. */
import { setTimeout as sleep } from 'node:timers/promises';
import { credentials } from '@grpc/grpc-js';
import { isReservedLease, RECORDS_PREFIX } from '#core/api/reserved.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { int64Of } from '#core/protobuf/index.js';
import type { PortsDecorator } from '#services/proxy/process/start.js';
import type { EtcdCluster } from '../../bench/etcd/etcd-cluster.js';
import { metricsAt } from '../../etcd/metrics.js';
import { KVClient, RangeRequest, type RangeStreamResponse } from '../../generated/etcd/rpc.js';
import {
  backendAt,
  ETCD_VERSION,
  needsEtcd,
  openRelay,
  ownEtcd,
  proxyBefore,
  sharedEtcd,
  spawnProxy,
  type Backend,
  type EtcdOptions,
} from '../etcd-fixture.js';
import { relevo as command, until } from '../fixture.js';
import { withServiceManager } from '../releases/service-manager.js';
import { takeChanges } from './changes.js';

const ONE_MEMBER = { members: 1 };

async function overEtcd(options: EtcdOptions) {
  const etcd = await sharedEtcd(options);
  return { ...(await proxyBefore(etcd)), etcd, bare: etcd.addresses.join() };
}

const doctor = (environment: Record<string, string>) =>
  command(['doctor', '--as', 'proxy'], { environment });

describe('only in front of etcd', () => {
  needsEtcd('one member', () => {
    test('the records of the proxy are hidden and protected', async () => {
      // The test reads the whole history.
      const { connect } = await proxyBefore(await ownEtcd(ONE_MEMBER));
      const client = await connect();
      await client.put('a', 'v');
      expect(await client.range({ all: true })).toMatchObject({ count: 1 });
      expect(await client.delete({ all: true })).toMatchObject({ deleted: 1 });
      const changes = await takeChanges(client.watch({ all: true }, { from: 1 }), 2);
      expect(changes.map(({ kind }) => kind)).toEqual(['put', 'delete']);
      const record = Buffer.from(`${RECORDS_PREFIX}x`, 'latin1');
      await expect(client.put(record, 'v')).rejects.toThrow('reserved');
      await expect(client.watch(record).next()).rejects.toThrow('reserved');
    });

    test("etcd's API shows neither the records nor the lease of the proxy", async () => {
      const { connect, endpoint, bare } = await overEtcd(ONE_MEMBER);
      await (await connect()).put('a', 'v');
      const post = (address: string, path: string, body = {}) =>
        fetch(`http://${address}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
      const showsLease = async (address: string): Promise<boolean> => {
        const { leases = [] } = (await (await post(address, 'lease/leases')).json()) as {
          leases?: { ID: string }[];
        };
        return leases.some(({ ID }) => isReservedLease(int64Of(BigInt(ID))));
      };
      expect([await showsLease(bare), await showsLease(endpoint)]).toEqual([true, false]);
      const watch = await post(endpoint, 'watch', {
        create_request: { key: btoa(RECORDS_PREFIX) },
      });
      const reader = watch.body?.pipeThrough(new TextDecoderStream()).getReader();
      expect((await reader?.read())?.value).toContain('reserved');
      await reader?.cancel();
    });

    test('without a proxy, the error has the command that starts one', async () => {
      const { connect, bare } = await overEtcd(ONE_MEMBER);
      const advice = `--backend etcd://${bare}`;
      await expect(connect({}, bare)).rejects.toThrow(advice);
      for (const line of ['get a', 'cluster']) {
        const { status, err } = await backendAt(`${bare},${bare}`).relevo(...line.split(' '));
        expect([status, err]).toEqual([2, expect.stringContaining(advice)]);
      }
    });

    test.each(['member replace m0', 'inspect --cluster'])(
      '%s says once that it cannot work',
      async (line) => {
        const { relevo } = await overEtcd(ONE_MEMBER);
        const { status, err } = await relevo(...line.split(' '));
        expect([status, err]).toEqual([2, expect.stringMatching(/^relevo: .*etcd.*\n$/)]);
      },
    );

    test('doctor checks the members in BACKEND', async () => {
      const { bare } = await overEtcd(ONE_MEMBER);
      const { status, out } = await doctor({ BACKEND: `etcd://${bare}` });
      // On a busy host, the doctor warns that it connects slowly.
      expect(status).toBe(/^warn +port/m.test(out) ? 1 : 0);
      expect(out).toContain(`etcd ${ETCD_VERSION}`);
      expect(await doctor({ BACKEND: `etcd://${bare},127.0.0.1:1` })).toMatchObject({ status: 1 });
      expect(await doctor({ BACKEND: 'etcd://127.0.0.1:1' })).toMatchObject({ status: 3 });
    });

    test('a client keeps its lease and its lock when its proxy is cut off', async () => {
      const { connect, endpoint, bare } = await overEtcd(ONE_MEMBER);
      const relay = await openRelay(bare);
      const lonely = await proxyBefore({ addresses: [relay.address] });
      const both = `${lonely.endpoint},${endpoint}`;
      const [holder, renewer] = [await connect({}, both), await connect({}, both)];
      const lock = await holder.lock('lock', { ttl: 60 });
      relay.close();
      expect(await renewer.lease.keepAliveOnce(lock.lease)).toBe(60);
      expect(renewer.peer?.endpoint).toBe(endpoint);
      await until('the holder has moved', () => holder.peer?.endpoint === endpoint);
      expect(lock.signal.aborted).toBe(false);
    });

    test('a proxy and doctor reach a member that needs 3.3 s for each new connection', async () => {
      const { bare } = await overEtcd(ONE_MEMBER);
      const relay = await openRelay(bare);
      relay.silenceMs = 3_300;
      const settings = { BACKEND: `etcd://${relay.address}` };
      const [proxy, { out }] = await Promise.all([
        proxyBefore({ addresses: [relay.address] }, settings),
        doctor(settings),
      ]);
      const client = await proxy.connect();
      expect(await client.get('missing')).toBeNull();
      expect(out).toContain(`etcd ${ETCD_VERSION}`);
    });

    test('after a reset, a client with two proxies gets its answer from the one that has it', async () => {
      const { connect, endpoint, etcd } = await overEtcd(ONE_MEMBER);
      const relay = await openRelay(endpoint);
      const [client, witness] = [
        await connect({}, `${relay.address},${(await proxyBefore(etcd)).endpoint}`),
        await connect(),
      ];
      await client.put('reset', 'first');
      relay.dropResponses();
      const write = client.put('reset', 'second');
      await until('it is applied', async () => (await witness.get('reset'))?.text === 'second');
      relay.reset();
      const { revision } = await write;
      expect(await witness.get('reset')).toMatchObject({ version: 2, modRevision: revision });
    });

    test('a proxy that stops while etcd stalls also answers the writes that wait for their turn', async () => {
      const etcd = await ownEtcd(ONE_MEMBER);
      const [stopping, { connect, endpoint }] = [await spawnProxy(etcd), await proxyBefore(etcd)];
      const client = await connect({ timeoutMs: 60_000 }, `${stopping.address},${endpoint}`);
      await client.put('stall', 'v');
      etcd.members[0]?.pause();
      // One address may have 128 writes at etcd. The others wait in the fair queue.
      const errors = Array.from({ length: 1_000 }, () =>
        client.put('stall', 'v').then(() => null, String),
      );
      await sleep(200);
      const stopped = stopping.process.stop();
      // The stall lasts for longer than the proxy waits for an idle client.
      await sleep(600);
      etcd.members[0]?.resume();
      await stopped;
      expect(new Set(await Promise.all(errors))).toEqual(new Set([null]));
      expect(await client.get('stall')).toMatchObject({ version: 1 + errors.length });
    });

    test('a write in flight at a proxy that dies is unknown, and is not sent again', async () => {
      const { connect, endpoint, etcd } = await overEtcd(ONE_MEMBER);
      const doomed = await spawnProxy(etcd);
      const relay = await openRelay(doomed.address);
      const [client, witness] = [
        await connect({}, `${relay.address},${endpoint}`),
        await connect(),
      ];
      await client.put('doomed', 'first');
      relay.dropResponses();
      relay.refuseNew();
      const write = client.put('doomed', 'second').catch((error: unknown) => error);
      await until('it is applied', async () => (await witness.get('doomed'))?.text === 'second');
      relay.close();
      await doomed.process.kill();
      expect(await write).toMatchObject({ outcome: 'unknown', code: 'session-expired' });
      await client.put('doomed', 'third');
      expect(await witness.get('doomed')).toMatchObject({ version: 3 });
    });

    test('a write over the quota is unknown, because etcd may have applied it', async () => {
      const { connect } = await proxyBefore(
        await ownEtcd({ members: 1, flags: ['--quota-backend-bytes=2000000'] }),
      );
      const client = await connect();
      const fill = async (): Promise<never> => {
        for (;;) await client.put('full', 'x'.repeat(500_000));
      };
      await expect(fill()).rejects.toMatchObject({ code: 'no-space', outcome: 'unknown' });
      expect(await client.delete('full')).toMatchObject({ deleted: 1 });
    });
  });

  needsEtcd('three members', () => {
    test('the command adds, moves and removes a member', async () => {
      const { relevo } = await proxyBefore(await ownEtcd());
      const added = await relevo('member', 'add', 'dee', 'http://127.0.0.1:1');
      expect(added.err).toContain('dee=http://127.0.0.1:1');
      const [, id = ''] = /member promote (\S+)/.exec(added.err) ?? [];
      expect((await relevo('member', 'promote', id, '--wait', '1ms')).err).toContain(
        'still a learner',
      );
      expect((await relevo('member', 'update', id, 'http://127.0.0.1:2')).out).toMatch(
        /127.0.0.1:2$/m,
      );
      expect((await relevo('member', 'remove', id)).out.match(/voter|learner/g)).toHaveLength(3);
    });

    test('no write fails when its proxy is stopped', async () => {
      const { connect, endpoint, etcd } = await overEtcd({});
      const stopping = await spawnProxy(etcd);
      const client = await connect({}, `${stopping.address},${endpoint}`);
      await client.put('stop', 'v');
      // Writers that await their answers move in step, so that no write would be in flight when another is refused.
      const errors: Promise<unknown>[] = [];
      const timer = setInterval(
        () => errors.push(client.put('stop', 'v').then(() => null, String)),
        1,
      );
      await until('it writes', () => errors.length > 50)
        .then(() => stopping.process.stop())
        .finally(() => clearInterval(timer));
      expect((await Promise.all(errors)).filter(Boolean)).toEqual([]);
      expect(await client.get('stop')).toMatchObject({ version: 1 + errors.length });
    });

    test('rolling sees the restart of each member', async () => {
      const { relevo, etcd } = await overEtcd({});
      const restart = async (name: string): Promise<number> => {
        const member = etcd.member(Number(name.slice(1)));
        await member.kill();
        await member.start();
        return 0;
      };
      const { status, out } = await withServiceManager(restart, (run) =>
        relevo('rolling', '--run', run),
      );
      expect([status, out.match(/healthy after [\d.]+ s$/gm)?.length]).toEqual([0, 3]);
      const idle = await relevo('rolling', '--run', 'true', '--wait', '300ms');
      expect(idle.status).toBe(2);
    });

    test('the death of the leader is invisible, also with two proxies', async () => {
      const { connect, relevo, endpoint, etcd } = await overEtcd({});
      expect(await relevo('transfer', 'm1')).toMatchObject({ status: 0, err: '' });
      // etcd answers before the proxy has asked the members who leads now.
      await until('m1 leads', async () => (await relevo('leader')).out.includes('m1'));
      const client = await connect({}, `${endpoint},${(await proxyBefore(etcd)).endpoint}`);
      let count = 0;
      const write = async (): Promise<void> => {
        for (let round = 0; round < 10; round++) {
          await client.put('count', 'v');
          if (++count === 50) await etcd.member(1).kill();
        }
      };
      await Promise.all(Array.from({ length: 20 }, write));
      expect(await client.get('count')).toMatchObject({ version: 200 });
    });

    test('the command removes a dead member, and then the leader', async () => {
      const etcd = await ownEtcd();
      const { relevo } = await proxyBefore(etcd);
      await etcd.member(1).kill();
      for (const line of ['member remove m1', 'transfer m0', 'member remove m0']) {
        expect(await relevo(...line.split(' '))).toMatchObject({ status: 0, err: '' });
      }
      expect((await relevo('member', 'list')).out.match(/\bm\d/g)).toEqual(['m2']);
    });
  });
});

const VALUE = 'x'.repeat(100_000);
const KEYS = Array.from({ length: 400 }, (_, at) => `big/${String(at).padStart(3, '0')}`);
const BYTES = KEYS.length * VALUE.length;
const SENT = 'etcd_network_client_grpc_sent_bytes_total';

/** Returns a function that tells how much a metric has risen since now, at all members together. */
async function measure(etcd: EtcdCluster, name: string): Promise<() => Promise<number>> {
  const read = async (): Promise<number> => {
    let sum = 0;
    for (const address of etcd.addresses) {
      const text = await metricsAt(address);
      sum += Number(new RegExp(`^${name} (.+)`, 'm').exec(text)?.[1]);
    }
    return sum;
  };
  const before = await read();
  return async () => (await read()) - before;
}

/** Resolves with the keys and the last message. The reader pauses for `interrupt` after the first large value. */
async function stream({ endpoint }: Backend, interrupt: () => Promise<unknown>) {
  const kv = new KVClient(endpoint, credentials.createInsecure());
  const all = {
    ...RangeRequest.decode(NO_BYTES),
    key: Uint8Array.of(0),
    rangeEnd: Uint8Array.of(0),
  };
  const keys: string[] = [];
  let last: RangeStreamResponse['rangeResponse'];
  try {
    for await (const message of kv.rangeStream(all)) {
      last = (message as RangeStreamResponse).rangeResponse;
      const received = (last?.kvs ?? []).map(({ key }) => Buffer.from(key).toString());
      keys.push(...received);
      if (received.includes('big/000')) await interrupt();
    }
    return { keys, count: last?.count, revision: last?.header?.revision };
  } finally {
    kv.close();
  }
}

async function compact({ connect, endpoint }: Backend): Promise<void> {
  const client = await connect();
  const { revision } = await client.put('big/000', VALUE);
  const request = { method: 'POST', body: JSON.stringify({ revision }) };
  await (await fetch(`http://${endpoint}/v3/kv/compaction`, request)).text();
}

/** Leaves exactly `KEYS` in the store, whatever an earlier test has added or deleted. */
async function fill({ connect }: Backend): Promise<void> {
  const client = await connect();
  const { pairs } = await client.range({ all: true }, { keysOnly: true });
  const present = pairs.map(({ keyText }) => keyText);
  await Promise.all(present.filter((key) => !KEYS.includes(key)).map((key) => client.delete(key)));
  const missing = KEYS.filter((key) => !present.includes(key));
  for (let at = 0; at < missing.length; at += 10)
    await Promise.all(missing.slice(at, at + 10).map((key) => client.put(key, VALUE)));
}

async function withData() {
  // With `prepare`, the other tests of this file do not get these members.
  const etcd = await sharedEtcd({ prepare: fill });
  const backend = await proxyBefore(etcd);
  await fill(backend);
  return { etcd, backend };
}

/** Large reads and deletions in front of etcd. etcd's own metrics show what they cost there. */
describe('large ranges', () =>
  needsEtcd('40 MB in three members', () => {
    test('a compaction ends a RangeStream, which has not read far ahead of its client', async () => {
      const { etcd, backend } = await withData();
      const sent = await measure(etcd, SENT);
      await expect(stream(backend, () => compact(backend))).rejects.toThrow(
        'required revision has been compacted',
      );
      expect(await sent()).toBeLessThan(0.75 * BYTES);
    });

    test('large values after small ones do not come as one page', async () => {
      const { backend } = await withData();
      const client = await backend.connect();
      // These fill the first two pages, so the limit of the third covers all large values.
      await Promise.all(Array.from({ length: 170 }, (_, at) => client.put(`a/${at}`, '')));
      // A proxy that held all values would not notice the compaction.
      const result = await stream(backend, () => compact(backend)).catch(String);
      expect(result).toMatch('required revision has been compacted');
    });

    test('a range of the library begins again after a compaction', async () => {
      const { backend } = await withData();
      const attempts: string[][] = [];
      const { count } = await (
        await backend.connect()
      ).range(
        { all: true },
        {
          onPart: async ({ isFirst, pairs }) => {
            if (isFirst && attempts.push([]) === 1) await compact(backend);
            attempts.at(-1)?.push(...pairs.map(({ keyText }) => keyText));
          },
        },
      );
      expect(attempts.length).toBeGreaterThan(1);
      expect([attempts.at(-1), count]).toEqual([KEYS, KEYS.length]);
    });

    test('a list that needs 5 s on a slow link is not moved to another member as unanswered', async () => {
      const { etcd } = await withData();
      const relays = await Promise.all(etcd.addresses.map(openRelay));
      for (const relay of relays) relay.bytesPerSecond = 1_000_000;
      const reasons: string[] = [];
      const noteRetries: PortsDecorator = (ports) => ({
        ...ports,
        report: (report) => {
          if (report.type === 'taken-back') reasons.push(report.reason);
          ports.report(report);
        },
      });
      const { connect } = await proxyBefore(
        { addresses: relays.map(({ address }) => address) },
        {},
        noteRetries,
      );
      const client = await connect();
      expect((await client.range({ all: true }, { limit: 50 })).pairs).toHaveLength(50);
      expect(reasons).not.toContain('unanswered');
    });

    test('a deletion does not load its values, and takes no revision if it finds no key', async () => {
      const { etcd, backend } = await withData();
      const client = await backend.connect();
      const allocated = await measure(etcd, 'go_memstats_alloc_bytes_total');
      const { deleted, revision } = await client.delete({ key: 'big/2', end: 'big0' });
      expect(deleted).toBe(200);
      expect(await client.delete({ prefix: 'big/2' })).toMatchObject({ deleted: 0, revision });
      // A comparison of the range allocates this much alone: each member loads all values.
      expect(await allocated()).toBeLessThan(3 * deleted * VALUE.length);
    });

    test('a RangeStream keeps its revision while its keys are deleted and all members restart', async () => {
      const { etcd, backend } = await withData();
      const client = await backend.connect();
      const { revision } = await client.range({ all: true }, { limit: 1 });
      const result = await stream(backend, async () => {
        await client.delete({ all: true });
        await Promise.all(etcd.members.map((member) => member.kill()));
        await Promise.all(etcd.members.map((member) => member.start()));
      });
      expect(result).toEqual({ keys: KEYS, count: KEYS.length, revision });
    });
  }));
