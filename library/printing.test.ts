/** People learn the fields of a result from `console.log`. So a program must be able to read each printed field. */
import { once } from 'node:events';
import { inspect } from 'node:util';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { Relevo, type Changes, type Watcher } from './index.js';

const BINARY = Buffer.of(0xff, 0);
const LARGE_LEASE = 2n ** 62n + 1n;

let relevo: Relevo;

beforeEach(async () => {
  relevo = await Relevo.over(new MemoryNode(), ['memory']);
});

afterEach(() => relevo.close(100));

const print = (value: unknown): string => inspect(value, { breakLength: Infinity });

/** Returns the path of each printed field that differs from the field which a program reads. */
function findMisprints(value: unknown, path: string): string[] {
  if (typeof value !== 'object' || value === null) return [];
  if (Buffer.isBuffer(value) || value instanceof AbortSignal) return [];
  const fields = value as Record<string | symbol, unknown>;
  const custom = fields[inspect.custom] as (() => object) | undefined;
  return Object.entries(custom?.call(value) ?? value).flatMap(([name, printed]) =>
    print(printed) === print(fields[name])
      ? findMisprints(fields[name], `${path}.${name}`)
      : [`${path}.${name}`],
  );
}

async function firstBatch(watcher: Watcher): Promise<Changes | undefined> {
  for await (const batch of watcher) if (batch.changes.length > 0) return batch;
  return undefined;
}

test.each([
  { prefix: '', key: 'ñ', value: 'on', options: {} },
  { prefix: '', key: BINARY, value: BINARY, options: { lease: LARGE_LEASE } },
  { prefix: 'shop/', key: 'a', value: BINARY, options: { ttl: 60 } },
])(
  'each printed field can be read in the results for keys: %#',
  async ({ prefix, key, value, options }) => {
    const keys = prefix === '' ? relevo : relevo.namespace(prefix);
    await relevo.lease.grant(60, { lease: LARGE_LEASE });
    const mirror = await keys.mirror('');
    const changed = once(mirror, 'change');
    const { revision } = await keys.put(key, value, options);
    const parts: unknown[] = [];
    await keys.range({ all: true }, { onPart: (part) => void parts.push(part) });
    const results = {
      parts,
      mirrorChanges: await changed,
      mirrorPairs: mirror.pairs(),
      put: await keys.put(key, value, { ...options, returnPrevious: true }),
      get: await keys.get(key),
      getWithMeta: await keys.getWithMeta(key),
      range: await keys.range({ all: true }),
      txn: await keys.txn({ success: [{ kind: 'txn', success: [{ kind: 'range', key }] }] }),
      delete: await keys.delete(key, { returnPrevious: true }),
      puts: await firstBatch(keys.watch(key, { from: revision + 1, previous: true })),
      deletes: await firstBatch(keys.watch(key, { from: revision, only: 'deletes' })),
      history: await keys.history(key),
      stamps: await relevo.describeRevisions([{ revision }]),
    };
    expect(findMisprints(results, '')).toEqual([]);
  },
);

test('each printed field can be read in leases, locks, elections, users and errors', async () => {
  const granted = await relevo.lease.grant(60, { lease: LARGE_LEASE });
  await relevo.put('a', 'b', { lease: LARGE_LEASE });
  await relevo.auth.addUser('ada', null);
  await relevo.auth.addRole('shop');
  await relevo.auth.permit('shop', 'read', { prefix: 'shop/' });
  using kept = relevo.lease.keepAlive(LARGE_LEASE);
  const election = relevo.election('scheduler');
  const results = {
    granted,
    kept,
    status: await relevo.lease.timeToLive(LARGE_LEASE, { keys: true }),
    leases: await relevo.lease.list(),
    lock: await relevo.lock('job'),
    election,
    leadership: await election.campaign('me'),
    leader: await election.leader(),
    watcher: relevo.watch('a'),
    auth: await relevo.auth.status(),
    members: await relevo.cluster.members(),
    peer: relevo.peer,
    error: await relevo.lease.revoke(7).catch((error: unknown) => error),
  };
  expect(findMisprints(results, '')).toEqual([]);
  expect(print(results.lock)).toContain('aborted: false');
});

test.each([
  ['ñ', 'on', "keyText: 'ñ', text: 'on',"],
  ['a', '', "keyText: 'a', text: '',"],
  ['a', BINARY, "keyText: 'a', value: <Buffer ff 00>,"],
  [BINARY, 'on', "key: <Buffer ff 00>, text: 'on',"],
])('a pair shows text, or else bytes: %#', async (key, value, fields) => {
  await relevo.put(key, value);
  expect(print(await relevo.get(key))).toContain(`{ ${fields}`);
});

test('the changes of a batch show their text within the default depth', async () => {
  await relevo.put('a', 'on');
  await relevo.put('a', BINARY);
  await relevo.delete('a');
  const printed = print(await relevo.history('a'));
  expect(printed).toContain("{ kind: 'put', keyText: 'a', text: 'on', revision: 2,");
  expect(printed).toContain("{ kind: 'put', keyText: 'a', revision: 3,");
  expect(printed).toContain("{ kind: 'delete', keyText: 'a', revision: 4,");
});

test.each([0x61, 0xff])('a large value of the byte %i is cut short', async (byte) => {
  await relevo.put('a', Buffer.alloc(1_000_000, byte));
  expect(print(await relevo.get('a')).length).toBeLessThan(11_000);
});

test('a mirror shows the arguments and the results of its get', async () => {
  await relevo.put('port', '25');
  await relevo.put(BINARY, 'on');
  const mirror = await relevo.mirror('');
  expect(print(mirror)).toBe("Mirror { 'port' => '25', <Buffer ff 00> => 'on' }");
  expect([mirror.get('port'), mirror.get(BINARY)]).toEqual(['25', 'on']);
});

test('the JSON of a mirror and a lock is not what they print', async () => {
  await relevo.put('port', '25');
  expect(JSON.stringify(await relevo.mirror(''))).toBe('{"port":"25"}');
  const lock = await relevo.lock('job');
  const { key, revision, lease } = lock;
  const json = { key, revision, lease: String(lease), isHeld: true };
  expect(JSON.stringify(lock)).toBe(JSON.stringify(json));
});
