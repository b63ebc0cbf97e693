/**
 * Every command reads its settings from the same sources, in the same order: flags, the environment (with the prefix
 * first), .env, defaults.
 */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  PER_PROCESS_SETTINGS,
  CLIENT_SETTINGS,
  loadClientConfig,
  loadNodeConfig,
  loadProxyConfig,
  NODE_SETTINGS,
  OWN_CERTIFICATES,
  PROXY_SETTINGS,
  type SettingTable,
} from '#runtime/config/index.js';
import { draftLayout, type Layout } from './layout.js';
import { nodeSettings, proxySettings } from './process-settings.js';
import { refuseWrongSettings } from './settings-check.js';

/** The tests write .env a thousand times, which is slow on a disk. */
const ROOT = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(ROOT, 'relevo-sources-'));
});
afterEach(() => {
  rmSync(folder, { recursive: true });
});

/** Two values of each setting that are not the default, and are valid with `flagsNeededBy`. */
const SAMPLES: Readonly<Record<string, readonly [string, string]>> = {
  NODES: ['6787=127.0.0.1:6001', '6787=127.0.0.1:6002'],
  CLUSTER_NAME: ['one', 'two'],
  NODE_ID: ['6788', '6789'],
  NODE_NAME: ['eva', 'leo'],
  CLUSTER_STATE: ['existing', 'new'],
  MOVED_TO: ['127.0.0.2', '127.0.0.3:7000,127.0.0.4:7000/7001'],
  QUORUM: ['2', '2'],
  HOST: ['127.0.0.2', '127.0.0.3'],
  // The environment's PORT can only repeat the port in NODES.
  PORT: ['6787', '5002'],
  DIRECT_CLIENTS: ['false', 'true'],
  HTTP_PORT: ['5003', '5004'],
  DATA_DIR: ['here', 'there'],
  ELECTION_TIMEOUT: ['5s', '6s'],
  HEARTBEAT: ['50ms', '60ms'],
  DISK_STALL: ['3s', '4s'],
  SNAPSHOT_ENTRIES: ['11', '12'],
  SNAPSHOT_BYTES: ['5KiB', '6KiB'],
  QUIET_SNAPSHOT: ['3s', '4s'],
  HISTORY_REVISIONS: ['3', '4'],
  HISTORY_BYTES: ['65KiB', '66KiB'],
  MAX_DATA_BYTES: ['65MiB', '66MiB'],
  MAX_MEMORY: ['512MiB', '513MiB'],
  LOGIN_TIMEOUT: ['20s', '30s'],
  MAX_TXN_OPS: ['3', '4'],
  AUDIT_LOG: ['audit-1.jsonl', 'audit-2.jsonl'],
  WATCH_PROGRESS_INTERVAL: ['5s', '6s'],
  PROXY_NAME: ['front', 'back'],
  PROXY_HOST: ['127.0.0.2', '127.0.0.3'],
  PROXY_PORT: ['5005', '5006'],
  PROXY_HTTP_PORT: ['5007', '5008'],
  PROXY_ENDPOINTS: ['a.example:1', 'b.example:2,c.example:2'],
  API_HOSTS: ['a.example', 'b.example,c.example'],
  DASHBOARD: ['false', 'true'],
  DASHBOARD_TOKEN: ['a'.repeat(16), 'b'.repeat(16)],
  DASHBOARD_HOSTS: ['a.example', 'b.example'],
  CORS: ['https://a.example', 'https://b.example'],
  CONTROL: ['false', 'false'],
  SUPERVISOR_SOCKET: ['one.sock', 'two.sock'],
  BACKEND: ['etcd://127.0.0.1:1', 'etcds://a.example:2'],
  BACKEND_CACERT: ['ca-1.pem', 'ca-2.pem'],
  BACKEND_CERT: ['1.pem', '2.pem'],
  BACKEND_KEY: ['1.key', '2.key'],
  BACKEND_USER: ['ada:secret', 'bob:secret'],
  QUEUE_TIMEOUT: ['2s', '3s'],
  NODE_SILENCE: ['400ms', '500ms'],
  READ_FROM_LEADER: ['false', 'true'],
  TLS_DIR: ['tls-1', 'tls-2'],
  CERT_FILE: ['1.pem', '2.pem'],
  KEY_FILE: ['1.pem', '2.pem'],
  TRUSTED_CA_FILE: ['1.pem', '2.pem'],
  CLIENT_CRL_FILE: ['1.pem', '2.pem'],
  PEER_CERT_FILE: ['1.pem', '2.pem'],
  PEER_KEY_FILE: ['1.pem', '2.pem'],
  PEER_CLIENT_CERT_FILE: ['1.pem', '2.pem'],
  PEER_CLIENT_KEY_FILE: ['1.pem', '2.pem'],
  PEER_TRUSTED_CA_FILE: ['1.pem', '2.pem'],
  PEER_CRL_FILE: ['1.pem', '2.pem'],
  CLIENT_CERT_ALLOWED_HOSTNAME: ['ada', 'bob,cy'],
  PEER_CERT_ALLOWED_CN: ['ada', 'bob,cy'],
  PEER_CERT_ALLOWED_HOSTNAME: ['ada', 'bob,cy'],
  PROXY_CERT_ALLOWED_CN: ['ada', 'bob,cy'],
  PROXY_CERT_ALLOWED_HOSTNAME: ['ada', 'bob,cy'],
  CLIENT_CERT_AUTH: ['optional', 'true'],
  TLS_MIN_VERSION: ['TLS1.3', 'TLS1.2'],
  CIPHER_SUITES: ['TLS_RSA_WITH_AES_128_CBC_SHA', 'TLS_RSA_WITH_AES_256_CBC_SHA'],
  PLAINTEXT: ['http', 'all'],
  MAX_REQUEST_BYTES: ['1537KiB', '2MiB'],
  REQUEST_TIMEOUT: ['2s', '3s'],
  LOG_LEVEL: ['warn', 'error'],
  LOG_FORMAT: ['json', 'pretty'],
  REFLECTION: ['true', 'false'],
  RELEVO_ENDPOINTS: ['127.0.0.1:1', '127.0.0.1:2'],
  RELEVO_PROXY_ONLY: ['true', 'false'],
  RELEVO_TIMEOUT: ['2s', '3s'],
  RELEVO_CONSISTENCY: ['stale', 'linearizable'],
  RELEVO_USER: ['ada:secret', 'bob:secret'],
  RELEVO_ARCHIVE_INTERVAL: ['2s', '3s'],
  RELEVO_ARCHIVE_DAYS: ['2', '3'],
  RELEVO_CACERT: ['1.pem', '2.pem'],
  RELEVO_CERT: ['1.pem', '2.pem'],
  RELEVO_KEY: ['1.key', '2.key'],
};

/** The flags without which a setting for certificates is an error. */
function flagsNeededBy(name: string): string[] {
  if (name === 'RELEVO_KEY') return ['--cert=own.pem'];
  if (!/(CERT|KEY|CA|CRL)_FILE$|_CERT_A/.test(name)) return [];
  if (name === 'PEER_CLIENT_KEY_FILE') return ['--tls-dir=tls', '--peer-client-cert-file=own.pem'];
  return ['--tls-dir=tls', ...(name.startsWith('PROXY_') ? ['--peer-cert-allowed-cn=own'] : [])];
}

type Load = (argv: string[], environment: Record<string, string>, directory: string) => unknown;

const COMMANDS: readonly (readonly [string, SettingTable, Load])[] = [
  ['leader and follower, restore, doctor --as node', NODE_SETTINGS, loadNodeConfig],
  ['proxy, doctor', PROXY_SETTINGS, loadProxyConfig],
  ['client', CLIENT_SETTINGS, loadClientConfig],
];

const cases = COMMANDS.flatMap(([command, table, load]) =>
  Object.values(table).map((setting) => ({ command, setting, name: setting.name, load })),
);

const samplesOf = (name: string): readonly [string, string] => {
  const samples = SAMPLES[name];
  if (samples === undefined) throw new Error(`give two values of ${name} in SAMPLES`);
  return samples;
};

test.each(cases)('$command: $name', ({ setting: { name, flag }, load }) => {
  const [wanted, other] = samplesOf(name);
  const prefixed = name.startsWith('RELEVO_') ? name : `RELEVO_${name}`;
  const read = (argv: string[], environment: Record<string, string>, file = ''): unknown => {
    writeFileSync(join(folder, '.env'), file);
    return load([...flagsNeededBy(name), ...argv], environment, folder);
  };
  const expected = read([`${flag}=${wanted}`], {});
  expect(read([`${flag}=${wanted}`], { [prefixed]: other, [name]: other }, `${name}=${other}`)) //
    .toEqual(expected);
  expect(read([], { [name]: other, [prefixed]: wanted }, `${name}=${other}`)).toEqual(expected);
  expect(read([], { [name]: wanted }, `${name}=${other}\n${prefixed}=${other}`)).toEqual(expected);
  expect(read([], {}, `${prefixed}=${wanted}`)).toEqual(expected);
  expect(read([], {}, `${name}=${wanted}`)).toEqual(expected);
});

describe('npm start', () => {
  const OWN = new Set(PER_PROCESS_SETTINGS);
  const layoutOf = (environment: Record<string, string>, file: string): Layout => {
    writeFileSync(join(folder, '.env'), file);
    const dataDirectory = join(folder, 'data');
    const control = { token: 'c'.repeat(16), socketPath: join(folder, 'control.sock') };
    const options = { dataDirectory, workingDirectory: folder, environment, control };
    return draftLayout(options, false);
  };
  /** What the first node and the proxy are started with. */
  const started = (environment: Record<string, string>, file = ''): unknown => {
    const layout = layoutOf(environment, file);
    refuseWrongSettings(layout);
    const [node] = layout.record.nodes;
    const [proxy] = layout.proxies;
    if (node === undefined || proxy === undefined) throw new Error('nothing would be started');
    return {
      node: loadNodeConfig([], nodeSettings(layout, node).environment, folder),
      proxy: loadProxyConfig([], proxySettings(layout, proxy).environment, folder),
    };
  };
  const tables: readonly SettingTable[] = [NODE_SETTINGS, PROXY_SETTINGS];
  const names = [
    ...new Set(tables.flatMap((table) => Object.values(table).map(({ name }) => name))),
  ];

  const isValidAlone = (name: string): boolean => flagsNeededBy(name).length === 0;

  test.each(names.filter((name) => !OWN.has(name) && isValidAlone(name)))('reads %s', (name) => {
    const [wanted, other] = samplesOf(name);
    const expected = started({ [`RELEVO_${name}`]: wanted });
    const isCheck = name === 'QUORUM';
    if (!isCheck) expect(expected).not.toEqual(started({}));
    expect(started({ [name]: wanted }, `${name}=${other}`)).toEqual(expected);
    expect(started({}, `${name}=${wanted}`)).toEqual(expected);
  });

  const refused = ['TLS_DIR', ...OWN_CERTIFICATES.map(({ name }) => name)];

  test.each(refused)('refuses %s, and names --tls', (name) => {
    expect(() => started({ [name]: samplesOf(name)[0] })).toThrow(/--tls/);
  });

  test.each([...OWN].filter((name) => !refused.includes(name)))(
    'says that it chooses %s for each process',
    (name) => {
      const [given] = samplesOf(name);
      expect(layoutOf({ [name]: given }, '').local.ignored).toEqual([`${name} (environment)`]);
      expect(started({ [name]: given, [`RELEVO_${name}`]: given })).toEqual(started({}));
    },
  );
});
