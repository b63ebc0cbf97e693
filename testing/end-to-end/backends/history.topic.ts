/** The history of a key, compared with reads of every revision, before and after a compaction. */
import fc from 'fast-check';
import type { Change, Relevo } from '#services/client/index.js';
import { onBothBackends, type Backend } from '../etcd-fixture.js';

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
