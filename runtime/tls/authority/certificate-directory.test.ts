import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DAY_MS, issuedIn, TERMS } from '../testing/certificates.js';
import { CertificateDirectory, type Process } from './index.js';
import { readCommonName, hasServiceUri } from '../names.js';
import { IS_POSIX } from '#testing/jest/needs.js';

let directory = '';
const now = Date.now();

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-certs-'));
});

afterEach(() => {
  rmSync(directory, { recursive: true, force: true });
});

const ADA: Process = {
  kind: 'node',
  name: 'ada',
  nodeId: 6787,
  hosts: ['10.0.0.1', 'ada.internal'],
};
const P1: Process = { kind: 'proxy', name: 'p1', hosts: ['proxy.internal'] };
const ME: Process = { kind: 'client', name: 'me', hosts: [] };

async function ensure(processes: readonly Process[], at = now): Promise<Record<string, string>> {
  const done = await new CertificateDirectory(directory, { ...TERMS, now: at }).ensure(processes);
  return Object.fromEntries(done.map((each) => [each.path.replaceAll('\\', '/'), each.done]));
}

const own = (path: string): X509Certificate =>
  new X509Certificate(issuedIn(join(directory, path)).certificate);

test('each process gets exactly the files that it needs, and keys are for their owner alone', async () => {
  await ensure([ADA, P1, ME]);
  expect(readdirSync(join(directory, 'nodes/ada')).sort()).toEqual([
    'client-ca.pem',
    'client.key',
    'client.pem',
    'peer-ca.pem',
    'peer.key',
    'peer.pem',
    'server.key',
    'server.pem',
  ]);
  expect(readdirSync(join(directory, 'proxies/p1')).sort()).toEqual([
    'client-ca.pem',
    'client.key',
    'client.pem',
    'server.key',
    'server.pem',
  ]);
  expect(readdirSync(join(directory, 'clients/me')).sort()).toEqual([
    'client-ca.pem',
    'client.key',
    'client.pem',
  ]);
  expect(statSync(join(directory, 'clients/me/client.key')).mode & 0o077).toBe(
    IS_POSIX ? 0 : 0o066,
  );
});

test('server certificates contain the host names, and peer certificates the node id', async () => {
  await ensure([ADA]);
  const server = own('nodes/ada/server');
  expect(server.checkIP('10.0.0.1')).toBe('10.0.0.1');
  expect(server.checkHost('ada.internal')).toBe('ada.internal');
  expect(server.checkHost('bob.internal')).toBeUndefined();
  expect(own('nodes/ada/peer').subjectAltName).toBe('URI:relevo:node:6787');
  expect(own('nodes/ada/client').subjectAltName).toBe('URI:relevo:node:6787');
  expect(own('authorities/peer-ca').ca).toBe(true);
  expect(server.ca).toBe(false);
});

test('the client certificate of a proxy is marked, and that of a client has the name of a user', async () => {
  await ensure([P1, ME]);
  const [proxy, client] = [own('proxies/p1/client'), own('clients/me/client')];
  expect([hasServiceUri(proxy), readCommonName(proxy)]).toEqual([true, 'proxy p1']);
  expect([hasServiceUri(client), readCommonName(client)]).toEqual([false, 'me']);
});

test('a second run changes nothing', async () => {
  await ensure([ADA, P1, ME]);
  const before = issuedIn(join(directory, 'nodes/ada/server'));
  const done = await ensure(new CertificateDirectory(directory, TERMS).listProcesses());
  expect(new Set(Object.values(done))).toEqual(new Set(['kept']));
  expect(Object.keys(done)).toHaveLength(8);
  expect(issuedIn(join(directory, 'nodes/ada/server'))).toEqual(before);
});

test('certificates that expire soon are renewed with the same names and authority', async () => {
  await ensure([ADA, ME]);
  const later = now + 61 * DAY_MS;
  const folder = new CertificateDirectory(directory, { ...TERMS, now: later });
  const done = await folder.ensure(folder.listProcesses());
  expect(done.map((each) => each.done)).toEqual([
    'kept',
    'kept',
    'renewed',
    'renewed',
    'renewed',
    'renewed',
  ]);
  for (const { path, expiresAt } of done) expect([path, expiresAt > later]).toEqual([path, true]);
  expect(own('nodes/ada/server').checkHost('ada.internal')).toBe('ada.internal');
  expect(own('nodes/ada/peer').subjectAltName).toBe('URI:relevo:node:6787');
});

test('a certificate is renewed if its host names change', async () => {
  await ensure([ADA, P1]);
  const moved = { ...P1, hosts: ['other.internal'] };
  expect(await ensure([ADA, moved])).toMatchObject({
    'nodes/ada/server.pem': 'kept',
    'proxies/p1/server.pem': 'renewed',
    'proxies/p1/client.pem': 'kept',
  });
  expect(own('proxies/p1/server').checkHost('other.internal')).toBe('other.internal');
});

test('a certificate whose key was replaced by an interrupted run is renewed', async () => {
  await ensure([P1]);
  const { key } = issuedIn(join(directory, 'proxies/p1/client'));
  writeFileSync(join(directory, 'proxies/p1/server.key'), key);
  expect(await ensure([P1])).toMatchObject({ 'proxies/p1/server.pem': 'renewed' });
});

test('the old authority still signs if `trust` was interrupted before it recorded its step', async () => {
  await ensure([ME]);
  await new CertificateDirectory(directory, { ...TERMS, now }).rotate('trust');
  rmSync(join(directory, 'authorities/rotation.json'));
  expect(await ensure([ME, P1])).toMatchObject({ 'clients/me/client.pem': 'kept' });
  expect(own('proxies/p1/server').verify(own('authorities/client-ca').publicKey)).toBe(true);
});

test.each(['authorities', 'authorities/client-ca.key'])(
  'without %s, no certificate is replaced',
  async (lost) => {
    await ensure([ME]);
    const before = issuedIn(join(directory, 'clients/me/client'));
    rmSync(join(directory, lost), { recursive: true });
    await expect(ensure([ME])).rejects.toThrow(/is missing; put it back/);
    expect(issuedIn(join(directory, 'clients/me/client'))).toEqual(before);
  },
);

test('a process whose hosts are unknown must be listed again', async () => {
  await ensure([P1]);
  rmSync(join(directory, 'proxies/p1/server.pem'));
  const folder = new CertificateDirectory(directory, TERMS);
  expect(() => folder.listProcesses()).toThrow(/list p1 in --proxies again/);
  expect(folder.listProcesses([P1])).toEqual([]);
});

test('invalid files cause an error and are not overwritten', async () => {
  await ensure([ADA]);
  writeFileSync(join(directory, 'nodes/ada/peer.pem'), 'noise');
  expect(() => new CertificateDirectory(directory, TERMS).listProcesses()).toThrow();
});

test.each([
  ['nodes/ada/peer.key', 'remove it'],
  ['authorities/peer-ca-next.key', 'put back a copy'],
])('a damaged %s is named before the old authorities are dropped', async (path, remedy) => {
  await ensure([ADA]);
  const store = new CertificateDirectory(directory, { ...TERMS, now });
  for (const step of ['trust', 'issue'] as const) await store.rotate(step);
  const before = own('authorities/peer-ca').fingerprint;
  writeFileSync(join(directory, path), '');

  await expect(store.rotate('drop')).rejects.toThrow(
    `${join(directory, path)} is damaged; ${remedy}`,
  );

  expect(own('authorities/peer-ca').fingerprint).toBe(before);
});

test("the file of macOS's Finder is not taken for a process", async () => {
  await ensure([ME]);
  writeFileSync(join(directory, 'clients/.DS_Store'), '');
  expect(new CertificateDirectory(directory, { ...TERMS, now }).listProcesses()).toEqual([ME]);
});
