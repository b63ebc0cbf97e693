/** Which combinations of the settings for TLS are allowed. */
import { resolve } from 'node:path';
import { ConfigError, loadClientConfig, loadNodeConfig, loadProxyConfig } from './index.js';

type Given = Readonly<Record<string, string>>;

/** Without an `.env`. */
const DIRECTORY = '/nowhere';
const NODES = '1=10.0.0.1:6787';
const CLIENTS = { CERT_FILE: 'c.pem' };
const PEERS = { PEER_CERT_FILE: 'p.pem', PEER_TRUSTED_CA_FILE: 'ca.pem' };

const proxy = (given: Given) => loadProxyConfig([], given, DIRECTORY);
const node = (given: Given) => loadNodeConfig([], { NODE_ID: '6787', ...given }, DIRECTORY);

function problemsOf(load: () => unknown): string[] {
  try {
    load();
  } catch (error) {
    if (error instanceof ConfigError)
      return error.problems.map(({ name, expected }) => `${name}: ${expected}`);
    throw error;
  }
  return [];
}

test.each<[Given, RegExp]>([
  [{ TRUSTED_CA_FILE: 'ca.pem' }, /^TRUSTED_CA_FILE: .* without CERT_FILE/],
  [{ ...CLIENTS, CLIENT_CERT_AUTH: 'true' }, /^CLIENT_CERT_AUTH: .* without TRUSTED_CA_FILE/],
  [{ ...CLIENTS, CLIENT_CRL_FILE: 'a' }, /^CLIENT_CRL_FILE: .* without TRUSTED_CA_FILE/],
  [
    { TLS_DIR: 'a', CLIENT_CERT_AUTH: 'false', CLIENT_CERT_ALLOWED_HOSTNAME: 'a' },
    /^CLIENT_CERT_ALLOWED_HOSTNAME/,
  ],
  [{ PEER_CERT_ALLOWED_CN: 'ada' }, /^PEER_CERT_ALLOWED_CN: .* without PEER_CERT_FILE/],
  [{ ...PEERS, PEER_CERT_ALLOWED_CN: 'ada,' }, /^PEER_CERT_ALLOWED_CN: expected names/],
  [
    { ...PEERS, PEER_CERT_ALLOWED_HOSTNAME: '.example.org' },
    /^PEER_CERT_ALLOWED_HOSTNAME: expected/,
  ],
  [
    { ...PEERS, PROXY_CERT_ALLOWED_CN: 'p' },
    /^PROXY_CERT_ALLOWED_CN: .* without PEER_CERT_ALLOWED_CN/,
  ],
  [{ ...CLIENTS, NODES }, /^PLAINTEXT: .*PEER_CERT_FILE/],
  [{ ...PEERS, NODES, PROXY_HOST: '0.0.0.0' }, /^PROXY_HOST: .* or CERT_FILE/],
])('a proxy does not start with %j', (given, problem) => {
  expect(problemsOf(() => proxy(given))).toEqual([expect.stringMatching(problem)]);
});

test('a proxy may have TLS on only one side', () => {
  expect(proxy({ ...PEERS, NODES })).toMatchObject({
    certFile: null,
    peerCertFile: resolve('/nowhere/p.pem'),
  });
  const outside = {
    ...CLIENTS,
    NODES,
    PROXY_HOST: '0.0.0.0',
    PROXY_ENDPOINTS: 'proxy',
    PLAINTEXT: 'all',
  };
  expect(proxy(outside)).toMatchObject({ certFile: resolve('/nowhere/c.pem'), warnings: [] });
  const { warnings } = proxy({ ...outside, TRUSTED_CA_FILE: 'ca.pem', CLIENT_CERT_AUTH: 'true' });
  expect(warnings).toEqual([expect.stringMatching(/does not log a client in/)]);
});

test('a node leaves CERT_FILE to the proxies only with PLAINTEXT=all', () => {
  expect(problemsOf(() => node(CLIENTS))).toEqual([expect.stringMatching(/needs PEER_CERT_FILE/)]);
  expect(node({ ...CLIENTS, PLAINTEXT: 'all' }).warnings).toEqual([
    expect.stringMatching(/uses no TLS/),
  ]);
});

test('a client needs only the authority', () => {
  const { tls } = loadClientConfig(['--endpoints=ada:1', '--cacert=ca.pem'], {}, DIRECTORY);
  expect(tls?.files).toEqual({
    authority: resolve('/nowhere/ca.pem'),
    certificate: null,
    key: null,
  });
});
