/** Compare-and-set, and the updates that build on it. */
import { RequestKind } from '#core/envelope/frames.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { Relevo } from './index.js';

let node: MemoryNode;
let clients: Relevo[];
let relevo: Relevo;

async function connect(timeoutMs?: number): Promise<Relevo> {
  const client = await Relevo.over(node, ['memory'], { timeoutMs });
  clients.push(client);
  await client.put('opens', 'the session');
  node.requests.length = 0;
  return client;
}

beforeEach(async () => {
  [node, clients] = [new MemoryNode(), []];
  relevo = await connect();
});

afterEach(() => Promise.all(clients.map((client) => client.close(0))));

const { read, write } = RequestKind;
const sent = (): number[] => node.requests.map(({ kind }) => kind);
const textOf = async (key: string): Promise<unknown> => (await relevo.get(key))?.text;
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);

test('an update whose function returns NaN writes nothing, and names the likely cause', async () => {
  const doubled = relevo.update('missing', (text) => Number(text) * 2);
  await expect(doubled).rejects.toThrow(/returned NaN; for a missing key/);
  expect(sent()).toEqual([read]);
});

describe('cas', () => {
  test('expects no key, a value, or an unchanged pair', async () => {
    expect([await relevo.cas('a', '', 1), await relevo.cas('a', null, 1)]).toEqual([false, true]);
    const pair = await relevo.get('a');
    expect(await relevo.cas('a', undefined, 2)).toBe(false);
    expect([await relevo.cas('a', 2, 3), await relevo.cas('a', 1, '1')]).toEqual([false, true]);
    expect(await relevo.cas('a', pair, 4)).toBe(false);
    expect(await relevo.cas('a', await relevo.get('a'), Buffer.from('ñ'))).toBe(true);
    expect(await relevo.cas('a', Buffer.from('ñ'), 5)).toBe(true);
    expect(await relevo.get('a')).toMatchObject({ text: '5', version: 4 });
  });

  test('and the updates keep the lease, unless they get another', async () => {
    const { lease } = await relevo.lease.grant(60);
    await relevo.increment('a', 1, { lease });
    await relevo.cas('a', 1, 2);
    await relevo.increment('a');
    expect(await relevo.get('a')).toMatchObject({ text: '3', lease });
  });
});

describe('update', () => {
  test('reads again after a conflict, also if the key is gone', async () => {
    const interruptions = [() => relevo.put('a', 'other'), () => relevo.delete('a')];
    const seen: unknown[] = [];
    const result = await relevo.update('a', async (text) => {
      seen.push(text);
      await interruptions.shift()?.();
      return 'mine';
    });
    expect([result, seen]).toEqual(['mine', [undefined, 'other', undefined]]);
    expect(sent().filter((kind) => kind === read)).toHaveLength(3);
    expect(await textOf('a')).toBe('mine');
  });

  test('writes nothing if its function returns undefined or throws', async () => {
    const failing = relevo.update('a', () => Promise.reject(new Error('sold out')));
    const declining = relevo.update('a', () => undefined);
    await expect(failing).rejects.toThrow('sold out');
    await expect(declining).resolves.toBeUndefined();
    expect(sent()).toEqual([read, read]);
  });

  test('never repeats after an unknown outcome', () =>
    withSteppedClock(async () => {
      node.mute = true;
      let runs = 0;
      const error = await relevo
        .update('a', () => ++runs, { timeoutMs: 200 })
        .catch((reason: unknown) => reason);
      expect(error).toMatchObject({ code: 'timeout', outcome: 'unknown' });
      expect(error).not.toHaveProperty('requestId');
      expect(String(error)).toContain('the key "a" may have been updated');
      expect([runs, await relevo.get('a')]).toMatchObject([1, { text: '1', version: 1 }]);
    }));

  test('ends by its timeout or signal while it computes or waits, and lets the next one in', () =>
    withSteppedClock(async () => {
      const client = await connect(200);
      const controller = new AbortController();
      const results = Promise.allSettled([
        client.update('a', () => new Promise<string>(() => undefined)),
        client.update('a', () => 1, { signal: controller.signal }),
        client.update('a', () => 2, { timeoutMs: 50 }),
        client.update('a', () => 4, { timeoutMs: 10_000 }),
      ]);
      controller.abort();
      const notDone = (code: string) => ({ reason: { code, outcome: 'not-done' } });
      expect(await results).toMatchObject([
        notDone('timeout'),
        notDone('cancelled'),
        notDone('timeout'),
        { value: 4 },
      ]);
    }));

  test('with a lock writes only while that is held', async () => {
    const lock = await relevo.namespace('locks/').lock('job');
    expect(await relevo.increment('a', 1, { lock })).toBe(1);
    await lock.release();
    for (const key of ['a', 'missing']) {
      await expect(relevo.increment(key, 1, { lock })).rejects.toMatchObject({ code: 'not-owner' });
    }
    expect([await textOf('a'), await textOf('missing')]).toEqual(['1', undefined]);
  });

  test('the callers of one client take turns, also through namespaces', async () => {
    const next = (text = '0') => Number(text) + 1;
    const counts = upTo(50).map((at) =>
      at % 2 === 0 ? relevo.update('n/a', next) : relevo.namespace('n/').update('a', next),
    );
    expect(await Promise.all(counts)).toEqual(upTo(50));
    expect(sent()).toEqual(upTo(50).flatMap(() => [read, write]));
  });

  test('gives up after too many conflicts, and says that nothing was written', () =>
    withSteppedClock(async () => {
      const losing = relevo.update('a', () => relevo.increment('a').then(() => 'mine'), {
        timeoutMs: 600_000,
      });
      await expect(losing).rejects.toMatchObject({ code: 'conflict', outcome: 'not-done' });
      expect(await textOf('a')).toBe('20');
    }));

  test('refuses an object from its function', async () => {
    await expect(relevo.update('a', () => ({}) as string)).rejects.toThrow('JSON.stringify');
  });

  test('does not damage a binary value', async () => {
    await relevo.put('a', Uint8Array.of(255));
    await expect(relevo.update('a', (text) => text)).rejects.toMatchObject({ code: 'wrong-value' });
  });
});

describe('increment', () => {
  test.each(['', 'tea', '1.5', '1e3', '0x10', ' 1', '9007199254740991', '-9007199254740992'])(
    'refuses the value "%s"',
    async (text) => {
      await relevo.put('a', text);
      const refusal = { code: 'wrong-value', outcome: 'refused' };
      await expect(relevo.increment('a')).rejects.toMatchObject(refusal);
      expect(await textOf('a')).toBe(text);
    },
  );

  test('counts down, and below 0', async () => {
    expect([await relevo.increment('a', -2), await relevo.increment('a')]).toEqual([-2, -1]);
  });

  test('is one request', async () => {
    expect(await Promise.all(upTo(50).map(() => relevo.increment('a')))).toEqual(upTo(50));
    expect(sent()).toEqual(upTo(50).map(() => write));
  });
});
