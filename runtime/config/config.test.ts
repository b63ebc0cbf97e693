import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  asksForHelp,
  ConfigError,
  loadClientConfig,
  loadNodeChoices,
  loadNodeConfig,
  loadProxyConfig,
  nodeUsage,
  type Problem,
  proxyUsage,
  quorumSize,
} from './index.js';
import type { SettingTable } from './setting.js';
import { CLIENT_SETTINGS, NODE_SETTINGS, PROXY_SETTINGS } from './settings/index.js';

let directory = '';
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-config-'));
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

const node = (argv: string[] = [], environment: Record<string, string> = {}) =>
  loadNodeConfig(argv, environment, directory);

function problemsOf(load: () => unknown): readonly Problem[] {
  try {
    load();
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
    throw error;
  }
  return [];
}

const PLAIN = ['--plaintext=all'];

const listOf = (count: number): string =>
  Array.from({ length: count }, (_, at) => `${at + 1}=127.0.0.1:${5001 + at}`).join(',');

test('without any setting it is the first of the trio', () => {
  expect(node()).toMatchObject({
    nodeId: 6787,
    name: 'ada',
    port: 6787,
    peerPort: 16787,
    httpPort: 26787,
    host: '127.0.0.1',
    dataDirectory: join(directory, 'data', 'ada'),
    electionTimeoutMsMin: 1000,
    electionTimeoutMsMax: 2000,
    heartbeatMs: 100,
  });
  expect(node([], { NODE_ID: '6789' })).toMatchObject({ name: 'cy', port: 6789, peerPort: 16789 });
});

test('flags come before the environment, before .env, before defaults; empty is not given', () => {
  const names = (argv: string[], environment: Record<string, string>) =>
    node(argv, environment).name;
  expect(names([], {})).toBe('ada');
  writeFileSync(join(directory, '.env'), 'NODE_NAME="Michel" # a comment\n\n');
  expect(names([], {})).toBe('Michel');
  expect(names([], { NODE_NAME: '' })).toBe('Michel');
  expect(names([], { NODE_NAME: 'Ana', SOMETHING: 'else' })).toBe('Ana');
  expect(names(['--node-name', 'Eva'], { NODE_NAME: 'Ana' })).toBe('Eva');
  expect(names(['--node-name=Eva'], { NODE_NAME: 'Ana' })).toBe('Eva');
});

test('all wrong settings are reported at once, with name, value and valid values', () => {
  const problems = problemsOf(() =>
    node(['--nod', '3', '--port', '--heartbeat', '900ms', '--log-level=loud', 'stray'], {
      NODE_ID: 'x',
      QUORUM: '9',
      SNAPSHOT_BYTES: '-1',
      CLUSTER_STATE: 'old',
    }),
  );
  const byName = new Map(problems.map((each) => [each.name, each]));
  expect([...byName.keys()].sort()).toEqual([
    '"stray"',
    '--nod',
    '--port',
    'CLUSTER_STATE',
    'HEARTBEAT',
    'LOG_LEVEL',
    'NODE_ID',
    'QUORUM',
    'SNAPSHOT_BYTES',
  ]);
  expect(byName.get('NODE_ID')).toEqual({
    name: 'NODE_ID',
    given: '"x" (environment)',
    expected: 'expected a whole number from 1 to 2147483647',
  });
  expect(byName.get('LOG_LEVEL')?.given).toBe('"loud" (--log-level)');
  const { message } = new ConfigError(problems);
  expect(message).toMatch(/^9 settings are wrong; the program did not start:\n/);
  expect(message).toContain('  NODE_ID is "x" (environment): expected a whole number');
});

test('an error shows only the start and end of a long value, and its source', () => {
  const problems = problemsOf(() => node([], { HEARTBEAT: 'x'.repeat(70_000) }));
  const { message } = new ConfigError(problems);
  expect(message).toMatch(/HEARTBEAT is "x+ … x+" \(environment\): expected/);
  expect(message.length).toBeLessThan(1_000);
});

test('an election timeout is a range or a fixed time', () => {
  const timeouts = (text: string) => {
    const { electionTimeoutMsMin, electionTimeoutMsMax } = node([], { ELECTION_TIMEOUT: text });
    return [electionTimeoutMsMin, electionTimeoutMsMax];
  };
  expect(timeouts('10s')).toEqual([10_000, 10_000]);
  expect(timeouts('300-600ms')).toEqual([300, 600]);
  expect(timeouts('1.001s-2.01s')).toEqual([1001, 2010]);
  expect(timeouts('500ms-2s')).toEqual([500, 2000]);
  for (const wrong of ['10', '2s-1s', '1-2', '0ms', 'fast', '1s-2s-3s', '10ms-20ms']) {
    expect(problemsOf(() => timeouts(wrong)).map(({ name }) => name)).toEqual(['ELECTION_TIMEOUT']);
  }
});

test('a heartbeat is at most a third of the election timeout, by default too', () => {
  expect(node([], { ELECTION_TIMEOUT: '150-300ms' }).heartbeatMs).toBe(50);
  const given = { ELECTION_TIMEOUT: '300ms', HEARTBEAT: '100ms' };
  expect(node([], given).heartbeatMs).toBe(100);
  const [problem] = problemsOf(() => node([], { ...given, HEARTBEAT: '101ms' }));
  expect(problem).toMatchObject({ name: 'HEARTBEAT' });
  expect(problem?.expected).toMatch(
    /at most 100ms, a third of the shortest ELECTION_TIMEOUT \(300ms\)/,
  );
});

test.each([
  [1, 1],
  [3, 2],
  [4, 3],
  [5, 3],
])('the quorum of %i nodes is %i; a value that contradicts it refuses', (count, quorum) => {
  expect(quorumSize(count)).toBe(quorum);
  const environment = { NODES: listOf(count), NODE_ID: '1' };
  expect(node([], { ...environment, QUORUM: String(quorum) }).nodes).toHaveLength(count);
  const [problem] = problemsOf(() => node([], { ...environment, QUORUM: String(quorum + 1) }));
  expect(problem?.name).toBe('QUORUM');
  expect(problem?.expected).toMatch(
    new RegExp(`expected ${quorum}, which is floor\\(${count} / 2`),
  );
});

describe('NODES', () => {
  test('has one spelling, whatever the order', () => {
    const one = node(PLAIN, { NODES: '3=c:3001, 1=a:1001,2=b:2001/4444', NODE_ID: '2' });
    const other = node(PLAIN, { NODES: '1=a:1001,2=b:2001/4444,3=c:3001/13001', NODE_ID: '1' });
    expect(one.nodeList).toBe('1=a:1001,2=b:2001/4444,3=c:3001');
    expect(other.nodeList).toBe(one.nodeList);
    expect(other.clusterId).toBe(one.clusterId);
    expect(one).toMatchObject({ port: 2001, peerPort: 4444, httpPort: 22001, name: 'bob' });
  });

  test("a new cluster's id depends on its name and the ids of its nodes, and nothing else", () => {
    const id = (environment: Record<string, string>) => node(PLAIN, environment).clusterId;
    expect(id({})).toMatch(/^relevo-[0-9a-f]{8}$/);
    expect(id({ NODE_ID: '6788', HEARTBEAT: '50ms' })).toBe(id({}));
    expect(id({ CLUSTER_NAME: 'other' })).not.toBe(id({}));
    expect(id({ NODES: listOf(3), NODE_ID: '1' })).not.toBe(id({}));
    const moved = '6787=a:1,6788=b:2,6789=c:3';
    expect(id({ NODES: moved, NODE_ID: '6787' })).toBe(id({}));
  });

  test.each([
    'a,2=b',
    '1=a,b',
    'a,a',
    '6787,6788',
    '1=',
    '1=a:0',
    '1=a:70000',
    '0=a:1',
    '1=a:1,1=b:2',
    '1=a:1,2=a:1',
    '1=a:1,',
    '1=a:60000/70000',
    '1=a b:1',
    listOf(10),
  ])('%s is refused by name', (NODES) => {
    const [problem] = problemsOf(() => node([], { NODES, NODE_ID: '1' }));
    expect(problem?.name).toBe('NODES');
    expect(problem?.expected).toMatch(/1 to 9 nodes, .* as id=host:port/);
  });

  test('must contain the node itself', () => {
    const [problem] = problemsOf(() => node([], { NODE_ID: '7' }));
    expect(problem).toMatchObject({
      name: 'NODE_ID',
      expected: 'expected one of the ids in NODES: 6787, 6788, 6789',
    });
  });
});

describe('contradictions', () => {
  const cases: [string, Record<string, string>, string, RegExp][] = [
    ['one port twice', { HTTP_PORT: '6787' }, 'HTTP_PORT', /three different ports/],
    [
      'an address that other machines cannot reach',
      { NODES: '10.0.0.5,10.0.0.6', NODE_ID: '1', HOST: '127.0.0.1', PLAINTEXT: 'all' },
      'HOST',
      /10\.0\.0\.5, which is this node's address in NODES/,
    ],
  ];
  test.each(cases)('%s', (_, environment, name, expected) => {
    const problems = problemsOf(() => node([], environment));
    expect(problems.map((each) => each.name)).toEqual([name]);
    expect(problems[0]?.expected).toMatch(expected);
  });

  test('an invalid setting causes only one error', () => {
    const problems = problemsOf(() =>
      node([], { NODES: 'non sense', QUORUM: '2', HTTP_PORT: '6787' }),
    );
    expect(problems.map(({ name }) => name)).toEqual(['NODES']);
  });
});

test('sizes and booleans can be written in several ways', () => {
  const config = node(['--reflection', '--max-request-bytes', '1KiB', '--snapshot-bytes=1.5MiB'], {
    HISTORY_BYTES: '1gib',
  });
  expect(config).toMatchObject({
    reflection: true,
    requestBytesMax: 1024,
    snapshotBytes: 1_572_864,
    historyBytes: 2 ** 30,
  });
  expect(node([], { REFLECTION: 'no' }).reflection).toBe(false);
  expect(node(['--reflection', '--node-id', '6788'])).toMatchObject({
    reflection: true,
    nodeId: 6788,
  });
  expect(node(['--reflection', 'false']).reflection).toBe(false);
});

test('a configuration is frozen all the way down', () => {
  const config = node() as { electionTimeout: { min: number } };
  expect(() => {
    config.electionTimeout.min = 1;
  }).toThrow(TypeError);
  expect(Object.isFrozen(loadProxyConfig([], {}, directory).nodes[0])).toBe(true);
});

test('an unreadable .env is an error', () => {
  mkdirSync(join(directory, '.env'));
  const [problem] = problemsOf(() => node());
  expect(problem?.name).toBe('.env');
  expect(problem?.expected).toMatch(/cannot read .*\.env \(EISDIR\)/);
});

test('a proxy and a client have settings of their own, and refuse unknown flags too', () => {
  expect(loadProxyConfig(['--proxy-port', '2380'], {}, directory)).toMatchObject({
    name: 'proxy-2380',
    port: 2380,
    httpPort: 8080,
    queueTimeoutMs: 15_000,
    readFromLeader: true,
  });
  const same = { PROXY_PORT: '8080' };
  expect(problemsOf(() => loadProxyConfig([], same, directory))[0]?.name).toBe('PROXY_HTTP_PORT');
  expect(problemsOf(() => loadProxyConfig(['--node-id', '1'], {}, directory))).toHaveLength(1);
  expect(
    loadClientConfig(['--timeout', '5s'], { RELEVO_ENDPOINTS: 'localhost:1, [::1]:2' }, directory),
  ).toEqual({
    endpoints: ['localhost:1', '[::1]:2'],
    areEndpointsGiven: true,
    nodes: [],
    whyNodesAreUnused: expect.stringContaining('NODES is not set') as string,
    proxyOnly: false,
    timeoutMs: 5000,
    archiveIntervalMs: 60_000,
    archiveDays: 7,
    consistency: 'linearizable',
    tlsDirectory: null,
    tls: null,
    plaintext: 'loopback',
    clusterId: null,
    unreachableReason: null,
    user: null,
    isTimeoutGiven: true,
  });
  expect(problemsOf(() => loadClientConfig(['--endpoints', 'a b'], {}, directory))).toHaveLength(1);
});

describe('plain connections stay on this machine, unless TLS_DIR or PLAINTEXT says otherwise', () => {
  const NODES = '6787=10.0.0.1:6787,6788=10.0.0.2:6788,6789=10.0.0.3:6789';

  test.each([
    ['a node that listens', () => loadNodeConfig([], { HOST: '0.0.0.0' }, directory), 'HOST'],
    ['a node that dials', () => node([], { NODES: '127.0.0.1,10.0.0.2' }), 'PLAINTEXT'],
    [
      'a proxy that listens',
      () => loadProxyConfig([], { PROXY_HOST: '::' }, directory),
      'PROXY_HOST',
    ],
    ['a proxy that dials', () => loadProxyConfig([], { NODES }, directory), 'PLAINTEXT'],
    [
      'a client that dials',
      () => loadClientConfig(['--endpoints=127.0.0.1:1,ada:2'], {}, directory),
      'RELEVO_ENDPOINTS',
    ],
  ])('%s on another machine gets an error with the remedy', (_what, load, name) => {
    const [problem, ...others] = problemsOf(load);
    expect(others).toEqual([]);
    expect(problem?.name).toBe(name);
    expect(problem?.expected).toMatch(/TLS_DIR.*relevo certs.*PLAINTEXT=all/);
  });

  test.each([{ TLS_DIR: 'tls' }, { PLAINTEXT: 'all' }])('%j allows it', (said) => {
    const node = loadNodeConfig(
      [],
      { HOST: '0.0.0.0', NODE_ID: '6787', NODES, ...said },
      directory,
    );
    const proxy = loadProxyConfig([], { PROXY_HOST: '0.0.0.0', NODES, ...said }, directory);
    const client = loadClientConfig(['--endpoints=ada:2'], said, directory);
    const folder = 'TLS_DIR' in said ? join(directory, 'tls') : null;
    for (const config of [node, proxy, client]) expect(config.tlsDirectory).toBe(folder);
  });

  test('PLAINTEXT=http does not allow data without TLS', () => {
    const said = { HOST: '0.0.0.0', NODE_ID: '6787', NODES, PLAINTEXT: 'http' };
    expect(problemsOf(() => loadNodeConfig([], said, directory))).toHaveLength(1);
  });
});

test('names of Object.prototype are neither settings nor values', () => {
  for (const word of ['constructor', '__proto__', 'toString', 'valueOf']) {
    const said = { READ_FROM_LEADER: word };
    expect(problemsOf(() => loadProxyConfig([], said, directory))).toHaveLength(1);
  }
  writeFileSync(join(directory, '.env'), 'PORT=5000\n__proto__=1\n');
  const problems = problemsOf(() => loadNodeConfig([], {}, directory));
  expect(problems.map(({ name }) => name)).toEqual(['line 2']);
});

test('an error shows a value without control characters', () => {
  const load = () => loadClientConfig(['--consistency=\x1b[31m\x7f\u202e'], {}, directory);
  expect(load).toThrow(ConfigError);
  try {
    load();
  } catch (error) {
    expect((error as Error).message.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  }
});

const TABLES: Readonly<Record<string, SettingTable>> = {
  node: NODE_SETTINGS,
  proxy: PROXY_SETTINGS,
  client: CLIENT_SETTINGS,
};

describe.each(Object.entries(TABLES))('the table of the %s', (_kind, table) => {
  test.each(Object.values(table).map((each) => [each.name, each] as const))(
    '%s has a description and a valid default',
    (_name, each) => {
      expect(each.description.length).toBeGreaterThan(20);
      expect(each.description).toMatch(/[.]$/);
      if (each.default !== null) expect(each.parser.parse(each.default)).not.toBeNull();
    },
  );

  test('has each name and flag once', () => {
    const all = Object.values(table);
    expect(new Set(all.map(({ name }) => name)).size).toBe(all.length);
    expect(new Set(all.map(({ flag }) => flag)).size).toBe(all.length);
  });
});

test.each<[string[], Record<string, string>, string[]]>([
  [[], {}, ['ada', 'bob', 'cy']],
  [[], { PORT: '3000' }, ['ada', 'bob', 'cy']],
  [['--nodes', '127.0.0.1:7001,127.0.0.1:7002'], {}, ['ada', 'bob']],
  [['--node-id', '6789'], {}, ['cy']],
  [['--port', '7000'], {}, ['ada']],
  [[], { DATA_DIR: 'mine' }, ['ada']],
])(
  'a node with the flags %j and the environment %j may be one of %j',
  (argv, environment, names) => {
    const choices = loadNodeChoices(argv, environment, import.meta.dirname);
    expect(choices.map(({ name }) => name)).toEqual(names);
  },
);

test('--help says where all settings are, and is not an unknown flag', () => {
  expect(nodeUsage('x')).toContain('docs/settings.md');
  expect(proxyUsage('x')).toContain('docs/settings.md');
  expect(asksForHelp(['--node-id', '1', '--help'])).toBe(true);
  expect(asksForHelp([])).toBe(false);
  expect(node(['--help']).nodeId).toBe(6787);
});

describe('variables that a container platform sets for a service with the name of a setting', () => {
  const CLUSTER_IP = 'tcp://10.96.0.7:2379';
  const links = {
    PROXY_PORT: CLUSTER_IP,
    PROXY_PORT_2379_TCP: CLUSTER_IP,
    PROXY_SERVICE_HOST: '10.96.0.7',
    PROXY_HTTP_PORT: 'udp://10.96.0.8:80',
    HTTP_PORT: CLUSTER_IP,
    // Of a service `relevo-proxy`.
    RELEVO_PROXY_PORT: CLUSTER_IP,
    // Docker's links.
    PROXY_NAME: '/web/proxy',
    NODE_NAME: '/web/node',
  };

  test('are ignored, with a remark', () => {
    const proxy = loadProxyConfig([], links, directory);
    expect(proxy).toMatchObject({ name: 'proxy-2379', port: 2379, httpPort: 8080 });
    expect(proxy.warnings).toHaveLength(4);
    expect(proxy.warnings.join('\n')).toMatch(
      /^PROXY_PORT="tcp:.* is ignored.* set RELEVO_PROXY_PORT yourself/m,
    );
    const { warnings, ...config } = node([], links);
    expect(config).toMatchObject({ name: 'ada', peerPort: 16787, httpPort: 26787 });
    expect(warnings).toHaveLength(2);
  });

  test('do not override a prefixed variable or .env', () => {
    const given = { ...links, RELEVO_PROXY_PORT: '2380' };
    expect(loadProxyConfig([], given, directory).port).toBe(2380);
    writeFileSync(join(directory, '.env'), 'PROXY_PORT=2381\n');
    expect(loadProxyConfig([], links, directory).port).toBe(2381);
  });

  test('are an error in .env', () => {
    writeFileSync(join(directory, '.env'), `PROXY_PORT=${CLUSTER_IP}\n`);
    expect(problemsOf(() => loadProxyConfig([], {}, directory))).toHaveLength(1);
  });
});

test('an error for a variable of another program names the prefixed variable', () => {
  const foreign = { HOST: 'x86_64-conda-linux-gnu' };
  const { message } = new ConfigError(problemsOf(() => node([], foreign)));
  expect(message).toContain('set RELEVO_HOST, which has priority');
  expect(node([], { ...foreign, RELEVO_HOST: '127.0.0.1' }).host).toBe('127.0.0.1');
});

test.each([
  [45_535, 55_535, 65_535],
  [45_536, 55_536, 25_536],
  [65_535, 55_535, 45_535],
])('a node on port %d has the default ports %d and %d', (port, peerPort, httpPort) => {
  const NODES = `1=127.0.0.1:${port}`;
  expect(loadNodeConfig([], { NODES }, directory)).toMatchObject({
    port,
    peerPort,
    httpPort,
    nodeList: NODES,
  });
});
