import { once } from 'node:events';
import { inspect } from 'node:util';
import { jest } from '@jest/globals';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { Relevo, RelevoError, type Changes, type Watcher } from './index.js';
import { toDeleteChange } from './pairs.js';

let node: MemoryNode;
let relevo: Relevo;

beforeEach(async () => {
  node = new MemoryNode();
  relevo = await Relevo.over(node, ['memory']);
  for (const key of ['app/a', 'app/b', 'app/c', 'apple']) await relevo.put(key, 1);
});
afterEach(() => relevo.close(0));

const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

/** The next watch gives these messages instead of the node's. */
function replaceNextWatch(messages: AsyncGenerator<Changes>): void {
  jest.spyOn(relevo, 'watch').mockReturnValueOnce(messages as unknown as Watcher);
}

const deletion = (key: string, isPartial: boolean): Changes => ({
  revision: 6,
  isPartial,
  changes: [toDeleteChange(Buffer.from(key), 6, null)],
});

test('is complete at once, and reports a transaction as one change', async () => {
  const mirror = await relevo.namespace('ap').mirror('p/');
  expect(inspect(mirror)).toBe("Mirror { 'a' => '1', 'b' => '1', 'c' => '1' }");
  const changed = once(mirror, 'change');
  const { revision } = await relevo.txn({
    success: [
      { kind: 'put', key: 'app/a', value: '[2]' },
      { kind: 'delete', key: 'app/b' },
    ],
  });
  expect((await changed)[0]).toMatchObject([
    { keyText: 'a', text: '[2]', previous: { text: '1' } },
    { keyText: 'b', kind: 'delete' },
  ]);
  expect([mirror.getJson('a'), mirror.get('b'), mirror.revision]).toEqual([
    [2],
    undefined,
    revision,
  ]);
});

test('shows nothing of a revision until its last part has come', async () => {
  let between: unknown;
  async function* inTwoParts() {
    yield deletion('app/a', true);
    await nextTurn();
    between = mirror.toJSON();
    yield deletion('app/b', false);
  }
  replaceNextWatch(inTwoParts());
  const mirror = await relevo.mirror('app/');
  await once(mirror, 'change');
  expect([between, mirror.toJSON()]).toEqual([{ a: '1', b: '1', c: '1' }, { c: '1' }]);
});

test.each(['revision-compacted', 'cluster-replaced'])(
  'after %s it reads until that succeeds, and reports the differences',
  async (code) => {
    async function* losingChanges() {
      yield deletion('app/c', true);
      await relevo.put('app/a', 2);
      await relevo.delete('app/b');
      jest.spyOn(relevo, 'range').mockRejectedValueOnce(new RelevoError('timeout', 'not-done', ''));
      throw new RelevoError(code, 'refused', '');
    }
    replaceNextWatch(losingChanges());
    const mirror = await relevo.mirror('app/');
    expect(String(await once(mirror, 'change'))).toBe('put a,delete b');
    await Promise.all([once(mirror, 'change'), relevo.put('app/d', 3)]);
    expect(mirror.toJSON()).toEqual({ a: '2', c: '1', d: '3' });
  },
);

test.each(['stop', 'abort', 'close'])(
  '%s ends it without an error, and the values stay',
  async (way) => {
    const controller = new AbortController();
    const mirror = await relevo.mirror('', { signal: controller.signal });
    const onError = jest.fn();
    mirror.on('error', onError);
    while (node.watches === 0) await nextTurn();
    if (way === 'stop') mirror.stop();
    else if (way === 'abort') controller.abort();
    else await relevo.close();
    while (node.watches > 0) await nextTurn();
    expect([mirror.get('apple'), onError.mock.calls]).toEqual(['1', []]);
  },
);

test('refuses a prefix without its slash', async () => {
  await expect(relevo.mirror('app')).rejects.toThrow('prefix has to end with a slash');
});

test('is stale while reads fail, and has caught up when it is fresh again', () =>
  withSteppedClock(async () => {
    const mirror = await relevo.mirror('app/');
    const events: unknown[] = [];
    for (const name of ['stale', 'fresh'] as const)
      mirror.on(name, () => events.push([name, mirror.isStale, mirror.getJson<number>('a')]));
    await new Promise((resolve) => setTimeout(resolve, 11_000));
    expect(events).toEqual([]);

    const reads = jest
      .spyOn(relevo, 'range')
      .mockRejectedValue(new RelevoError('no-leader', 'not-done', ''));
    await once(mirror, 'stale');
    await relevo.put('app/a', 2);
    reads.mockRestore();
    await once(mirror, 'fresh');
    expect(events).toEqual([
      ['stale', true, 1],
      ['fresh', false, 2],
    ]);
    mirror.stop();
    expect(mirror.isStale).toBe(true);
  }));

test.each(['permission-denied', 'not-authenticated', 'login-failed'])(
  'reports %s once for each loss of its rights, and catches up when they return',
  (code) =>
    withSteppedClock(async () => {
      const mirror = await relevo.mirror('app/');
      const events: unknown[] = [];
      mirror.on('error', (error) => events.push([error.message, mirror.isStale]));
      mirror.on('fresh', () => events.push([mirror.get('a'), mirror.isStale]));
      for (const value of ['2', '3']) {
        const reads = jest.spyOn(relevo, 'range');
        reads.mockRejectedValue(new RelevoError(code, 'refused', 'no rights'));
        await new Promise((resolve) => setTimeout(resolve, 30_000));
        await relevo.put('app/a', value);
        reads.mockRestore();
        await once(mirror, 'fresh');
      }
      const lost = ['no rights', true];
      expect(events).toEqual([lost, ['2', false], lost, ['3', false]]);
      mirror.stop();
    }),
);
