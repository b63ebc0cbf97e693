/** A process of Relevo's proxy, in front of the members of an etcd cluster. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { choosePort } from '#tools/cluster/ports.js';
import { programFile } from '#tools/cluster/programs.js';
import { ClusterProcess, type Placement } from '#tools/cluster/index.js';
import type { EtcdCluster } from './etcd-cluster.js';

const PROGRAM = programFile('services/proxy');

export interface ProxyPlace {
  /** The address for clients, as `host:port`. */
  readonly address: string;
  readonly httpPort: number;
  /** The caller must start it. */
  readonly process: ClusterProcess;
}

/**
 * Prepares a proxy on free ports, with `settings` added to its environment.
 * Its log goes to the directory of the cluster.
 */
export async function proxyFor(
  etcd: EtcdCluster,
  name: string,
  settings: Readonly<Record<string, string>> = {},
  host?: Placement,
): Promise<ProxyPlace> {
  const port = await choosePort(0, 'random', new Set());
  const httpPort = await choosePort(0, 'random', new Set([port]));
  const directory = join(etcd.directory, name);
  mkdirSync(directory);
  const process = new ClusterProcess({
    name,
    kind: 'proxy',
    launcher: host?.launcher ?? [],
    program: PROGRAM,
    environment: {
      BACKEND: `etcd://${etcd.addresses.join(',')}`,
      LOG_FORMAT: 'json',
      PROXY_NAME: name,
      PROXY_PORT: String(port),
      PROXY_HTTP_PORT: String(httpPort),
      ...(host !== undefined && {
        ...host.environment,
        PROXY_HOST: host.address,
        PLAINTEXT: 'all',
      }),
      ...settings,
    },
    workingDirectory: directory,
    logFile: join(directory, 'log'),
  });
  return { address: `${host?.address ?? '127.0.0.1'}:${port}`, httpPort, process };
}
