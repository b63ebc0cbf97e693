/** The processes under attack: two proxies with TLS, in front of three nodes or three members of etcd. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { EtcdCluster } from '../bench/etcd/etcd-cluster.js';
import { certificateDirectory, ensureCertificates } from '#tools/cluster/certificates.js';
import { Cluster, type ClusterNode, type ClusterProcess } from '#tools/cluster/index.js';
import { tailOfLog } from '#tools/cluster/log-reader.js';
import { reservePorts } from '#tools/cluster/ports.js';
import { outputOf, spawnRelevo } from '../end-to-end/command.js';
import { until, untilLive } from '../end-to-end/temporary.js';
import { isNewest } from '../etcd/releases.js';
import { fill, type User } from './checks/contents.js';
import { HonestClient } from './checks/honest-client.js';
import type { Secrets } from './checks/secrets.js';
import type { Check } from './checks/violation.js';
import type { Schema } from './inputs/schema.js';

export interface DeploymentOptions {
  /** The built checkout whose programs run. */
  readonly tree: string;
  /** For each node and proxy. */
  readonly memoryMiB: number;
  /** Null: the back end is Relevo's nodes. */
  readonly etcd: { readonly program: string; readonly version: string } | null;
}

export interface Port {
  /** Such as `ada, peer port`. */
  readonly name: string;
  readonly kind: 'proxy' | 'proxy-http' | 'node' | 'node-http' | 'peer';
  readonly number: number;
}

/** The names of the client certificates. `stranger` is not a user. */
const CLIENTS = ['root', 'guest', 'reader', 'stranger'] as const;
type ClientName = (typeof CLIENTS)[number];

/** A common limit. It is lower than the default limit for connections. */
export const OPEN_FILES_MAX = 1_024;
const ETCD_FLAGS = ['--bcrypt-cost=4', '--election-timeout=5000', '--log-level=error'];
const START_MS_MAX = 120_000;
const SETTINGS = {
  REFLECTION: 'true',
  CONTROL: 'true',
  AUDIT_LOG: 'audit.log',
  // Snapshots are frequent, so that they contain what the attacks leave in the state.
  SNAPSHOT_ENTRIES: '2000',
  QUIET_SNAPSHOT: '500ms',
};

export class Deployment {
  readonly cluster: Cluster;
  readonly ports: readonly Port[];
  readonly options: DeploymentOptions;
  /** None in front of etcd. */
  readonly #nodes: readonly ClusterNode[];
  #etcd: EtcdCluster | null = null;
  readonly #certificates = new Map<ClientName, SecureContext>();

  private constructor(cluster: Cluster, options: DeploymentOptions) {
    this.options = options;
    this.#nodes = options.etcd === null ? cluster.nodes : [];
    this.cluster = cluster;
    const port = (process: ClusterProcess, kind: Port['kind'], number: number): Port => {
      const use = kind.endsWith('http') ? 'HTTP' : 'client';
      return { name: `${process.name}, ${kind === 'peer' ? kind : use} port`, kind, number };
    };
    this.ports = [
      ...cluster.proxies.flatMap((proxy) => [
        port(proxy.process, 'proxy', proxy.port),
        port(proxy.process, 'proxy-http', proxy.httpPort),
      ]),
      ...this.#nodes.flatMap((node) => [
        port(node.process, 'node', node.port),
        port(node.process, 'peer', node.peerPort),
        port(node.process, 'node-http', node.httpPort),
      ]),
    ];
  }

  /** Chooses the ports, and makes the certificates. Call `remove` at the end. */
  static async create(options: DeploymentOptions, dashboardToken: string): Promise<Deployment> {
    const { tree, memoryMiB } = options;
    const cluster = await Cluster.create({
      dataDirectory: mkdtempSync(join(tmpdir(), 'relevo-attack-')),
      proxies: 2,
      tls: true,
      ports: await reservePorts(),
      // Long, so that a slow host causes no elections.
      electionTimeout: '3000-5000ms',
      environment: { ...SETTINGS, DASHBOARD_TOKEN: dashboardToken },
    });
    for (const { process } of [...cluster.nodes, ...cluster.proxies]) {
      const { program, environment } = process.settings;
      process.settings = {
        ...process.settings,
        launcher: ['/bin/sh', '-c', `ulimit -n ${OPEN_FILES_MAX}; exec "$0" "$@"`],
        program: join(tree, 'dist', program.slice(program.lastIndexOf('services'))),
        environment: {
          ...environment,
          // As on a small host, so that a request that takes too much memory ends the process.
          NODE_OPTIONS: `--max-old-space-size=${Math.round((memoryMiB * 2) / 3)}`,
          MAX_MEMORY: `${memoryMiB}MiB`,
        },
      };
    }
    const { dataDirectory, nodes, proxies } = cluster;
    await ensureCertificates({ dataDirectory, proxies, record: { host: '127.0.0.1', nodes } });
    const terms = { days: 90, renewDays: 30, authorityDays: 3_650, now: Date.now() };
    await new CertificateDirectory(join(dataDirectory, 'tls'), terms).ensure(
      CLIENTS.map((name) => ({ kind: 'client', name, hosts: [] })),
    );
    return new Deployment(cluster, options);
  }

  /** Starts the processes, with keys and users. Returns the passwords. */
  async start(schema: Schema, secrets: Secrets): Promise<ReadonlyMap<User, string>> {
    const fillAt = ([address = '']: readonly string[], tls: SecureContext | null) => {
      const root = new HonestClient(
        schema,
        Number(address.split(':')[1]),
        { address: '127.0.0.1', tls },
        START_MS_MAX,
      );
      return fill(root, secrets, this.isOverEtcd).finally(() => root.close());
    };
    if (this.options.etcd === null) {
      await this.restart(this.#own);
      return fillAt(this.cluster.endpoints, this.certificate('root'));
    }
    const { program, version } = this.options.etcd;
    this.#etcd = await EtcdCluster.start(this.cluster.dataDirectory, version, {
      program,
      flags: () => ETCD_FLAGS,
    });
    const passwords = await fillAt(this.#etcd.addresses, null);
    for (const process of this.#own) {
      const environment = {
        ...process.settings.environment,
        BACKEND: `etcd://${this.#etcd.addresses.join()}`,
        // So any call that runs with the proxy's rights in place of the caller's does harm.
        BACKEND_USER: `root:${passwords.get('root') ?? ''}`,
      };
      process.settings = { ...process.settings, environment };
    }
    await this.restart(this.#own);
    return passwords;
  }

  get isOverEtcd(): boolean {
    return this.options.etcd !== null;
  }

  get httpPorts(): readonly Port[] {
    return this.ports.filter(({ kind }) => kind.endsWith('http'));
  }

  get processes(): readonly ClusterProcess[] {
    return [...this.#own, ...(this.#etcd?.members ?? [])];
  }

  get #own(): readonly ClusterProcess[] {
    return [...this.#nodes, ...this.cluster.proxies].map(({ process }) => process);
  }

  /** Older releases of etcd let users exceed their rights, with or without the proxy (docs/over-etcd.md). */
  promises(check: Check): boolean {
    const { etcd } = this.options;
    return (
      etcd === null || isNewest(etcd.version) || (check !== 'rights' && check !== 'secret-leaked')
    );
  }

  /** The memory of the nodes and proxies that run. The kernel records the peak, so no short one is missed. */
  usage(): { name: string; residentMiB: number; peakMiB: number }[] {
    return this.#own.flatMap(({ name, pid }) => {
      if (pid === null) return [];
      const status = readFileSync(`/proc/${pid}/status`, 'utf8');
      const mibOf = (line: RegExp): number =>
        Math.round(Number(line.exec(status)?.[1] ?? 0) / 1024);
      return { name, residentMiB: mibOf(/VmRSS:\s+(\d+)/), peakMiB: mibOf(/VmHWM:\s+(\d+)/) };
    });
  }

  /** The number for each node and proxy. */
  openFiles(): number[] {
    return this.#own.map(({ pid }) => (pid === null ? 0 : readdirSync(`/proc/${pid}/fd`).length));
  }

  certificateDirectory(name: ClientName): string {
    return certificateDirectory(this.cluster.dataDirectory, 'client', name);
  }

  certificate(name: ClientName): SecureContext {
    const context =
      this.#certificates.get(name) ?? readCertificate(this.certificateDirectory(name));
    this.#certificates.set(name, context);
    return context;
  }

  /** Says which process ended by itself, and why; null if none did. */
  death(): string | null {
    const dead = this.processes.find(({ died }) => died);
    if (dead === undefined) return null;
    const lines = tailOfLog(dead.settings.logFile, 100).split('\n');
    const line = lines.findLast((each) => /"level":"error"|FATAL|^panic|^\w*Error/.test(each));
    const why = line?.replace(/^.*?"event":/, '').slice(0, 500) ?? lines.at(-1) ?? '';
    return `${dead.name} ended (${String(dead.exit?.signal ?? dead.exit?.code)}): ${why}`;
  }

  /** Kills these processes if they run, and starts them again. Rejects if the cluster does not get ready. */
  async restart(processes: readonly ClusterProcess[]): Promise<void> {
    await kill(processes);
    await Promise.all(processes.map((process) => process.start()));
    await this.#untilReady();
  }

  /** Kills the node, and starts it with an empty disk. The others refuse it until `replace`. */
  async wipe({ name, process, dataDirectory }: ClusterNode): Promise<void> {
    await kill([process]);
    rmSync(dataDirectory, { recursive: true });
    await process.start();
    await untilLive(this.cluster, name);
  }

  /** Lets a wiped node join, as an operator does. Rejects if the cluster does not get ready. */
  async replace({ id }: ClusterNode): Promise<void> {
    const { dataDirectory, endpoints, environment } = this.cluster;
    const program = join(this.options.tree, 'dist', 'services', 'client', 'main.js');
    const words = [
      '--endpoints',
      endpoints.join(),
      '--timeout',
      '30s',
      'member',
      'replace',
      String(id),
    ];
    const TLS_DIR = certificateDirectory(dataDirectory, 'client', 'root');
    await outputOf(
      spawnRelevo(words, {
        program,
        directory: dataDirectory,
        environment: { ...environment, TLS_DIR },
      }),
    );
    await this.#untilReady();
  }

  /** Ends all processes, and removes their data. */
  async remove(): Promise<void> {
    await kill(this.processes);
    await this.cluster.stopAll();
    rmSync(this.cluster.dataDirectory, { recursive: true, force: true });
  }

  async #untilReady(): Promise<void> {
    for (const { name, number } of this.httpPorts) {
      const isReady = async (): Promise<boolean> => {
        const death = this.death();
        if (death !== null) throw new Error(death);
        const response = await fetch(`http://127.0.0.1:${number}/readyz`).catch(() => null);
        await response?.body?.cancel();
        return response?.ok === true;
      };
      await until(`${name} is ready`, isReady, START_MS_MAX);
    }
  }
}

function readCertificate(directory: string): SecureContext {
  const read = (suffix: string): Buffer => readFileSync(join(directory, `client.${suffix}`));
  return createSecureContext({ cert: read('pem'), key: read('key') });
}

async function kill(processes: readonly ClusterProcess[]): Promise<void> {
  const running = processes.filter(({ state }) => state !== 'stopped');
  await Promise.all(running.map((process) => process.kill()));
}
