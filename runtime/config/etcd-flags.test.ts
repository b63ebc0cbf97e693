import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { adviceForFlag, ETCD_FLAGS } from './etcd-flags.js';
import { loadNodeConfig, loadProxyConfig } from './index.js';
import { NODE_SETTINGS, PROXY_SETTINGS } from './settings/index.js';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-etcd-flags-'));
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

describe.each([
  ['a node', loadNodeConfig],
  ['a proxy', loadProxyConfig],
])('%s', (_, load) => {
  test('does not start with flags of etcd, and names our setting for each', () => {
    const flags = ['--name', 'a', '--quota-backend-bytes=8', '-initial-cluster', 'a=http://b:2380'];
    expect(() => load(flags, {}, directory)).toThrow(
      /3 settings.*\n.*--name: .* NODE_NAME\n.*--quota-backend-bytes: .* MAX_DATA_BYTES\n.*-initial-cluster: .* NODES\n/,
    );
  });

  test("does not start with etcd's variables in .env", () => {
    writeFileSync(join(directory, '.env'), 'ETCD_SNAPSHOT_COUNT=5\n');
    expect(() => load([], {}, directory)).toThrow(/ETCD_SNAPSHOT_COUNT .* SNAPSHOT_ENTRIES/);
  });

  test("warns of etcd's variables in the environment, without their values", () => {
    const environment = { ETCD_DISCOVERY_PASSWORD: 'secret', ETCD_DATA_DIR: '/var/lib/etcd' };
    expect(load([], environment, directory).warnings).toEqual([
      expect.stringMatching(/^ETCD_DATA_DIR .* ignored: .* set DATA_DIR/),
      expect.stringMatching(/^ETCD_DISCOVERY_PASSWORD (?!.*secret).* NODES$/),
    ]);
  });

  test('says nothing of variables that etcd does not read either', () => {
    const environment = { ETCD_VERSION: '3.7', ETCD_SERVICE_HOST: 'a', ETCD_PORT: 'tcp://a:1' };
    expect(load([], environment, directory).warnings).toEqual([]);
  });
});

test('an experimental flag is the flag that it became', () => {
  expect(adviceForFlag('--experimental-snapshot-catchup-entries')).toContain(
    'a tenth of SNAPSHOT_ENTRIES',
  );
});

test('the advice names only settings that exist', () => {
  const names = Object.values({ ...NODE_SETTINGS })
    .concat(Object.values(PROXY_SETTINGS) as never[])
    .map(({ name }) => name);
  const named = ETCD_FLAGS.flatMap(({ advice }) => advice.match(/(?<=`)[A-Z_]+(?=[`=])/g) ?? []);
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter((name) => !names.includes(name))).toEqual([]);
});
