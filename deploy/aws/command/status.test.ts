import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import { readMaterial } from '#runtime/tls/index.js';
import { DAY_MS, profileIn } from '#runtime/tls/testing/certificates.js';
import { certificatesOf, makeCertificates } from './installation.js';
import { createPlan, layOutHosts } from './plan.js';
import { describeRenewal } from './status.js';

const folder = mkdtempSync(join(tmpdir(), 'relevo-status-'));
afterAll(() => {
  jest.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

test('certificates near their end advise `up`, which renews them', async () => {
  const hosts = layOutHosts({ nodes: 3, proxies: 1, hasClient: true }, ['a', 'b', 'c']);
  for (const [at, host] of hosts.entries()) host.address = `10.0.0.${at + 1}`;
  const cluster = { folder, plan: { ...createPlan('t3.micro', hosts), appGroup: 'sg-1' } };
  await makeCertificates(cluster, 'expiring');
  const start = Date.now();
  const day = (number: number): number => start + number * DAY_MS;
  expect(describeRenewal(cluster, day(334))).toBeNull();
  expect(describeRenewal(cluster, day(335))).toMatch(
    /app expires in 29 days. Run: npm run aws -- up$/,
  );
  const ada = profileIn(certificatesOf(folder, { name: 'ada', role: 'node' }), 'peer');
  expect(() => readMaterial(ada, day(366))).toThrow(/expired on .*`npm run aws -- up`/);

  jest.spyOn(Date, 'now').mockReturnValue(day(335));
  const log = jest.spyOn(console, 'log').mockReturnValue();
  await makeCertificates(cluster, 'expiring');
  expect(describeRenewal(cluster, day(366))).toBeNull();
  expect(log.mock.calls.join()).toContain('Give your program its new certificate');
});
