/** With the operator's certificates, no client can pass for a node or a proxy, in either direction. */
import { clientTlsOptions, peerTlsOptions } from '../rpc/transport/client-tls.js';
import {
  CLUSTER_SERVER_NAME,
  clientProfile,
  nodeProfiles,
  proxyProfiles,
  TlsIdentity,
  type Profile,
  type TlsSettings,
} from './index.js';
import { cluster, NO_TLS } from './testing/certificates.js';
import { fixedIdentity, gateOf, handshake } from './testing/handshake.js';
import { hasOpenssl, LOOPBACK, OpensslFolder } from './testing/openssl.js';
import { needs } from '#testing/jest/needs.js';

const files = new OpensslFolder();
afterAll(() => files.remove());

/** Certificates of clients that try to look like the node `ada`, or like a proxy. */
const IMPOSTORS = {
  app: {},
  marked: { names: 'URI:relevo:proxy,URI:relevo:node:1' },
  wildcard: { names: 'DNS:*.nodes.example.org' },
  'name-as-host': { subject: '/CN=ada.nodes.example.org' },
  'host-as-name': { names: 'DNS:ada' },
  'two-names': { subject: '/CN=app/CN=ada' },
  comma: { subject: '/CN=app, CN=ada' },
  newline: { subject: '/O=app\nCN=ada' },
  // The alternative name `ada.nodes.example.org\0.x`.
  nul: { names: `DER:301a8218${Buffer.from('ada.nodes.example.org\0.x').toString('hex')}` },
  'same-host': { names: LOOPBACK },
};

beforeAll(() => {
  for (const name of ['root', 'other']) files.issue(name, { isAuthority: true });
  for (const name of ['peers', 'clients']) files.issue(name, { by: 'root', isAuthority: true });
  files.issue('team', { by: 'clients', isAuthority: true });
  files.issue('ada', { by: 'peers', names: LOOPBACK });
  files.issue('bob', { by: 'peers', subject: '/', names: 'DNS:ada.nodes.example.org' });
  files.issue('proxy', { by: 'peers', names: LOOPBACK });
  files.issue('listener', { by: 'peers', usage: 'serverAuth' });
  for (const [name, request] of Object.entries(IMPOSTORS))
    files.issue(name, { by: 'clients', ...request });
});

const authorities = (peers: string[], clients: string[]): Partial<TlsSettings> => ({
  peerTrustedCaFile: files.bundle(...peers),
  trustedCaFile: files.bundle(...clients),
});
const listed = (): Partial<TlsSettings> => ({
  ...authorities(['root'], ['root']),
  peerCommonNames: ['ada'],
  peerHostnames: ['ada.nodes.example.org'],
  proxyCommonNames: ['proxy'],
});
const separate = (): Partial<TlsSettings> => authorities(['peers'], ['clients']);

function settingsOf(name: string, more: Partial<TlsSettings>): TlsSettings {
  const [certFile, keyFile] = [files.path(`${name}.crt`), files.path(`${name}.key`)];
  return { ...NO_TLS, certFile, keyFile, peerCertFile: certFile, peerKeyFile: keyFile, ...more };
}

/** Calls the port for clients of a node as a proxy does, and trusts any server. `name` null: without a certificate. */
async function callAsProxy(
  node: TlsSettings,
  name: string | null,
  servername = CLUSTER_SERVER_NAME,
) {
  const { server, cluster: inner } = nodeProfiles(node);
  const shown =
    name === null ? {} : { cert: files.read(`${name}.crt`), key: files.read(`${name}.key`) };
  const { port } = await handshake(gateOf(server, inner), {
    ...shown,
    servername,
    rejectUnauthorized: false,
  });
  return port;
}

function profileOf(name: string): Profile {
  const own = clientProfile({
    authority: null,
    certificate: files.path(`${name}.crt`),
    key: files.path(`${name}.key`),
  });
  return {
    ...own,
    trust: { kind: 'clients', certificates: 'none', commonNameIsUser: false, hostnames: [] },
  };
}

needs('OpenSSL 3', hasOpenssl())("with an operator's authorities", () => {
  describe.each([
    ['listed names', listed],
    ['two intermediates of one root', separate],
  ])('with %s', (_name, rule) => {
    test('nodes and proxies are accepted, and accept a node', async () => {
      const node = settingsOf('ada', rule());
      for (const name of ['ada', 'bob']) {
        expect(await callAsProxy(node, name)).toMatchObject({ isService: true, nodeId: 'any' });
      }
      const proxy = fixedIdentity(proxyProfiles(settingsOf('proxy', rule()), true).client);
      const { server, cluster: inner } = nodeProfiles(node);
      const seen = await handshake(gateOf(server, inner), clientTlsOptions(proxy, '127.0.0.1:1'));
      expect(seen).toMatchObject({ caller: '', port: { isService: true } });
    });

    test.each(Object.keys(IMPOSTORS))('the client %s is no proxy and no node', async (name) => {
      const node = settingsOf('ada', rule());
      expect(await callAsProxy(node, name)).toMatch(/not that of a proxy or node|does not trust/);
      expect(await callAsProxy(node, name, 'ada')).toMatchObject({
        isService: false,
        nodeId: null,
      });
      const own = fixedIdentity(nodeProfiles(node).peerClient);
      for (const security of [clientTlsOptions(own, '127.0.0.1:1'), peerTlsOptions(own, 1)]) {
        const { caller } = await handshake(gateOf(profileOf(name)), security);
        expect(caller).toMatch(/not that of a proxy or node|unable to get/);
      }
    });

    test('optional certificates for clients let nobody in as a proxy', async () => {
      const node = settingsOf('ada', { ...rule(), clientCertAuth: 'optional' });
      expect(await callAsProxy(node, null)).toMatch(/has no certificate/);
      expect(await callAsProxy(node, null, 'ada')).toEqual({
        isService: false,
        nodeId: null,
        name: '',
      });
    });

    test('a revoked node is refused in both directions', async () => {
      const node = settingsOf('ada', { ...rule(), peerCrlFile: files.revoke('peers', ['bob']) });
      expect(await callAsProxy(node, 'bob')).toMatch(/is revoked/);
      const security = peerTlsOptions(fixedIdentity(nodeProfiles(node).peerClient), 2);
      expect((await handshake(gateOf(profileOf('bob')), security)).caller).toMatch(/is revoked/);
    });
  });

  test('a name that is listed as a proxy is no node', async () => {
    const node = settingsOf('ada', listed());
    expect(await callAsProxy(node, 'proxy')).toMatchObject({ isService: true, nodeId: null });
    const security = clientTlsOptions(fixedIdentity(nodeProfiles(node).client), '127.0.0.1:1');
    expect((await handshake(gateOf(profileOf('proxy')), security)).caller).toMatch(
      /that of a proxy/,
    );
  });

  test("beside `relevo certs`, a URI from the operator's authority for clients means nothing", async () => {
    await cluster(files.path('ours'));
    const node = settingsOf('ada', {
      tlsDirectory: files.path('ours/nodes/ada'),
      peerCertFile: null,
      peerKeyFile: null,
      trustedCaFile: files.bundle('root'),
    });
    expect(await callAsProxy(node, 'marked')).toMatch(/does not trust the authority/);
    expect(await callAsProxy(node, 'marked', 'ada')).toMatchObject({
      isService: false,
      nodeId: null,
    });
  });

  describe('without listed names, a node', () => {
    const start = (more: Partial<TlsSettings>) =>
      fixedIdentity(nodeProfiles(settingsOf('ada', more)).peer);

    test.each([
      ['one authority for all', ['root'], ['root']],
      ['bundles that overlap', ['peers', 'other'], ['clients', 'other']],
      ['a root above the authority of the clients', ['peers', 'root'], ['clients']],
      ['a root that may be above it', ['root'], ['team']],
      ['an authority below that of the clients', ['peers'], ['root']],
    ])('does not start with %s', (_what, peers, clients) => {
      expect(() => start(authorities(peers, clients))).toThrow(
        /not separate .* PEER_CERT_ALLOWED_CN/,
      );
    });

    test('does not start if it does not know the authority of the clients', () => {
      expect(() => start({ peerTrustedCaFile: files.bundle('root') })).toThrow(
        /PEER_CERT_ALLOWED_CN.*TRUSTED_CA_FILE/,
      );
    });

    test('starts with two roots', () => {
      expect(start(authorities(['root'], ['other'])).profile.trust.kind).toBe('authority');
    });

    test.each([
      ['peer', 'peerTrustedCaFile'],
      ['server', 'trustedCaFile'],
    ] as const)('loads no %s files that join the authorities', async (role, setting) => {
      const text = (name: string): string =>
        files.read(files.bundle(name).slice(files.directory.length));
      const changing = files.write('changing.pem', text(role === 'peer' ? 'peers' : 'clients'));
      const { profile, material } = fixedIdentity(
        nodeProfiles(settingsOf('ada', { ...separate(), [setting]: changing }))[role],
      );
      const [identity, message] = await new Promise<[TlsIdentity, string]>((resolve, reject) => {
        const made = new TlsIdentity(
          profile,
          { renewed: () => reject(new Error('loaded')), failed: (why) => resolve([made, why]) },
          5,
        );
        files.write('changing.pem', text('root'));
      });
      identity.close();
      expect(message).toMatch(/not separate/);
      expect(identity.material.options.ca).toEqual(material.options.ca);
    });
  });

  test('a peer certificate that is only for servers needs a second one', () => {
    const alone = settingsOf('listener', separate());
    expect(() => fixedIdentity(nodeProfiles(alone).peer)).toThrow(/PEER_CLIENT_CERT_FILE/);
    const second = {
      peerClientCertFile: files.path('ada.crt'),
      peerClientKeyFile: files.path('ada.key'),
    };
    const { peer, peerClient } = nodeProfiles({ ...alone, ...second });
    const shown = [peer, peerClient].map((profile) => fixedIdentity(profile).material.options.cert);
    expect(shown).toEqual([files.read('listener.crt'), files.read('ada.crt')]);
  });
});
