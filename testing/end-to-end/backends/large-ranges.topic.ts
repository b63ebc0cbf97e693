/** Large reads and deletions in front of etcd. etcd's own metrics show what they cost there. */
import { credentials } from '@grpc/grpc-js';
import { NO_BYTES } from '#core/envelope/frames.js';
import type { PortsDecorator } from '#services/proxy/process/start.js';
import type { EtcdCluster } from '../../bench/etcd/etcd-cluster.js';
import { metricsAt } from '../../etcd/metrics.js';
import { KVClient, RangeRequest, type RangeStreamResponse } from '../../generated/etcd/rpc.js';
import { needsEtcd, openRelay, proxyBefore, sharedEtcd, type Backend } from '../etcd-fixture.js';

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

async function prepare({ connect }: Backend): Promise<void> {
  const client = await connect();
  for (let at = 0; at < KEYS.length; at += 10)
    await Promise.all(KEYS.slice(at, at + 10).map((key) => client.put(key, VALUE)));
}

async function withData(settings: Record<string, string> = {}) {
  const etcd = await sharedEtcd({ prepare });
  return { etcd, backend: await proxyBefore(etcd, settings) };
}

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
      await client.delete({ prefix: 'a/' });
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
      const etcd = await sharedEtcd({ prepare });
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

    // The last two tests use up the data.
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
      const { revision, count } = await client.range({ all: true }, { limit: 1 });
      const result = await stream(backend, async () => {
        await client.delete({ all: true });
        await Promise.all(etcd.members.map((member) => member.kill()));
        await Promise.all(etcd.members.map((member) => member.start()));
      });
      expect(result).toEqual({ keys: KEYS.slice(0, count), count, revision });
    });
  }));
