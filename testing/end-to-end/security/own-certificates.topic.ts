/** Real processes with certificates as kubeadm makes them for etcd: one authority for all, and only names. */
import { mkdirSync } from 'node:fs';
import { execa } from 'execa';
import { AdminClient } from '#proto/generated/relevo/v1/admin.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { dialEnvelopeStream, PeerKind } from '#runtime/rpc/envelope/index.js';
import { GREETING } from '#runtime/rpc/envelope/testing/loopback.js';
import { clientTlsOptions } from '#runtime/rpc/transport/client-tls.js';
import { openClient } from '#runtime/rpc/transport/open-client.js';
import { clientProfile, type TlsIdentity } from '#runtime/tls/index.js';
import { fixedIdentity } from '#runtime/tls/testing/handshake.js';
import { hasOpenssl, LOOPBACK, OpensslFolder } from '#runtime/tls/testing/openssl.js';
import { relevo as command, until } from '../fixture.js';
import { runService, startService, type Environment, type Running } from '../service.js';
import { portsOfCluster } from '../temporary.js';
import { needs } from '../../jest/needs.js';

const NAMES = ['ada', 'bob'];
const START_MS = 120_000;
const files = new OpensslFolder();
/** The first port of the cluster. */
let first = 0;
const address = (offset: number): string => `127.0.0.1:${first + offset}`;
/** Offsets from the first port. */
const [NODE, PEER, PROXY] = [0, 10, 30];
const running: Running[] = [];

function settingsOf(name: string): Environment {
  const [certificate, key] = [files.path(`${name}.crt`), files.path(`${name}.key`)];
  return {
    NODES: NAMES.map((_each, at) => `${at + 1}=${address(at)}/${first + PEER + at}`).join(','),
    CERT_FILE: certificate,
    KEY_FILE: key,
    TRUSTED_CA_FILE: files.path('ca.crt'),
    CLIENT_CERT_AUTH: 'optional',
    PEER_CERT_FILE: certificate,
    PEER_KEY_FILE: key,
    PEER_TRUSTED_CA_FILE: files.path('ca.crt'),
    PEER_CERT_ALLOWED_CN: NAMES.join(','),
    PROXY_CERT_ALLOWED_CN: 'proxy',
  };
}

function start(service: 'follower' | 'proxy', name: string, more: Environment): void {
  mkdirSync(files.path(name));
  running.push(startService(service, files.path(name), { ...settingsOf(name), ...more }));
}

const flagsOf = (name: string | null): string[] => [
  ...['--cacert', files.path('ca.crt')],
  ...(name === null
    ? []
    : ['--cert', files.path(`${name}.crt`), '--key', files.path(`${name}.key`)]),
];

const relevo = (name: string | null, ...words: string[]) =>
  command(['--endpoints', address(PROXY), '--timeout', '60s', ...flagsOf(name), ...words]);

async function startAll(): Promise<void> {
  ({ first } = portsOfCluster());
  files.issue('ca', { isAuthority: true });
  for (const name of [...NAMES, 'proxy']) files.issue(name, { by: 'ca', names: LOOPBACK });
  files.issue('root', { by: 'ca', usage: 'clientAuth' });
  files.issue('app', { by: 'ca', names: `${LOOPBACK},URI:relevo:proxy,URI:relevo:node:2` });
  for (const [at, name] of NAMES.entries()) {
    start('follower', name, { NODE_ID: String(at + 1), HTTP_PORT: String(first + 20 + at) });
  }
  start('proxy', 'proxy', {
    PROXY_PORT: String(first + PROXY),
    PROXY_HTTP_PORT: String(first + 31),
  });
  await until(
    'the proxy listens',
    () => running.every(({ output }) => output().includes('listening')),
    START_MS,
  );
  const results = [
    await relevo(null, 'set', 'a', 'secret'),
    await relevo(null, 'auth', 'enable', 'pw'),
  ];
  for (const result of results) expect(result).toMatchObject({ status: 0, err: '' });
}

/** `asService`: it asks for the certificates of the cluster, as a proxy does. */
function identityOf(name: string | null, asService: boolean): TlsIdentity {
  const profile = clientProfile({
    authority: files.path('ca.crt'),
    certificate: name && files.path(`${name}.crt`),
    key: name && files.path(`${name}.key`),
  });
  return fixedIdentity(asService ? { ...profile, trust: { kind: 'authority' } } : profile);
}

/** Greets as a proxy. */
function greet(port: number, identity: TlsIdentity): Promise<string> {
  const greeting = { ...GREETING, kind: PeerKind.PEER_KIND_PROXY, clusterId: '' };
  return new Promise((resolve) => {
    const dial = dialEnvelopeStream(
      address(port),
      greeting,
      {
        connected: () => {
          resolve('accepted');
          dial.close();
        },
        lost: ({ message }) => resolve(message),
        state: () => undefined,
        replies: () => undefined,
      },
      { identity },
    );
  });
}

/** Asks for something that only root may see, and names root as the caller. */
function askAsRoot(identity: TlsIdentity): Promise<string> {
  const client = openClient(AdminClient, address(NODE), clientTlsOptions(identity, address(NODE)));
  return new Promise((resolve) => {
    client.hashKeys({ node: 1, revision: 1 }, metadataOf({ certificate: 'root' }), (error) => {
      client.close();
      resolve(error === null ? 'done' : 'refused');
    });
  });
}

describe("an operator's certificates", () => {
  afterAll(async () => {
    await Promise.all(running.map(({ stop }) => stop()));
    files.remove();
  });

  needs('OpenSSL 3', hasOpenssl())('in a cluster', () => {
    beforeAll(startAll, 2 * START_MS);

    test('a node with one authority for all does not start without the names', async () => {
      const names = { PEER_CERT_ALLOWED_CN: '', PROXY_CERT_ALLOWED_CN: '' };
      const { status, output } = await runService('follower', {
        ...settingsOf('ada'),
        ...names,
        NODE_ID: '1',
      });
      expect(status).toBeGreaterThan(0);
      expect(output).toMatch(/a client could act as a node.*PEER_CERT_ALLOWED_CN/);
    });

    test('the certificate or a login names the user', async () => {
      expect((await relevo('root', 'get', 'a')).out).toContain('secret');
      expect((await relevo(null, '--user', 'root:pw', 'get', 'a')).out).toContain('secret');
      for (const name of ['app', 'proxy', null]) {
        expect(await relevo(name, 'get', 'a')).toMatchObject({
          out: '',
          err: expect.stringMatching(/user|log in/) as string,
        });
      }
    });

    test('a listed proxy may name any user', async () => {
      expect(await greet(NODE, identityOf('proxy', true))).toBe('accepted');
      expect(await askAsRoot(identityOf('proxy', true))).toBe('done');
    });

    test.each(['app', null])(
      'the client %s is no proxy, and passes no gate of the cluster',
      async (name) => {
        expect(await greet(NODE, identityOf(name, false))).toMatch(/cannot be a proxy/);
        for (const port of [NODE, PEER]) {
          expect(await greet(port, identityOf(name, true))).toMatch(
            /not that of a proxy or node|has no certificate/,
          );
        }
        for (const asService of [false, true])
          expect(await askAsRoot(identityOf(name, asService))).toBe('refused');
      },
    );

    test('curl works in HTTP/2, as the user of its certificate', async () => {
      const curl = async (
        name: string | null,
        path: string,
        ...more: string[]
      ): Promise<string> => {
        const all = [
          '-sS',
          '-w',
          ' %{http_version} %{http_code}',
          ...flagsOf(name),
          ...more,
          `https://${address(PROXY)}${path}`,
        ];
        return (await execa('curl', all)).stdout;
      };
      expect(await curl(null, '/health')).toMatch(/"health":"true".* 2 200$/s);
      expect(await curl(null, '/health', '--tls-max', '1.2')).toMatch(/ 2 200$/);
      expect(await curl('root', '/v3/kv/range', '-d', '{"key":"YQ=="}')).toMatch(
        /c2VjcmV0.* 2 200$/s,
      );
      expect(await curl(null, '/v3/kv/range', '-d', '{"key":"YQ=="}')).toMatch(/ 2 400$/);
    });

    test('doctor reads the same settings', async () => {
      const { out } = await command(['doctor', '--as', 'proxy'], {
        directory: files.path('proxy'),
      });
      expect(out).toMatch(/server certificate.*valid for/);
      expect(out).toMatch(/2 of 2 voters/);
    });
  });
});
