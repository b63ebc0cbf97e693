import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { KeyValue, StoredLease, StoredRole } from '#proto/generated/messages.js';
import { FIRST_LEASE, RECORDS_PREFIX } from '../../api/reserved.js';
import { DatabaseDamaged } from '../../bbolt/index.js';
import { contentsOf, fileOf, written, type Contents } from '../../bbolt/testing/files.js';
import { encode } from '../../protobuf/index.js';
import { startOf } from '../data/history-position.js';
import type { Store } from '../store.js';
import { Driver, put, range, storeFrom } from '../testing/driver.js';
import { EtcdImport } from './import.js';
import { encodeInteger } from './schema.js';
import {
  databaseOf,
  deleteAt,
  exported,
  movedStore,
  putAt,
  revisionKey,
} from './testing/databases.js';
import { fromBytes } from '../text/conversions.js';

const CLOCK_US = 1_800_000_000_000_000;

const importOf = (contents: Contents): EtcdImport => new EtcdImport(fileOf(databaseOf(contents)));

/** What a watch from this revision gets. */
function historyOf(store: Store, revision: number): string[] {
  const read = store.history.changesFrom(startOf(revision), Infinity);
  if ('kind' in read) return [read.code];
  return read.changes.map(
    ({ pair }) => `${pair.modRevision} ${pair.version === 0 ? 'delete' : 'put'} ${pair.key}`,
  );
}

const leaseEntry = (ID: number): [string, string] => [
  fromBytes(encodeInteger(ID)),
  fromBytes(encode(StoredLease, { ID, TTL: 60 })),
];

// testing/make-fixture.sh shows what they contain.
describe.each(['3.4', '3.7'])('a snapshot of etcd %s', (version) => {
  const path = new URL(`testing/etcd-${version}.db.gz`, import.meta.url);
  const database = new Uint8Array(gunzipSync(readFileSync(path))).subarray(0, -32);
  const state = new EtcdImport(fileOf(database));
  const store = movedStore(database);

  test('has its keys, with revisions, versions and leases', () => {
    const pairOf = (key: string) => store.read(range(key));
    expect([store.revision, store.compactedRevision, store.keyCount]).toEqual([13, 8, 123]);
    expect(['kept', 'a', '\xff\0', 'large', 'gone'].map(pairOf)).toMatchObject([
      { pairs: [{ value: '3', createRevision: 2, modRevision: 8, version: 3, lease: 0 }] },
      { pairs: [{ value: '2', createRevision: 9, modRevision: 10, lease: 2n ** 63n - 1n }] },
      { pairs: [{ value: '\x80\n', lease: -5 }] },
      { pairs: [{ value: 'x'.repeat(70_000) }] },
      { pairs: [] },
    ]);
    expect(store.leases()).toMatchObject([
      { lease: -5, ttl: 7_200 },
      { lease: 2n ** 63n - 1n, ttl: 3_600 },
    ]);
  });

  test('has its history, in the order of the operations', () => {
    expect(historyOf(store, 7)).toEqual(['revision-compacted']);
    expect(historyOf(store, 8)).toEqual([
      // An older etcd loses the deletions of the compacted revision.
      ...(version === '3.4' ? [] : ['8 delete z']),
      ...['8 put kept', '9 put b', '9 put a', '9 delete many/100'],
      ...['10 put a', '11 put \xff\0', '12 put large', '13 delete b'],
    ]);
    expect(new Driver(store).pairs(8)).toContain('many/100=value-of-100');
  });

  test('has its users and roles', () => {
    const hash = expect.stringMatching(/^\$2a\$04\$.{53}$/) as string;
    expect(store.auth.viewFor('root', true)).toMatchObject({
      enabled: true,
      users: [
        { name: 'by-certificate', verifier: '', roles: [] },
        { name: 'root', verifier: hash, roles: ['root'] },
        { name: 'zoë', verifier: hash, roles: ['app'] },
      ],
    });
    expect(store.auth.tables.roles.get('app')).toEqual([
      { key: 'a', end: null, access: 'read-write' },
      { key: 'many/', end: 'many0', access: 'read' },
    ]);
  });

  test('gives the same lines, however it is sorted, and a node saves the same again', () => {
    const lines = [...state.lines(true)];
    expect([...new EtcdImport(fileOf(database), 3).lines(true)]).toEqual(lines);
    expect([...store.lines()]).toEqual(lines);
  });

  test('needs the memory that was estimated', () => {
    expect(state.counts.memory + state.counts.historyMemory).toBeCloseTo(store.memory, -3);
    expect(state.counts.memory).toBe(storeFrom(state.lines(false), 1).memory);
  });

  test('is written again with the values that etcd wrote', () => {
    const [ours, etcds] = [contentsOf(exported(store)), contentsOf(database)];
    const valuesOf = (contents: Contents) => contents['key']?.map(([, value]) => value);
    expect(valuesOf(ours)).toEqual(valuesOf(etcds));
    for (const name of ['auth', 'authRoles', 'authUsers', 'lease']) {
      expect(ours[name]).toEqual(etcds[name]);
    }
    expect(Object.keys(ours)).toEqual(Object.keys(etcds));
  });

  test('goes on at its revision after a move, but with new ids', () => {
    const node = new Driver(movedStore(database));
    expect(node.store.epochs.source).toBe('moved');
    node.apply({ kind: 'begin-epoch', id: 7, clockUs: CLOCK_US });
    const write = {
      kind: 'write',
      session: 0,
      sequence: 0,
      lowestAwaited: 0,
      user: 'root',
    } as const;
    expect(node.apply({ ...write, operation: put('a', '3') })).toMatchObject({ revision: 14 });
    expect(node.store.compactedRevision).toBe(8);
    const grant = { kind: 'grant', lease: 0, ttl: 5 } as const;
    expect(node.apply({ ...write, operation: grant })).toMatchObject({ lease: 7_000_004 });
  });

  test('goes on at a much higher revision after an ordinary restore', () => {
    const node = new Driver(storeFrom(state.lines(false), 1));
    node.apply({ kind: 'begin-epoch', id: 7, clockUs: CLOCK_US });
    expect([node.store.revision, node.store.compactedRevision]).toEqual([CLOCK_US, CLOCK_US]);
    expect(node.pairs()).toEqual(new Driver(store).pairs());
  });
});

test('a compaction that etcd had not finished is completed', () => {
  const store = movedStore(
    databaseOf({
      key: [putAt(3, 0, 'a'), deleteAt(4, 0, 'b'), putAt(5, 0, 'a'), putAt(7, 0, 'a')],
      meta: [
        ['finishedCompactRev', revisionKey(2)],
        ['scheduledCompactRev', revisionKey(6)],
      ],
    }),
  );
  expect(store.compactedRevision).toBe(6);
  expect([new Driver(store).pairs(6), historyOf(store, 6)]).toEqual([['a=5.0'], ['7 put a']]);
  expect([...store.lines()]).toHaveLength(3);
});

test.each<[string, Contents]>([
  ['only as that of the compaction', { meta: [['finishedCompactRev', revisionKey(9)]] }],
  ['only as the mark of --bump-revision', { key: [putAt(2, 0, 'a'), [revisionKey(9), '']] }],
  ['only in a record of a proxy', { key: [putAt(2, 0, 'a'), putAt(9, 0, `${RECORDS_PREFIX}1`)] }],
])('a revision is kept in both directions if it exists %s', (_, contents) => {
  const store = movedStore(databaseOf({ key: [putAt(2, 0, 'a')], ...contents }));
  expect([store.revision, new Driver(store).pairs()]).toEqual([9, ['a=2.0']]);
  expect(contentsOf(exported(store))['key']?.at(-1)).toEqual([revisionKey(9, 0, true), '']);
  expect([...movedStore(exported(store)).lines()]).toEqual([...store.lines()]);
});

test('the records and leases of proxies are left out, but not a lease with the key of a client', () => {
  const state = importOf({
    key: [putAt(2, 0, `${RECORDS_PREFIX}1`, FIRST_LEASE), putAt(2, 1, 'a', FIRST_LEASE + 1)],
    lease: [leaseEntry(7), leaseEntry(FIRST_LEASE), leaseEntry(FIRST_LEASE + 1)],
  });
  expect([state.proxyRecords, state.counts.keys]).toEqual([1, 1]);
  expect([...state.leases.keys()]).toEqual([7, FIRST_LEASE + 1]);
});

test('a key whose lease is missing is kept, and counted', () => {
  const state = importOf({ key: [putAt(2, 0, 'a', 7)] });
  expect(state.counts.keysWithoutLease).toBe(1);
  expect(storeFrom(state.lines(true), 1).read(range('a'))).toMatchObject({ pairs: [{ lease: 0 }] });
});

test('of several changes of a key in one revision, the last one is kept, and the others are counted', () => {
  const state = importOf({
    key: [
      putAt(2, 0, 'a'),
      deleteAt(3, 0, 'a'),
      putAt(3, 1, 'a'),
      putAt(4, 0, 'b'),
      deleteAt(4, 1, 'b'),
    ],
  });
  const store = storeFrom(state.lines(true), 1);
  expect([store.revision, new Driver(store).pairs()]).toEqual([4, ['a=3.1']]);
  expect([historyOf(store, 1), state.counts.replacedChanges]).toEqual([['2 put a', '3 put a'], 3]);
});

test.each<[string, Contents, RegExp]>([
  ['a key that is no revision', { key: [['short', '']] }, /has no revision/],
  ['a value that is no message', { key: [[revisionKey(2), '\x0a\x09a']] }, /can't be decoded/],
  ['a version of another revision', { key: [[revisionKey(3), putAt(2, 0, 'a')[1]]] }, /revision 3/],
  ['a huge sub-revision', { key: [putAt(2, 2 ** 32, 'a')] }, /has no revision/],
  ['a deletion at revision 0', { key: [deleteAt(0, 0, 'a')] }, /revision 0/],
  [
    'a huge version',
    {
      key: [
        [
          revisionKey(2),
          fromBytes(encode(KeyValue, { key: 'a', modRevision: 2, version: 2 ** 53 - 1 })),
        ],
      ],
    },
    /not a version/,
  ],
  ['a huge revision', { key: [putAt(2 ** 52, 0, 'a')] }, /can't continue/],
  [
    'a lease under another id',
    { lease: [[leaseEntry(1)[0], leaseEntry(2)[1]]] },
    /lease of its id/,
  ],
  ['a name that is not a string', { authUsers: [['\xff', '']] }, /not UTF-8/],
  [
    'an unknown permission',
    { authRoles: [['r', fromBytes(encode(StoredRole, { permissions: [{ permType: 3 }] }))]] },
    /type 3/,
  ],
  ['an unclear state of authentication', { auth: [['authEnabled', '\x03']] }, /not 0 or 1/],
  ['a newer schema', { meta: [['storageVersion', '3.8.0']] }, /"3.8.0"; Relevo reads 3.4 to 3.7/],
])('%s is refused', (_, contents, message) => {
  expect(() => importOf(contents)).toThrow(DatabaseDamaged);
  expect(() => importOf(contents)).toThrow(message);
});

test('the bbolt file of another program is refused', () => {
  expect(() => new EtcdImport(fileOf(written({ key: [] })))).toThrow(/no bucket "auth" of etcd/);
});
