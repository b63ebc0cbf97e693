/** No method of the library accepts an argument that it understands only in part. */
import { isObject } from './argument-checks.js';
import { MemoryNode } from '../cli/testing/memory-node.js';
import { Relevo } from '../index.js';

let node: MemoryNode;
let relevo: Relevo;

beforeEach(async () => {
  node = new MemoryNode();
  relevo = await Relevo.over(node, ['memory']);
});

afterEach(() => relevo.close(0));

const call = { timeoutMs: 20_000, signal: AbortSignal.abort() };
const write = { ...call, once: false, requestId: '7:9' };
const read = { ...call, consistency: 'stale', minRevision: 1, revision: 1 };
const view = { limit: 1, keysOnly: true, countOnly: false, sortBy: 'mod', descending: true };
const put = { kind: 'put', key: 'a', value: 'b', lease: 1, returnPrevious: true };
const compare = { key: 'a', target: 'mod', result: 'less', number: 5 };
const compares = [
  compare,
  { prefix: 'a', target: 'lease', result: 'equal', number: 5n },
  { key: 'a', end: 'b', target: 'value', result: 'greater', value: 'x' },
];
const success = [put, { kind: 'range', all: true, ...view }, { kind: 'delete', prefix: 'a' }];

/** Right arguments for all parameters of each method. */
const EXAMPLES: Readonly<Record<string, readonly unknown[]>> = {
  connect: [['1'], { ...call, plaintext: true, tls: {}, user: { name: 'a', password: 'b' } }],
  put: ['a', 'b', { ...call, ttl: 5, returnPrevious: true }],
  putJson: ['a', null, { ...write, keepLease: true }],
  get: ['a', read],
  getJson: ['a', read],
  getWithMeta: ['a', read],
  range: [
    { key: 'a', end: 'b' },
    { ...read, ...view, onPart: () => undefined },
  ],
  delete: [{ prefix: 'a' }, { ...write, returnPrevious: true }],
  txn: [{ compares, success, failure: [{ kind: 'txn', compares, success }] }, write],
  watch: [{ all: true }, { from: 1, previous: true, only: 'puts', signal: call.signal }],
  history: ['a', { ...call, from: 1, limit: 1 }],
  describeRevisions: [[{ revision: 2, key: 'a' }], call],
  revisionAt: [new Date(0), call],
  namespace: ['a'],
  close: [0],
  lock: ['a', { ...call, ttl: 5 }],
  tryLock: ['a', { ...call, ttl: 5 }],
  release: [call],
  election: ['a'],
  campaign: ['a', { ...call, ttl: 5 }],
  proclaim: ['a', call],
  leader: [call],
  observe: [{ signal: call.signal }],
  grant: [5, { ...write, lease: 1 }],
  revoke: [1, write],
  keepAlive: [1, 1_000],
  keepAliveOnce: [1, call],
  timeToLive: [1, { ...call, keys: true }],
  list: [call],
  status: [{ ...call, secrets: true }],
  enable: ['a', call],
  disable: [write],
  addUser: ['a', 'b', write],
  setPassword: ['a', 'b', write],
  removeUser: ['a', write],
  grantRole: ['a', 'b', write],
  revokeRole: ['a', 'b', write],
  addRole: ['a', write],
  removeRole: ['a', write],
  permit: ['a', 'read', { key: 'a' }, write],
  forbid: ['a', { key: 'a' }, write],
};

const INTERNAL = new Set(['constructor', 'over', 'toJSON', 'waitForTurn']);

function methodsOf(owner: object): string[] {
  if (owner === Object.prototype || owner === Function.prototype) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(owner))
    .filter(([name, { value }]) => typeof value === 'function' && !INTERNAL.has(name))
    .map(([name]) => name);
  return [...own, ...methodsOf(Object.getPrototypeOf(owner) as object)];
}

/** Copies of `value` with one mistake each, at any depth. Null stands for a value that may be anything. */
function mistakesIn(value: unknown): unknown[] {
  if (value === null) return [];
  const others = [NaN, new Map(), Promise.resolve(value), typeof value === 'string' ? 1 : [[]]];
  if (Array.isArray(value)) return [...others, ...mistakesInItems(value)];
  if (!isObject(value)) return typeof value === 'string' ? others : [...others, '1', null];
  const inner = Object.keys(value).flatMap((name) =>
    mistakesIn(value[name]).map((wrong) => ({ ...value, [name]: wrong })),
  );
  return [...others, null, { ...value, unknown: 1 }, ...inner];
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

test.each<[string, () => object | Promise<object>]>([
  ['the class', () => Relevo],
  ['a client', () => relevo],
  ['a namespace', () => relevo.namespace('n/')],
  ['lease', () => relevo.lease],
  ['auth', () => relevo.auth],
  ['a lock', () => relevo.lock('l')],
  ['an election', () => relevo.election('e')],
  ['a leadership', () => relevo.election('e').campaign('a')],
])(
  'each method of %s refuses unknown fields, wrong types and surplus arguments',
  async (_, get) => {
    const owner = await get();
    expect(methodsOf(owner)).not.toEqual([]);
    for (const name of methodsOf(owner)) {
      expect(EXAMPLES).toHaveProperty(name);
      const args = EXAMPLES[name] ?? [];
      for (const wrong of [[...args, {}], ...mistakesInItems(args)]) {
        const refusal = await refusalOf(owner, name, wrong);
        expect([wrong, refusal]).toEqual([wrong, expect.stringContaining(`${name}(`)]);
      }
      expect(await refusalOf(owner, name, args)).toBe('');
    }
  },
);

test.each<[string, unknown[], string]>([
  ['txn', [{ compare: compares, success }], 'txn has no field compare; did you mean compares?'],
  ['txn', [{ compares: [{ ...compare, mod_revision: 1 }] }], 'did you mean number?'],
  ['txn', [{ compares: [{ ...compare, number: undefined }] }], 'txn.compares[0].number has to'],
  ['txn', [{ compares: [{ ...compare, target: 'modified' }] }], 'did you mean mod?'],
  ['txn', [{ compares: [{ ...compare, result: 'NOT_EQUAL' }] }], 'did you mean not-equal?'],
  ['txn', [{ success: [{ ...put, ttl: 5 }] }], 'txn.success[0] has no field ttl; its fields are'],
  ['put', ['a', 'b', { ttlMs: 5 }], 'did you mean ttl, in seconds?'],
  ['put', ['a', 'b', { prev_kv: true }], 'did you mean returnPrevious?'],
  ['put', ['a', 'b', { once: true, requestId: '7:9' }], 'leave out once'],
  ['put', ['a', 'b', { lease: 0.5 }], '64 bits'],
  ['put', ['a', 'b', { lease: 2 ** 53 }], '64 bits'],
  ['put', ['a', 'b', { lease: 2n ** 63n }], '64 bits'],
  ['get', ['a', { rev: 1 }], 'did you mean revision?'],
  ['get', ['a', { '\x9b': 1 }], 'has no field \\u009b'],
  ['delete', [{ key: 'a', rangeEnd: 'b' }], 'did you mean end?'],
  ['delete', [{ prefix: 'a', end: 'ab' }], 'select keys with one of'],
  ['delete', [{ key: 7 }], 'text or bytes, not number'],
  ['delete', [{ prefix: undefined }], 'select keys with one of'],
  ['watch', ['a', { only: 'put' }], 'did you mean puts?'],
  ['watch', ['a', { startRevision: 1 }], 'did you mean from?'],
])('%s explains mistake %#, and sends nothing', async (name, args, text) => {
  expect(await refusalOf(relevo, name, args)).toContain(text);
  await relevo.close();
  expect(node.requests).toEqual([]);
});

test.each<[unknown[], string]>([
  [['1', { tls: { ca: 'a' } }], 'did you mean authority?'],
  [['1', { tls: { directory: 'a', authority: 'b' } }], 'either a directory or'],
  [['1', { tls: { key: 'a' } }], 'without certificate'],
  [['1', { tls: { certificate: '-----BEGIN PRIVATE KEY-----\n4711' } }], 'not the content'],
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

test('the constructor points to connect', () => {
  expect(() => void Reflect.construct(Relevo, ['2379'])).toThrow('Relevo.connect');
});

test('putJson refuses what would become an empty object', async () => {
  for (const value of [Promise.resolve(1), new Map([[1, 2]]), new Set([1])]) {
    expect(await refusalOf(relevo, 'putJson', ['a', value])).toContain('that JSON can hold');
  }
});

test('a key must be whole Unicode text', async () => {
  expect(await refusalOf(relevo, 'put', ['a\ud800', 'b'])).toContain('half of a surrogate pair');
  expect(await refusalOf(relevo, 'delete', ['\ud800'])).toContain('half of a surrogate pair');
  await relevo.put('a\u{1f600}', 'b');
});
