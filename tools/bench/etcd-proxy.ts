/** A process of Relevo's proxy, in front of the members of an etcd cluster. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { choosePort } from '../cluster/ports.js';
import { ClusterProcess } from '../cluster/index.js';
import type { EtcdCluster } from './etcd-cluster.js';

const PROGRAM = fileURLToPath(new URL('../../services/proxy/main.js', import.meta.url));

/** Where it runs, if not in the network of this process. */
export interface ProxyHost {
  readonly address: string;
  /** A command prefix that replaces itself with the program, such as `nsenter`. */
  readonly launcher: readonly string[];
}

export interface ProxyPlace {
  /** For clients: `host:port`. */
  readonly address: string;
  readonly httpPort: number;
  /** Not started yet. */
  readonly process: ClusterProcess;
}

/** `settings`: more variables of its environment. Its log goes to the folder of the cluster. */
export async function proxyFor(
  etcd: EtcdCluster,
  name: string,
  settings: Readonly<Record<string, string>> = {},
  host?: ProxyHost,
): Promise<ProxyPlace> {
  const port = host === undefined ? await choosePort(0, 'random', new Set()) : 2379;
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
      ...(host !== undefined && { PROXY_HOST: '0.0.0.0', PLAINTEXT: 'all' }),
      ...settings,
    },
    workingDirectory: directory,
    logFile: join(directory, 'log'),
  });
  return { address: `${host?.address ?? '127.0.0.1'}:${port}`, httpPort, process };
}
