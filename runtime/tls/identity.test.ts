import { copyFileSync, cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import {
  cluster,
  DAY_MS,
  forged,
  issuedIn,
  profileIn,
  read,
  writeIssued,
} from './testing/certificates.js';
import { readMaterial, TlsProblem } from './files.js';
import { TlsIdentity } from './identity.js';
import { parseNodeId, nodeUri } from './names.js';
import { isLoopback, checkPlaintextHosts } from './plaintext.js';

let directory = '';
const own = (...path: string[]): string => join(directory, ...path);

// New certificates take long, so each test gets a copy of the same ones.
const original = mkdtempSync(join(tmpdir(), 'relevo-identity-'));
beforeAll(() => cluster(original));
afterAll(() => rmSync(original, { recursive: true }));

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-identity-'));
  cpSync(original, directory, { recursive: true });
});

afterEach(() => {
  rmSync(directory, { recursive: true, force: true });
});

function problemsOf(role: 'peer' | 'server' | 'client', folder: string, now?: number): string {
  try {
    readMaterial(profileIn(own(folder), role), now);
  } catch (error) {
    if (error instanceof TlsProblem) return error.message;
    throw error;
  }
  return '';
}

describe('the files of an identity', () => {
  test('new files are valid for each role of each process', () => {
    expect(problemsOf('peer', 'nodes/ada')).toBe('');
    expect(problemsOf('server', 'nodes/ada')).toBe('');
    expect(problemsOf('server', 'proxies/p1')).toBe('');
    expect(problemsOf('client', 'proxies/p1')).toBe('');
    expect(problemsOf('client', 'clients/me')).toBe('');
  });

  test('the error names all missing files and the remedy', () => {
    const said = problemsOf('peer', 'clients/me');
    for (const file of ['peer-ca.pem', 'peer.pem', 'peer.key']) expect(said).toContain(file);
    expect(said).toContain('relevo certs');
  });

  test('the key of another certificate is refused', () => {
    copyFileSync(own('nodes/bob/server.key'), own('nodes/ada/server.key'));
    expect(problemsOf('server', 'nodes/ada')).toMatch(
      /server\.key does not belong to .*server\.pem/,
    );
  });

  test('a certificate of another authority than the one beside it is refused', () => {
    copyFileSync(own('authorities/client-ca.pem'), own('nodes/ada/peer-ca.pem'));
    expect(problemsOf('peer', 'nodes/ada')).toMatch(/is not signed by the authority in/);
  });

  test('a certificate that has expired, or is not valid yet, is refused with the date', () => {
    expect(problemsOf('client', 'clients/me', Date.now() + 91 * DAY_MS)).toMatch(/expired on/);
    expect(problemsOf('client', 'clients/me', Date.now() - DAY_MS)).toMatch(/not valid before/);
  });

  test.each(['', 'noise', '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'])(
    'an invalid certificate is an error: %j',
    (text) => {
      writeFileSync(own('clients/me/client.pem'), text);
      expect(problemsOf('client', 'clients/me')).toMatch(/client\.pem .*certificate/s);
    },
  );

  test('an invalid key is an error', () => {
    writeFileSync(own('clients/me/client.key'), 'noise');
    expect(problemsOf('client', 'clients/me')).toMatch(/client\.key contains no PEM private key/);
  });

  test('one file may contain several authorities, so that they can be replaced', async () => {
    const next = mkdtempSync(join(tmpdir(), 'relevo-next-'));
    await cluster(next);
    const both = read(own('authorities/peer-ca.pem')) + read(join(next, 'authorities/peer-ca.pem'));
    writeFileSync(own('nodes/ada/peer-ca.pem'), both);
    expect(problemsOf('peer', 'nodes/ada')).toBe('');
    writeIssued(own('nodes/ada/peer'), issuedIn(join(next, 'nodes/ada/peer')));
    expect(problemsOf('peer', 'nodes/ada')).toBe('');
    rmSync(next, { recursive: true, force: true });
  });
});

describe('an identity', () => {
  const events: string[] = [];
  const POLL_MS = 10;
  let identity: TlsIdentity;

  beforeEach(() => {
    jest.useFakeTimers({ doNotFake: ['Date'] });
    events.length = 0;
    identity = new TlsIdentity(
      profileIn(own('clients/me'), 'client'),
      {
        renewed: ({ validity }) =>
          events.push(`renewed ${new Date(validity?.expiresAt ?? 0).toISOString()}`),
        failed: (message) => events.push(`failed ${message}`),
      },
      POLL_MS,
    );
  });

  afterEach(() => {
    identity.close();
    jest.useRealTimers();
  });

  test('loads new files when both are there, and calls its followers', async () => {
    let followed = 0;
    identity.subscribe(() => {
      followed += 1;
    });
    const before = identity.material.validity?.expiresAt;
    const issued = await forged(directory, 'client', {}, { days: 5 });
    writeFileSync(own('clients/me/client.key'), issued.key);
    jest.advanceTimersByTime(5 * POLL_MS);
    expect(identity.material.validity?.expiresAt).toBe(before);
    writeFileSync(own('clients/me/client.pem'), issued.certificate);
    jest.advanceTimersByTime(POLL_MS);
    expect(identity.material.options.cert).toBe(issued.certificate);
    expect(followed).toBe(1);
    expect(events.at(-1)).toMatch(/^renewed/);
  });

  test('keeps the old files if the new ones are invalid, and reports that once', () => {
    const before = identity.material.options.cert;
    writeFileSync(own('clients/me/client.pem'), 'noise');
    jest.advanceTimersByTime(10 * POLL_MS);
    expect(identity.material.options.cert).toBe(before);
    expect(events).toEqual([
      expect.stringMatching(/^failed .*client\.pem contains no PEM certificate/),
    ]);
  });
});

test('a node id is read only if the certificate contains exactly one', () => {
  expect(parseNodeId(`URI:${nodeUri(6787)}`)).toBe(6787);
  expect(parseNodeId(`DNS:ada, URI:${nodeUri(7)}, IP Address:127.0.0.1`)).toBe(7);
  expect(parseNodeId(`URI:${nodeUri(7)}, URI:${nodeUri(8)}`)).toBeNull();
  expect(parseNodeId('DNS:"URI:relevo:node:7"')).toBeNull();
  expect(parseNodeId('URI:relevo:node:7x')).toBeNull();
  expect(parseNodeId(undefined)).toBeNull();
});

test.each([
  ['127.0.0.1', true],
  ['127.8.9.1', true],
  ['localhost', true],
  ['::1', true],
  ['0.0.0.0', false],
  ['::', false],
  ['10.0.0.1', false],
  ['127.example.org', false],
  ['ada.internal', false],
])('%s stays on this machine: %s', (host, stays) => {
  expect(isLoopback(host)).toBe(stays);
  expect(checkPlaintextHosts([host], 'loopback', 'CERT_FILE') === null).toBe(stays);
  expect(checkPlaintextHosts([host], 'http', 'CERT_FILE') === null).toBe(stays);
  expect(checkPlaintextHosts([host], 'all', 'CERT_FILE')).toBeNull();
});
