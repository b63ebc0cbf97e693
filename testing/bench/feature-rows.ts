/** The light rows: each feature, through each interface that users call. */
import type { Load } from './callers.js';
import type { Command, Row } from './row.js';
import type { Content } from './values.js';

/** What the store holds: the number of keys, and the size and kind of their values. */
type Data = readonly [keys: number, valueBytes: number, content: Content];
type Cells = readonly [name: string, title: string, kind: string, data: Data, callers: number];

const KIB = 1024;
const ONE: Data = [1, 100, 'text'];
const SMALL: Data = [1_000, 100, 'text'];
const MANY: Data = [50_000, 20, 'text'];
const OBJECTS: Data = [2_000, 2 * KIB, 'json'];
const PAGES: Data = [100, 8 * KIB, 'text'];
const BLOBS: Data = [50, 64 * KIB, 'binary'];

const ETCD_API: readonly Cells[] = [
  ['put1', 'put 100 bytes', 'put', SMALL, 1],
  ['put', 'put 100 bytes', 'put', SMALL, 100],
  ['put-text', 'put 8 KiB of text', 'put', PAGES, 10],
  ['put-binary', 'put 64 KiB of binary data', 'put', BLOBS, 10],
  ['put-json', 'put 256 KiB of JSON', 'put', [10, 256 * KIB, 'json'], 4],
  ['get1', 'get 100 bytes', 'get', SMALL, 1],
  ['get', 'get 100 bytes', 'get', SMALL, 100],
  ['get-stale', 'get 100 bytes, serializable', 'staleGet', SMALL, 20],
  ['get-txn', 'get two values of 100 bytes in a transaction', 'getTwo', SMALL, 1],
  ['get-text', 'get 8 KiB of text', 'get', PAGES, 10],
  ['get-binary', 'get 1 MiB of binary data', 'get', [10, KIB * KIB, 'binary'], 4],
  ['range', 'list 2,000 values of 2 KiB', 'list', OBJECTS, 1],
  ['range-limit', 'the first 500 of 2,000 values of 2 KiB', 'limit', OBJECTS, 4],
  ['range-keys', 'only the keys of 50,000', 'keys', MANY, 1],
  ['range-count', 'count 10,000 keys', 'count', [10_000, 20, 'text'], 4],
  ['delete', 'put and delete a key', 'delete', SMALL, 20],
  [
    'txn',
    'put 100 keys in a transaction, and delete their prefix',
    'deletePrefix',
    [100, 100, 'json'],
    4,
  ],
  ['cas', 'compare and swap 2 KiB, with a watch', 'guarded', OBJECTS, 50],
  ['lease', 'grant a lease, put, ask for its time, revoke', 'lease', SMALL, 20],
  ['watch-open', 'open and cancel a watch', 'watch', SMALL, 10],
  ['watch-event', 'put, and wait for the event', 'events', ONE, 1],
  ['watch-fan-out', 'put, and wait for the events of 1,000 watches', 'events', SMALL, 1],
  ['watch-history', 'watch 1,000 past changes', 'history', SMALL, 1],
  ['lock1', 'lock and unlock', 'lock', ONE, 1],
  ['lock', 'lock and unlock the same lock', 'lock', ONE, 10],
  ['election', 'campaign and resign, in five elections', 'election', [5, 100, 'text'], 10],
  ['status', '`Status`', 'status', ONE, 1],
  ['members', '`MemberList`', 'members', ONE, 10],
];

/** etcd's own proxy answers keep-alives late, or not at all. */
const KEEP_ALIVES: readonly Cells[] = [
  ['renew', '1,000 keep-alives on an open stream', 'renew', SMALL, 3],
  ['renew-once', 'a keep-alive on a new stream', 'renewOnce', SMALL, 20],
];

const GATEWAY: readonly Cells[] = [
  ['gateway-put', 'put 100 bytes', 'gatewayPut', SMALL, 20],
  ['gateway-put-binary', 'put 64 KiB of binary data', 'gatewayPut', BLOBS, 4],
  ['gateway-get1', 'get 100 bytes', 'gatewayGet', SMALL, 1],
  ['gateway-get', 'get 2 KiB of JSON', 'gatewayGet', OBJECTS, 20],
  ['gateway-range', 'list 1,000 values of 100 bytes', 'gatewayList', SMALL, 1],
];

const LIBRARY: readonly Cells[] = [
  ['library-put1', 'put 100 bytes', 'put', SMALL, 1],
  ['library-put', 'put 2 KiB of JSON', 'put', OBJECTS, 50],
  ['library-get', 'get 100 bytes', 'get', SMALL, 100],
  ['library-get-binary', 'get 64 KiB of binary data', 'get', BLOBS, 4],
  ['library-range', 'list 1,000 values of 100 bytes', 'list', SMALL, 1],
  ['library-counter', 'increment a counter', 'increment', ONE, 1],
  ['library-ttl', 'put with a time to live', 'ttl', SMALL, 20],
  ['library-lock', 'lock and unlock', 'lock', ONE, 1],
  [
    'library-mirror',
    'open a mirror of 100 keys, and see a change',
    'mirror',
    [100, 100, 'json'],
    1,
  ],
  [
    'library-settings',
    'open settings of 100 keys, and see a change',
    'settings',
    [100, 100, 'text'],
    1,
  ],
];

const SECURE: readonly Cells[] = [
  ['secure-put', 'put 100 bytes', 'put', SMALL, 50],
  ['secure-get', 'get 2 KiB of JSON', 'get', OBJECTS, 20],
  ['secure-event', 'put, and wait for the event', 'events', ONE, 1],
  ['secure-login', 'log in', 'login', ONE, 2],
];

const HTTP: readonly Cells[] = [
  ['http-put1', 'put 100 bytes', 'put', SMALL, 1],
  ['http-put', 'put 100 bytes', 'put', SMALL, 50],
  ['http-put-binary', 'put 64 KiB of binary data', 'put', BLOBS, 4],
  ['http-get1', 'get 100 bytes', 'get', SMALL, 1],
  ['http-get', 'get 100 bytes', 'get', SMALL, 50],
  ['http-get-binary', 'get 64 KiB of binary data', 'get', BLOBS, 4],
  ['http-limit', 'count a request in one shared rate limit', 'increment', ONE, 50],
];

const SECURE_HTTP: readonly Cells[] = [
  ['http-secure-put', 'put 100 bytes', 'put', SMALL, 50],
  ['http-secure-get', 'get 100 bytes', 'get', SMALL, 50],
];

const POLLS: Load = { kind: 'polls', keys: 1_000, valueBytes: 1, callers: 1 };

const PREFIX = '/registry/pods/';
const IMPORTED = Array.from({ length: 100 }, (_, at) => `name${at}`);

/** The name, the title, the data, and the commands of relevo and of etcdctl. */
const COMMANDS: readonly (readonly [string, string, Data, Command, Command])[] = [
  ['command-get', 'get', SMALL, { line: 'get {key}' }, { line: 'get {key}' }],
  ['command-put', 'put', SMALL, { line: 'put {key} {n}' }, { line: 'put {key} {n}' }],
  [
    'command-export',
    'export 2,000 values of 2 KiB',
    OBJECTS,
    { line: `export ${PREFIX}` },
    { line: `get --prefix ${PREFIX}` },
  ],
  [
    'command-import',
    'import 100 keys',
    ONE,
    {
      line: 'import - --format env --into {n}/ --yes',
      input: IMPORTED.map((name) => `${name}=value\n`).join(''),
    },
    { line: 'txn', input: `\n${IMPORTED.map((name) => `put {n}/${name} value\n`).join('')}\n\n` },
  ],
  [
    'command-run',
    'start a program with 1,000 settings',
    SMALL,
    { line: `run ${PREFIX} -- true` },
    { line: `get --prefix ${PREFIX}` },
  ],
  [
    'command-backup',
    'back up 2,000 values of 2 KiB',
    OBJECTS,
    { line: 'backup --force {file}' },
    { line: 'snapshot save {file}' },
  ],
];

const ORDINARY = {
  keys: 1,
  valueBytes: 100,
  content: 'text',
  intervalMs: 100,
  timeoutMs: 3_000,
} as const;

function toRow(group: string, [name, title, kind, data, callers]: Cells): Row {
  const [keys, valueBytes, content] = data;
  return {
    name,
    title: `${group}: ${title}${callers > 1 ? `, ${callers} callers` : ''}`,
    load: { kind, keys, valueBytes, content, callers },
  };
}

export const FEATURE_ROWS: readonly Row[] = [
  ...ETCD_API.map((cells) => toRow('Go', cells)),
  ...KEEP_ALIVES.map((cells): Row => ({ ...toRow('Go', cells), skipsGrpcProxy: true })),
  ...GATEWAY.map((cells): Row => ({ ...toRow('gateway', cells), skipsGrpcProxy: true })),
  ...LIBRARY.map((cells): Row => ({ ...toRow('library', cells), isNodeProgram: true })),
  ...COMMANDS.map(([name, title, data, relevo, etcdctl]) => ({
    ...toRow('command', [name, title, 'command', data, 1]),
    commands: { relevo, etcdctl },
  })),
  ...SECURE.map((cells): Row => ({ ...toRow('TLS and logins', cells), isSecure: true })),
  {
    name: 'new-put',
    title: 'new cluster: ten puts and gets a second, 1 s / time of a put',
    load: { kind: 'putAfterGet', ...ORDINARY },
    scenario: 'new-cluster',
  },
  {
    name: 'new-get',
    title: 'new cluster: ten puts and gets a second, 1 s / time of a get',
    load: { kind: 'getAfterPut', ...ORDINARY },
    scenario: 'new-cluster',
  },
];

export const HTTP_ROWS: readonly Row[] = [
  ...HTTP.map((cells): Row => ({ ...toRow('HTTP', cells), isOverHttp: true })),
  {
    name: 'http-polls',
    title: 'HTTP: 1 s / time from a put to the answers of 1,000 long polls',
    load: POLLS,
    isOverHttp: true,
  },
  {
    name: 'http-polls-hosts',
    title: 'HTTP: the same, if each poll has an address of its own',
    load: { ...POLLS, clients: POLLS.keys },
    isOverHttp: true,
  },
  ...SECURE_HTTP.map((cells): Row => ({
    ...toRow('HTTP, TLS and a password', cells),
    isOverHttp: true,
    isSecure: true,
  })),
  {
    name: 'http-secure-get-h2',
    title: 'HTTP/2, TLS and a password: get 100 bytes, 50 callers',
    load: { kind: 'get', keys: 1_000, valueBytes: 100, content: 'text', callers: 50, http2: true },
    isOverHttp: true,
    isSecure: true,
  },
];
