/** Certificates near their end warn wherever an operator looks, until they are renewed. */
import { join } from 'node:path';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { DAY_MS, TERMS } from '#runtime/tls/testing/certificates.js';
import { afterTest, ownCluster, relevo as command, until } from '../fixture.js';
import { logOf, pageOf } from '../processes.js';
import { DASHBOARD_TOKEN } from './ways-in.js';

test('certificates announce their end, and the advice ends the warning', async () => {
  const { cluster, relevo, directory, environment } = await ownCluster({
    nodes: 2,
    tls: true,
    environment: { DASHBOARD_TOKEN },
  });
  expect((await relevo('cluster')).err).toBe('');
  const folder = join(cluster.dataDirectory, 'tls');
  const aged = new CertificateDirectory(folder, {
    ...TERMS,
    days: 365,
    renewDays: 1_000,
    now: Date.now() - 355 * DAY_MS,
  });
  await aged.ensure(aged.listProcesses());
  const warning = 'expires in 9 days; to renew, run `relevo certs DIR --days 365`';

  for (const service of [...cluster.nodes, ...cluster.proxies]) {
    await until(`${service.name} warns`, () => logOf(service).includes(warning));
    const metrics = await pageOf(service, '/metrics');
    const [, seconds] =
      /^relevo_certificate_warning_timestamp_seconds\S+ (\S+)/m.exec(metrics) ?? [];
    expect((Date.now() - Number(seconds) * 1_000) / DAY_MS).toBeCloseTo(20, 1);
  }
  await until('the command warns of all', async () =>
    (await relevo('cluster')).err.includes(`ada, bob, proxy, this client ${warning}`),
  );
  const { out } = await relevo('doctor');
  expect(out).toContain('warn  client certificate: valid for 9 days; to renew');
  expect(out).toContain(`ada, bob, proxy ${warning}`);
  const state = await fetch(`http://127.0.0.1:${cluster.proxies[0]?.httpPort}/api/state`, {
    headers: { authorization: `Bearer ${DASHBOARD_TOKEN}` },
  });
  expect(await state.text()).toContain('"holders":["ada","bob","proxy"]');

  const interrupt = new AbortController();
  afterTest(() => interrupt.abort());
  let log = '';
  const archiver = command(['archive', 'run', join(directory, 'archive')], {
    environment,
    signal: interrupt.signal,
    onStderr: (text) => (log += text),
  });
  await until('the archiver warns', () => log.includes(`the archiver ${warning}`));
  interrupt.abort();
  await archiver;

  // The last report of a dead node must not keep the warning alive.
  await cluster.kill('bob');
  expect((await command(['certs', folder, '--days', '365'])).status).toBe(0);
  await until('the warning ends', async () => {
    const answer = await relevo('cluster');
    return answer.out.includes('ada') && !answer.err.includes('certificate');
  });
});
