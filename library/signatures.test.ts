/** The library refuses the arguments with which a call would do something else than the caller meant. */
import { isObject } from './argument-checks.js';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { Relevo } from './index.js';

let node: MemoryNode;
let relevo: Relevo;

beforeEach(async () => {
  node = new MemoryNode();
  relevo = await Relevo.over(node, ['memory']);
});

afterEach(() => relevo.close(0));

const call = { timeoutMs: 20_000 };
const write = { ...call, once: false };
const read = { ...call, consistency: 'stale', minRevision: 1, revision: 1 };
const view = {
  limit: 1,
  keysOnly: true,
  countOnly: false,
  sortBy: 'modRevision',
  descending: true,
};
const put = { kind: 'put', key: 'a', value: 1, lease: 1, returnPrevious: true };
const compare = { key: 'a', target: 'modRevision', result: 'less', value: 5 };
const compares = [
  compare,
  { prefix: 'a', target: 'lease', result: 'equal', value: 5n },
  { key: 'a', end: 'b', target: 'value', result: 'greater', value: 'x' },
];
const success = [put, { kind: 'range', all: true, ...view }, { kind: 'delete', prefix: 'a' }];

/** Right arguments for the methods that select, compare or write keys. */
const EXAMPLES: Readonly<Record<string, readonly unknown[]>> = {
  put: ['a', 1, { ...call, ttl: 5, returnPrevious: true }],
  get: ['a', read],
  getWithMeta: ['a', read],
  range: [
    { key: 'a', end: 'b' },
    { ...read, ...view },
  ],
  delete: [{ prefix: 'a' }, { ...write, returnPrevious: true }],
  txn: [{ compares, success, failure: [{ kind: 'txn', compares, success }] }, write],
  watch: [{ all: true }, { from: 1, previous: true, only: 'puts' }],
  history: ['a', { ...call, from: 1, limit: 1 }],
  increment: ['a', 1, { ...call, lease: 1 }],
};

/** Copies of `value` with one mistake each, at any depth. */
function mistakesIn(value: unknown): unknown[] {
  const others = [NaN, null, new Map(), Promise.resolve(value), [[]]];
  if (Array.isArray(value)) return [...others, ...mistakesInItems(value)];
  if (!isObject(value)) return typeof value === 'string' ? [...others, 1] : others;
  const inner = Object.keys(value).flatMap((name) =>
    mistakesIn(value[name]).map((wrong) => ({ ...value, [name]: wrong })),
  );
  return [...others, { ...value, unknown: 1 }, ...inner];
}

const mistakesInItems = (items: readonly unknown[]): unknown[][] =>
  items.flatMap((item, at) => mistakesIn(item).map((wrong) => items.with(at, wrong)));

/** The message of the `TypeError`; empty if there is none. */
async function refusalOf(owner: object, name: string, args: readonly unknown[]): Promise<string> {
  try {
    await Reflect.apply(Reflect.get(owner, name) as () => unknown, owner, args);
  } catch (error) {
    if ((error as Error).name === 'TypeError') return (error as Error).message;
  }
  return '';
}

test.each(Object.entries(EXAMPLES))(
  '%s refuses unknown fields and wrong types',
  async (name, args) => {
    for (const owner of [relevo, relevo.namespace('n/')]) {
      for (const wrong of mistakesInItems(args)) {
        const refusal = await refusalOf(owner, name, wrong);
        expect([wrong, refusal]).toEqual([wrong, expect.stringContaining(`${name}(`)]);
      }
      expect(await refusalOf(owner, name, args)).toBe('');
    }
  },
);

test.each<[string, unknown[], string]>([
  ['txn', [{ compare: compares, success }], 'txn has no field compare; did you mean compares?'],
  ['txn', [{ compares: [{ ...compare, value: undefined }] }], 'txn.compares[0].value has to'],
  ['txn', [{ compares: [{ ...compare, target: 'mod' }] }], 'createRevision, modRevision'],
  ['txn', [{ compares: [{ ...compare, result: 'NOT_EQUAL' }] }], 'one of equal, not-equal'],
  ['txn', [{ success: [{ ...put, ttl: 5 }] }], 'txn.success[0] has no field ttl; its fields are'],
  ['cas', ['a', {}, 'b'], 'expected has to be text'],
  ['cas', ['a', 'b'], 'value has to be text'],
  ['increment', ['a', 0.5], 'by has to be a whole number'],
  ['increment', ['a', '1'], 'by has to be a whole number'],
  ['range', [{ prefix: 'a/' }, { limit: 9, offset: 9 }], 'docs/clients.md#a-long-list-in-pages'],
  ['update', ['a', () => 'b', { requestId: '7:9' }], 'has no field requestId'],
  ['update', ['a', () => 1, { lock: null }], 'lock has to be a lock'],
  ['lock', ['a', {}, () => undefined], 'options has to be an object'],
  ['tryLock', ['a', () => undefined, 5], 'options has to be an object'],
  ['put', ['a', 'b', { ttlMs: 5 }], 'has no field ttlMs'],
  ['put', ['a', 'b', { once: true, requestId: '7:9' }], 'leave out once'],
  ['put', ['a', 'b', { lease: 0.5 }], '64 bits'],
  ['put', ['a', 'b', { lease: 2 ** 53 }], '64 bits'],
  ['put', ['a', 'b', { lease: 2n ** 63n }], '64 bits'],
  ['get', ['a', { '\x9b': 1 }], 'has no field \\u009b'],
  ['delete', [{ key: 'a', rangeEnd: 'b' }], 'has no field rangeEnd'],
  ['delete', [{ prefix: 'a', end: 'ab' }], 'select keys with one of'],
  ['delete', [{ key: 7 }], 'text or bytes, not number'],
  ['delete', [{ prefix: undefined }], 'select keys with one of'],
  ['watch', ['a', { only: 'put' }], 'one of puts, deletes'],
  ['watch', ['a', { startRevision: 1 }], 'has no field startRevision'],
])('%s explains mistake %#, and sends nothing', async (name, args, text) => {
  expect(await refusalOf(relevo, name, args)).toContain(text);
  await relevo.close();
  expect(node.requests).toEqual([]);
});

test.each<[unknown[], string]>([
  [['1', { tls: { ca: 'a' } }], 'has no field ca'],
  [['1', { tls: { directory: 'a', authority: 'b' } }], 'either a directory or'],
  [['1', { tls: { certificate: '-----BEGIN PRIVATE KEY-----\n4711' } }], 'not the content'],
  [['1', { plaintext: 'false' }], 'true or false'],
  [['1', { user: 'ada:4711' }], '{ name, password }'],
  [['1', { user: { name: 'ada', password: 4711 } }], 'password has to be text'],
  [['https://ada:x4711/,x4711@a:1'], 'invalid endpoint'],
])('connect explains mistake %# without the secret', async (args, text) => {
  const refusal = await refusalOf(Relevo, 'connect', args);
  expect(refusal).toContain(text);
  expect(refusal).not.toContain('4711');
});

test('a missing password does not remove the password', async () => {
  expect(await refusalOf(relevo.auth, 'setPassword', ['ada'])).toContain('text or null');
});

test('an option that is undefined counts as left out', async () => {
  await relevo.put('a', 'b', { ttl: undefined });
  expect(await relevo.get('a', undefined)).toMatchObject({ text: 'b', lease: 0 });
});

test('putJson refuses what would become an empty object', async () => {
  for (const value of [Promise.resolve(1), new Map([[1, 2]]), new Set([1])]) {
    expect(await refusalOf(relevo, 'putJson', ['a', value])).toContain('cannot be written as JSON');
  }
});

test('a key must be whole Unicode text', async () => {
  expect(await refusalOf(relevo, 'put', ['a\ud800', 'b'])).toContain('half of a surrogate pair');
  expect(await refusalOf(relevo, 'delete', ['\ud800'])).toContain('half of a surrogate pair');
  await relevo.put('a\u{1f600}', 'b');
});
