/** Three servers of Consul, with the timeouts that its manual advises for production. They end with this process. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterProcess, until } from '#tools/cluster/index.js';
import { portsFrom, reservePorts } from '#tools/cluster/ports.js';
import { PASSWORD } from './callers.js';
import { GUARD } from './etcd/etcd-cluster.js';
import type { System } from './system.js';

interface Certificates {
  /** The path of the server's certificate and key, without their extensions. */
  readonly server: string;
  /** The folder of the client. */
  readonly client: string;
}

type Ports = Readonly<Record<'http' | 'https' | 'server' | 'serf_lan', number>>;

const SERVERS = 3;
const HOST = '127.0.0.1';
const START_MS_MAX = 60_000;

/** Returns null if Consul is not installed. */
export function consulVersion(): string | null {
  const { stdout } = spawnSync('consul', ['version'], { encoding: 'utf8' });
  return /Consul v(\S+)/.exec(stdout)?.[1] ?? null;
}

/** With certificates, all connections of the callers and of Raft have TLS, and each request needs a token. */
export async function startConsul(directory: string, tls: Certificates | null): Promise<System> {
  const all = await choosePorts();
  const nodes = all.map((ports, at) => {
    const name = `consul-${at}`;
    const file = join(directory, `${name}.json`);
    const own = { node_name: name, data_dir: join(directory, name) };
    writeFileSync(file, JSON.stringify({ ...own, ...settingsOf(ports, all, tls) }));
    return new ClusterProcess({
      name,
      kind: 'node',
      launcher: ['sh', '-c', GUARD, ''],
      program: 'consul',
      nativeArguments: ['agent', '-config-file', file],
      environment: {},
      workingDirectory: directory,
      logFile: join(directory, `${name}.log`),
    });
  });
  const waitUntilReady = (): Promise<unknown> =>
    Promise.all(all.map(({ http }) => until('Consul answers', () => answers(http), START_MS_MAX)));
  await Promise.all(nodes.map((node) => node.start()));
  await waitUntilReady();
  return {
    endpoints: all.map(({ http, https }) => `${HOST}:${tls === null ? http : https}`),
    httpApi: 'consul',
    adminEndpoints: [],
    tlsDirectory: tls?.client,
    build: null,
    nodes,
    proxies: [],
    leader: () => Promise.reject(new Error('the benchmark has no faults for Consul')),
    waitUntilReady,
    async stop() {
      await Promise.all(nodes.map((node) => node.kill()));
    },
  };
}

/** Consul needs its ports for UDP too, which a random port of `choosePort` holds as its lock. */
async function choosePorts(): Promise<Ports[]> {
  const { first } = await reservePorts();
  return Array.from({ length: SERVERS }, (_, at) => {
    const { port, peerPort, httpPort } = portsFrom(first + at);
    return { http: httpPort, https: port, server: peerPort, serf_lan: port + SERVERS };
  });
}

function settingsOf(ports: Ports, all: readonly Ports[], tls: Certificates | null): object {
  return {
    server: true,
    bootstrap_expect: SERVERS,
    bind_addr: HOST,
    ports: { ...ports, dns: -1, serf_wan: -1, ...(tls === null && { https: -1 }) },
    retry_join: all.map(({ serf_lan }) => `${HOST}:${serf_lan}`),
    retry_interval: '1s',
    disable_update_check: true,
    performance: { raft_multiplier: 1 },
    limits: { http_max_conns_per_client: 10_000 },
    ...(tls !== null && {
      cert_file: `${tls.server}.pem`,
      key_file: `${tls.server}.key`,
      ca_file: join(tls.client, 'client-ca.pem'),
      verify_outgoing: true,
      acl: { enabled: true, default_policy: 'deny', tokens: { master: PASSWORD, agent: PASSWORD } },
    }),
  };
}

async function answers(port: number): Promise<boolean> {
  const request = { method: 'PUT', headers: { 'x-consul-token': PASSWORD } };
  const response = await fetch(`http://${HOST}:${port}/v1/kv/ready`, request).catch(() => null);
  return response?.ok === true;
}
