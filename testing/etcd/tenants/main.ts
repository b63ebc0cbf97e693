/**
 * `npm run test:long -- etcd-tenants`: two small proxies serve many watches of several users, with TLS,
 * while etcd's leader is killed. clients/go/tenants has the load and its checks. Ends with exit status 1 if one fails,
 * and with 77 without etcd 3.7.
 */
import { ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { Command, InvalidArgumentError, Option } from 'commander';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { TERMS } from '#runtime/tls/testing/certificates.js';
import { EtcdCluster } from '../../bench/etcd/etcd-cluster.js';
import { proxyFor, type ProxyPlace } from '../../bench/etcd/etcd-proxy.js';
import { GO_TENANTS, HOW_TO_BUILD, NEWEST_ETCD } from '../../bench/etcd/go-programs.js';
import { until } from '#tools/cluster/index.js';
import { choosePort } from '#tools/cluster/ports.js';
import { peakOfProcess } from '../../end-to-end/large-backups/measured.js';
import { leaderAmong } from '../metrics.js';

const PROXY_MIB = 384;
const STEP_MS_MAX = 300_000;
const FAULTS = [
  'no-proxy',
  'doubled-write',
  'missed-event',
  'repeated-event',
  'wrong-user',
  'stalled-watch',
  'much-memory',
];

const {
  mb,
  watches,
  kills,
  inject = '',
} = new Command('etcd-tenants')
  .description("Many watches of several users at two proxies, while etcd's leader is killed.")
  .option('--mb <size>', 'the size of the data', parseCount, 1_000)
  .option('--watches <count>', 'the number of watches', parseCount, 10_000)
  .option('--kills <count>', 'how often the leader is killed', parseCount, 10)
  .addOption(new Option('--inject <fault>', 'show that the checks find this fault').choices(FAULTS))
  .parse()
  .opts<{ mb: number; watches: number; kills: number; inject?: string }>();

if (!existsSync(GO_TENANTS)) {
  console.error(`NOT RUN: ${GO_TENANTS} is missing; ${HOW_TO_BUILD}`);
  process.exit(77);
}
process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));

const folder = mkdtempSync(join(tmpdir(), 'relevo-etcd-tenants-'));
const certificates = join(folder, 'tls', 'proxies', 'p1');
await new CertificateDirectory(join(folder, 'tls'), TERMS).ensure([
  { kind: 'proxy', name: 'p1', hosts: ['127.0.0.1'] },
]);
const [CERT_FILE, KEY_FILE] = [join(certificates, 'server.pem'), join(certificates, 'server.key')];
const metricsPorts: number[] = [];
while (metricsPorts.length < 3)
  metricsPorts.push(await choosePort(0, 'random', new Set(metricsPorts)));
const etcd = await EtcdCluster.start(folder, String(EtcdCluster.installed(NEWEST_ETCD)), {
  program: NEWEST_ETCD,
  tls: true,
  flags: (at) => [
    `--cert-file=${CERT_FILE}`,
    `--key-file=${KEY_FILE}`,
    `--listen-metrics-urls=http://127.0.0.1:${metricsPorts[at] ?? 0}`,
    `--quota-backend-bytes=${2 ** 33}`,
    '--bcrypt-cost=4',
  ],
});
process.on('exit', (status) => {
  for (const member of etcd.members) member.killNow();
  const data = etcd.members.map(({ name }) => join(etcd.directory, name));
  for (const path of status === 0 ? [folder] : data)
    rmSync(path, { recursive: true, force: true, maxRetries: 5 });
  if (status !== 0) console.error(`FAILED; the logs are in ${etcd.directory}`);
});
await prove();
process.exit(0);

async function prove(): Promise<void> {
  await untilReady(metricsPorts);
  await once(startLoad('prepare', etcd.addresses), 'close');
  const proxies = [await startProxy('p1'), await startProxy('p2')];
  const load = startLoad(
    'run',
    inject === 'no-proxy' ? etcd.addresses : proxies.map(({ address }) => address),
  );
  const lines: string[] = [];
  createInterface(load.stdout).on('line', (line) => lines.push(line));
  const report = async (step: string): Promise<void> => {
    await until(`the load reports (${step})`, () => lines.length > 0, STEP_MS_MAX);
    const peaks = proxies.map(({ process: { name, pid } }) => {
      ok(pid !== null, `the proxy ${name} has ended`);
      return Math.ceil(peakOfProcess(pid));
    });
    console.log(
      `${step}: ${lines.shift() ?? ''}; peak memory of the proxies: ${peaks.join(' and ')} MiB`,
    );
    ok(Math.max(...peaks) <= PROXY_MIB, `a proxy has used more than ${PROXY_MIB} MiB`);
  };
  await report('start');
  for (let kill = 1; kill <= kills; kill++) {
    load.stdin.write('burst\n');
    await report(`before kill ${kill}`);
    const leader = etcd.member(await leaderAmong(metricsPorts.map((port) => `127.0.0.1:${port}`)));
    await leader.kill();
    load.stdin.write('\n');
    await report(`kill ${kill} (${leader.name})`);
    await leader.start();
    await untilReady(metricsPorts);
  }
  load.stdin.end();
  await report('end');
  console.log(
    'No write failed or was doubled. No event was missed, repeated or shown to another user.',
  );
}

/** If the load fails, it prints the reason, and this process ends. */
function startLoad(action: 'prepare' | 'run', addresses: readonly string[]) {
  const options = Object.entries({
    endpoints: addresses.join(),
    certificates,
    mb,
    watches,
    inject,
  });
  const words = [...options.map(([name, value]) => `-${name}=${value}`), action];
  const child = spawn(GO_TENANTS, words, { stdio: ['pipe', 'pipe', 'inherit'] });
  process.on('exit', () => child.kill());
  return child.on('exit', (status) => {
    if (status !== 0) process.exit(1);
  });
}

async function startProxy(name: string): Promise<ProxyPlace> {
  const proxy = await proxyFor(etcd, name, {
    BACKEND: `etcds://${etcd.addresses.join()}`,
    BACKEND_CACERT: join(certificates, 'client-ca.pem'),
    BACKEND_USER: 'relevo:relevo',
    CERT_FILE,
    KEY_FILE,
    MAX_MEMORY: `${PROXY_MIB}MiB`,
    ...(inject === 'much-memory' && {
      NODE_OPTIONS: `--import=data:text/javascript,globalThis.leak=Buffer.alloc(${PROXY_MIB}*2**20,1)`,
    }),
  });
  // The Go client waits until the proxy listens.
  await proxy.process.start();
  return proxy;
}

async function untilReady(ports: readonly number[]): Promise<void> {
  for (const port of ports) {
    const url = `http://127.0.0.1:${port}/readyz`;
    await until(
      `${url} is ready`,
      () =>
        fetch(url).then(
          (response) => response.ok,
          () => false,
        ),
      STEP_MS_MAX,
    );
  }
}

function parseCount(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a whole number above 0.');
}
