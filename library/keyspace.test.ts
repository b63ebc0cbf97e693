/** Namespaces, JSON values, and the JSON of results. */
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import {
  Relevo,
  type Change,
  type Keys,
  type KeySelector,
  type Namespace,
  type Pair,
} from './index.js';

let relevo: Relevo;

beforeEach(async () => {
  relevo = await Relevo.over(new MemoryNode(), ['memory']);
});

afterEach(() => relevo[Symbol.asyncDispose]());

const keysOf = (pairs: readonly Pair[]): unknown[] => pairs.map(({ keyText }) => keyText);
const keysIn = async (keys: Keys, selector: KeySelector = { all: true }): Promise<unknown[]> =>
  keysOf((await keys.range(selector)).pairs);

async function firstChange(keys: Keys, from: number): Promise<Change | undefined> {
  for await (const { changes } of keys.watch({ all: true }, { from, previous: true })) {
    if (changes.length > 0) return changes[0];
  }
  return undefined;
}

describe('a namespace', () => {
  beforeEach(async () => {
    for (const key of ['a', 'ñ/1', 'ñ/2', 'ñ0']) await relevo.put(key, 'old');
  });

  test.each<[KeySelector, string[]]>([
    [{ all: true }, ['1', '2']],
    [{ key: '1' }, ['1']],
    [{ key: '0', end: '2' }, ['1']],
    [{ key: '2', end: '\0' }, ['2']],
  ])('reads and deletes only its own keys: %j', async (selector, keys) => {
    const inner = relevo.namespace('ñ/');
    expect(await keysIn(inner, selector)).toEqual(keys);
    const { results } = await inner.txn({
      compares: [{ ...selector, target: 'value', result: 'equal', value: 'old' }],
      success: [{ kind: 'txn', success: [{ kind: 'delete', ...selector, returnPrevious: true }] }],
    });
    const previous = keys.map((keyText) => ({ keyText }));
    expect(results).toMatchObject([{ results: [{ previous }] }]);
    expect(await keysIn(relevo)).toHaveLength(4 - keys.length);
  });

  test('shows no prefix in any result', async () => {
    const inner = relevo.namespace('ñ').namespace('/');
    const put = await inner.put('1', 'new', { returnPrevious: true });
    const deletion = await inner.delete('1', { returnPrevious: true });
    const parts: Pair[] = [];
    await inner.range({ all: true }, { onPart: ({ pairs }) => void parts.push(...pairs) });
    const one = { keyText: '1' };
    expect([put.previous, ...deletion.previous]).toMatchObject([one, one]);
    expect([await inner.get('2'), ...parts]).toMatchObject([{ keyText: '2' }, { keyText: '2' }]);
    expect(await firstChange(inner, deletion.revision)).toMatchObject({ ...one, previous: one });
    expect((await inner.history('1')).changes).toMatchObject([{ pair: one }, { pair: one }, one]);
  });

  test('has its own locks', async () => {
    const inner = relevo.namespace('ñ/');
    const held = await inner.lock('job');
    expect(await relevo.tryLock('ñ/job')).toBeNull();
    expect(await relevo.tryLock('job')).not.toBeNull();
    expect((await inner.txn({ compares: [held.isOwner] })).succeeded).toBe(true);
  });
});

test('JSON values come back as they were', async () => {
  await relevo.putJson('a', { port: 25, tags: ['é'] });
  await relevo.putJson('null', null);
  await relevo.put('text', 'hello');
  expect(await relevo.getJson('a')).toEqual({ port: 25, tags: ['é'] });
  expect([await relevo.getJson('null'), await relevo.getJson('none')]).toEqual([null, undefined]);
  await expect(relevo.getJson('text')).rejects.toThrow(
    'the value of the key "text" is not valid JSON',
  );
  await expect(relevo.putJson('a', undefined)).rejects.toThrow(
    /undefined cannot be written as JSON/,
  );
});

test('a number is written as text, and a change has the text of its put', async () => {
  const { revision } = await relevo.put('a', 3, { ttl: 60 });
  expect((await firstChange(relevo, revision))?.text).toBe('3');
});

test('a range can be sorted', async () => {
  for (const key of ['b', 'c', 'a']) await relevo.put(key, '');
  const { pairs } = await relevo.range(
    { all: true },
    { sortBy: 'createRevision', descending: true },
  );
  expect(keysOf(pairs)).toEqual(['a', 'c', 'b']);
});

test('pairs and events convert to JSON as text, or in base64', async () => {
  const { lease } = await relevo.lease.grant(60, { lease: 2n ** 60n });
  await relevo.put('a', new Uint8Array([255]), { lease });
  const { revision } = await relevo.delete('a');
  const change = await firstChange(relevo, revision);
  expect(JSON.parse(JSON.stringify(change))).toMatchObject({
    kind: 'delete',
    key: 'a',
    previous: { key: 'a', value64: '/w==', version: 1, lease: '1152921504606846976' },
  });
});

test.each<[() => Promise<unknown>, string]>([
  [() => relevo.range('jobs/' as never), '{ prefix: "jobs/" }'],
  [() => relevo.delete({ all: false } as never), '{ all: true }'],
  [() => relevo.delete({ key: 'a', prefix: '' }), 'one of'],
  [() => relevo.delete({ prefix: '' }), 'prefix is empty'],
  [() => relevo.delete({ prefix: new Uint8Array(0) }), 'prefix is empty'],
  [() => relevo.namespace('a/').delete({ prefix: '' }), 'prefix is empty'],
  [() => relevo.namespace('a/').delete({ key: '', end: 'z' }), 'key is empty'],
  [
    () => relevo.txn({ failure: [{ kind: 'txn', success: [{ kind: 'delete', prefix: '' }] }] }),
    'prefix is empty',
  ],
  [async () => relevo.namespace('').delete({ all: true }), 'use no namespace'],
  [() => relevo.auth.setPassword('root', ''), 'password is empty'],
  [() => relevo.range({ all: true }, { limit: -1 }), 'limit has to be'],
  [() => relevo.range({ all: true }, { sortBy: 'age' as never }), 'sortBy has to be'],
  [() => relevo.put('a', {} as never), 'putJson'],
])('a wrong argument is explained: %#', async (call, text) => {
  await expect(call()).rejects.toThrow(text);
});

describe.each(['', 'shop/'])('a key that ends with a slash, in the namespace %j', (prefix) => {
  let keys: Relevo | Namespace;

  beforeEach(async () => {
    keys = prefix === '' ? relevo : relevo.namespace(prefix);
    for (const key of ['flags/beta', 'flags/']) await keys.put(key, '1');
  });

  test('is refused as a bare string by watch and delete', async () => {
    const advice = /\{ prefix: "flags\/" \}.*\{ key: "flags\/" \}/;
    expect(() => keys.watch('flags/')).toThrow(advice);
    await expect(keys.delete('flags/')).rejects.toThrow(advice);
    expect(await keysIn(keys)).toEqual(['flags/', 'flags/beta']);
  });

  test.each([{ key: 'flags/' }, Buffer.from('flags/')])('is one key as %j', async (selector) => {
    await using watcher = keys.watch(selector, { from: 1 });
    expect((await keys.delete(selector)).deleted).toBe(1);
    expect(await keysIn(keys)).toEqual(['flags/beta']);
    const seen: Change[] = [];
    while (seen.length < 2) seen.push(...((await watcher.next()).value?.changes ?? []));
    expect(seen.join()).toBe('put flags/,delete flags/');
  });

  test('works in the other calls', async () => {
    expect(await keys.cas('flags/', 1, 2)).toBe(true);
    expect(await keys.increment('flags/')).toBe(3);
    expect(await keys.update('flags/', (text) => `${text}!`)).toBe('3!');
    expect((await keys.history('flags/')).changes).toHaveLength(4);
    expect((await keys.mirror('')).get('flags/')).toBe('3!');
    const leadership = await keys.election('job/').campaign('me');
    const next = keys.lock('job/', () => 'won');
    await leadership.release();
    expect(await next).toBe('won');
    await keys.txn({ success: [{ kind: 'delete', key: 'flags/' }] });
    expect(await keysIn(keys)).toEqual(['flags/beta']);
  });
});
