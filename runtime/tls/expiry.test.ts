import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import { readFileValidity, warnDaily } from './index.js';
import { cluster, DAY_MS, forged, profileIn, writeIssued } from './testing/certificates.js';
import { fixedIdentity } from './testing/handshake.js';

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
