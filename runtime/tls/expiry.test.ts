import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import { CertificateDirectory } from './authority/index.js';
import { readFileValidity, warnDaily } from './index.js';
import { cluster, DAY_MS, forged, profileIn, TERMS, writeIssued } from './testing/certificates.js';
import { fixedIdentity, gateOf, handshake } from './testing/handshake.js';

const directory = mkdtempSync(join(tmpdir(), 'relevo-expiry-'));
beforeAll(() => cluster(directory));
afterEach(() => jest.useRealTimers());
afterAll(() => rmSync(directory, { recursive: true }));

test('a process warns once a day for all its certificates, also after their end', () => {
  const roles = ['peer', 'server', 'client'] as const;
  const identities = roles.map((role) =>
    fixedIdentity(profileIn(join(directory, 'nodes/ada'), role)),
  );
  const start = Date.now();
  const lines: string[] = [];
  jest.useFakeTimers();
  const stop = warnDaily('ada', identities, (line) => lines.push(line));
  for (let day = 0; day < 92; day += 0.25) {
    jest.setSystemTime(start + day * DAY_MS);
    jest.advanceTimersToNextTimer();
  }
  stop();
  expect(lines).toHaveLength(32);
  expect(lines[0]).toMatch(/^the certificate of ada expires in 29 days; .*certs DIR --days 90`/);
  expect(lines[29]).toContain('expires in less than a day');
  expect(lines[30]).toContain('has expired');
});

test('a certificate that names no maker is from another authority', async () => {
  writeIssued(join(directory, 'own'), await forged(directory, 'client', {}));
  expect(readFileValidity(join(directory, 'own.pem'))?.maker).toBe('other');
});

test('after the end of an authority, the warning and the refusal of a client name it', async () => {
  const old = join(directory, 'old');
  const terms = { ...TERMS, authorityDays: 1, now: Date.now() - 2 * DAY_MS };
  await new CertificateDirectory(old, terms).ensure([{ kind: 'proxy', name: 'p1', hosts: [] }]);
  const profile = profileIn(join(old, 'proxies/p1'), 'server');

  const lines: string[] = [];
  warnDaily('p1', [fixedIdentity(profile)], (line) => lines.push(line))();
  expect(lines).toEqual([expect.stringMatching(/has expired.*--rotate-authority trust/)]);

  const { certificate: cert, key } = await forged(old, 'client', {});
  const { port } = await handshake(gateOf(profile), { cert, key, rejectUnauthorized: false });
  expect(port).toContain("an authority of the client's certificate has expired");
});
