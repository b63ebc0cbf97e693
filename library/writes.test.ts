/** The options `ttl` and `lock` mean the same in each write, and each write survives the same accidents. */
import { RequestKind } from '#core/envelope/frames.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { Relevo, type RelevoError } from './index.js';
import type { Namespace } from './namespace.js';
import type { ModifyOptions } from './types.js';

/** Each changes the key `a`, whose value is 1. */
const WRITES: Record<
  string,
  (keys: Relevo | Namespace, options: ModifyOptions) => Promise<unknown>
> = {
  put: (keys, options) => keys.put('a', 2, options),
  putJson: (keys, options) => keys.putJson('a', 2, options),
  cas: (keys, options) => keys.cas('a', 1, 2, options),
  update: (keys, options) => keys.update('a', (text) => Number(text) + 1, options),
  increment: (keys, options) => keys.increment('a', 1, options),
  delete: (keys, options) => keys.delete('a', options),
};

const BOTH = [false, true];
const CASES = Object.entries(WRITES).flatMap(([name, write]) =>
  (name === 'delete' ? [false] : BOTH).flatMap((hasTtl) =>
    BOTH.flatMap((hasLock) =>
      ['', 'ñ/'].map((prefix) => ({ name, write, hasTtl, hasLock, prefix })),
    ),
  ),
);

let node: MemoryNode;
let relevo: Relevo;
let observer: Relevo;

beforeEach(async () => {
  node = new MemoryNode();
  [relevo, observer] = [await Relevo.over(node, ['memory']), await Relevo.over(node, ['memory'])];
});
afterEach(() => Promise.all([relevo.close(0), observer.close(0)]));

async function stateOf(key: string) {
  const pair = await observer.get(key);
  const ttl = pair?.lease ? (await observer.lease.timeToLive(pair.lease))?.grantedTtl : undefined;
  return pair && { text: pair.text, version: pair.version, ttl };
}

describe.each(CASES)('$name, ttl: $hasTtl, lock: $hasLock, in $prefix', (row) => {
  const { name, hasTtl, hasLock, prefix } = row;
  const key = `${prefix}a`;
  const UNCHANGED = { text: '1', version: 1 };
  const written = (ttl?: number) => (name === 'delete' ? null : { text: '2', version: 2, ttl });
  const WRITTEN = written(hasTtl ? 60 : undefined);

  async function prepare(ttl?: number) {
    await relevo.put(key, 1, { ttl });
    const lock = hasLock ? await relevo.namespace('locks/').lock('job', { ttl: 600 }) : undefined;
    const keys = prefix === '' ? relevo : relevo.namespace(prefix);
    const write = (more: ModifyOptions = {}) =>
      row.write(keys, { lock, ...(hasTtl && { ttl: 60 }), ...more });
    return { lock, write };
  }

  test('replaces, keeps or removes an earlier time to live, and leaves no lease behind', async () => {
    const { lock, write } = await prepare(900);
    await write();
    await lock?.release();
    const keeps = name === 'increment' || (!hasTtl && ['cas', 'update'].includes(name));
    expect(await stateOf(key)).toEqual(keeps ? written(900) : WRITTEN);
    expect(await observer.lease.list()).toEqual([]);
  });

  if (hasLock) {
    test('writes nothing without its lock', async () => {
      const { lock, write } = await prepare();
      await lock?.release();
      await expect(write()).rejects.toMatchObject({ code: 'not-owner', outcome: 'refused' });
      expect(await stateOf(key)).toEqual(UNCHANGED);
    });
  }

  test('is finished by close()', async () => {
    const { write } = await prepare();
    await Promise.all([write(), relevo.close(60_000)]);
    expect(await stateOf(key)).toEqual(WRITTEN);
  });

  test('writes nothing after an abort', async () => {
    const { write } = await prepare();
    await expect(write({ signal: AbortSignal.abort() })).rejects.toMatchObject({
      outcome: 'not-done',
    });
    expect(await stateOf(key)).toEqual(UNCHANGED);
  });

  test('is applied once if its answer is lost', async () => {
    const { write } = await prepare();
    // The lock's own requests must not share a batch with the write.
    await relevo.get(key);
    const controller = new AbortController();
    Object.defineProperty(node, 'mute', {
      get() {
        if (controller.signal.aborted || node.requests.at(-1)?.kind !== RequestKind.write)
          return false;
        setImmediate(() => controller.abort());
        return true;
      },
    });
    const { outcome, requestId } = (await write({ signal: controller.signal }).catch(
      (error: unknown) => error,
    )) as RelevoError;
    // The caller cannot repeat the write of an update.
    expect([outcome, requestId === undefined]).toEqual(['unknown', name === 'update']);
    if (requestId !== undefined) expect(await write({ requestId })).toBeTruthy();
    expect(await stateOf(key)).toEqual(WRITTEN);
  });
});

test('a time to live can be read and renewed by its key, which creates no key', async () => {
  const keys = relevo.namespace('app/');
  expect([await keys.expire('a', 60), await keys.timeToLive('a')]).toEqual([false, null]);
  await keys.put('a', 1);
  expect(await keys.timeToLive('a')).toBe(Infinity);
  expect(await keys.expire('a', 60)).toBe(true);
  expect(await keys.timeToLive('a')).toBeLessThanOrEqual(60);
  expect(await stateOf('app/a')).toEqual({ text: '1', version: 2, ttl: 60 });
});

test('the previous pairs come with both options', async () => {
  const options = { lock: await relevo.lock('job'), returnPrevious: true };
  expect(await relevo.put('a', 1, { ...options, ttl: 60 })).not.toHaveProperty('previous');
  expect((await relevo.put('a', 2, { ...options, ttl: 60 })).previous?.text).toBe('1');
  expect((await relevo.put('a', 3, options)).previous?.text).toBe('2');
  expect(await relevo.delete('a', options)).toMatchObject({
    deleted: 1,
    previous: [{ text: '3' }],
  });
});
