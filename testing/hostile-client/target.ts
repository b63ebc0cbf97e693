/** The processes under attack: three nodes and two proxies with TLS. Every second process has `FAST_HTTP2=false`. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execPath } from 'node:process';
import { createSecureContext, type SecureContext } from 'node:tls';
import { promisify } from 'node:util';
import { CertificateDirectory } from '../../runtime/tls/authority/index.js';
import { certificateDirectory } from '../../tools/cluster/certificates.js';
import { Cluster, type ClusterNode, type ClusterProcess } from '../../tools/cluster/index.js';
import { tailOfLog } from '../../tools/cluster/log-reader.js';
import { until, untilLive } from '../end-to-end/temporary.js';

export interface Port {
  /** Such as `ada, peer port`. */
  readonly name: string;
  readonly kind: 'proxy' | 'proxy-http' | 'node' | 'node-http' | 'peer';
  readonly number: number;
}

/** The names of the client certificates. `stranger` is not a user. */
const CLIENTS = ['root', 'guest', 'reader', 'stranger'] as const;
type ClientName = (typeof CLIENTS)[number];

const START_MS_MAX = 120_000;
const SETTINGS = {
  REFLECTION: 'true',
  CONTROL: 'true',
  AUDIT_LOG: 'audit.log',
  // Snapshots are frequent, so that they contain what the attacks leave in the state.
  SNAPSHOT_ENTRIES: '2000',
  QUIET_SNAPSHOT: '500ms',
  SESSION_TIMEOUT: '10s',
};

export class Target {
  readonly cluster: Cluster;
  readonly ports: readonly Port[];
  readonly #tree: string;
  readonly #certificates = new Map<ClientName, SecureContext>();

  private constructor(cluster: Cluster, tree: string) {
    this.#tree = tree;
    this.cluster = cluster;
    const port = (process: ClusterProcess, kind: Port['kind'], number: number): Port => {
      const path = process.settings.environment['FAST_HTTP2'] === 'true' ? 'fast path' : 'grpc-js';
      const use = kind.endsWith('http') ? 'HTTP port' : `client port (${path})`;
      return { name: `${process.name}, ${kind === 'peer' ? 'peer port' : use}`, kind, number };
    };
    this.ports = [
      ...cluster.proxies.flatMap((proxy) => [
        port(proxy.process, 'proxy', proxy.port),
        port(proxy.process, 'proxy-http', proxy.httpPort),
      ]),
      ...cluster.nodes.flatMap((node) => [
        port(node.process, 'node', node.port),
        port(node.process, 'peer', node.peerPort),
        port(node.process, 'node-http', node.httpPort),
      ]),
    ];
  }

  /** `tree`: the built checkout whose programs run. `seed` decides which processes use the fast path. */
  static async start(tree: string, seed: number, dashboardToken: string): Promise<Target> {
    const cluster = await Cluster.create({
      dataDirectory: mkdtempSync(join(tmpdir(), 'relevo-hostile-')),
      proxies: 2,
      tls: true,
      ports: 'random',
      // Long, so that a slow host causes no elections.
      electionTimeout: '3000-5000ms',
      environment: { ...SETTINGS, DASHBOARD_TOKEN: dashboardToken },
    });
    for (const [at, { process }] of [...cluster.nodes, ...cluster.proxies].entries()) {
      const { program, environment } = process.settings;
      process.settings = {
        ...process.settings,
        program: join(tree, 'dist', program.slice(program.lastIndexOf('services'))),
        environment: {
          ...environment,
          FAST_HTTP2: String((at + seed) % 2 === 0),
          // As on a small host, so that a request that takes too much memory ends the process.
          NODE_OPTIONS: '--max-old-space-size=512',
          MAX_MEMORY: '768MiB',
        },
      };
    }
    const target = new Target(cluster, tree);
    try {
      await cluster.startAll();
      const terms = { days: 90, renewDays: 30, authorityDays: 3_650, now: Date.now() };
      await new CertificateDirectory(join(cluster.dataDirectory, 'tls'), terms).ensure(
        CLIENTS.map((name) => ({ kind: 'client', name, hosts: [] })),
      );
      await target.#untilReady();
    } catch (error) {
      await target.remove();
      throw error;
    }
    return target;
  }

  get processes(): readonly ClusterProcess[] {
    return [...this.cluster.nodes, ...this.cluster.proxies].map(({ process }) => process);
  }

  certificate(name: ClientName): SecureContext {
    const read = (file: string): Buffer =>
      readFileSync(join(certificateDirectory(this.cluster.dataDirectory, 'client', name), file));
    const context =
      this.#certificates.get(name) ??
      createSecureContext({ cert: read('client.pem'), key: read('client.key') });
    this.#certificates.set(name, context);
    return context;
  }

  /** Says which process ended by itself, and why; null if none did. */
  death(): string | null {
    const dead = this.processes.find(({ died }) => died);
    if (dead === undefined) return null;
    const lines = tailOfLog(dead.settings.logFile, 100).split('\n');
    const line = lines.findLast((each) => /"level":"error"|FATAL|^\w*Error/.test(each));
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
    const environment = { ...process.settings.environment, CLUSTER_STATE: 'existing' };
    process.settings = { ...process.settings, environment };
    await process.start();
    await untilLive(this.cluster, name);
  }

  /** Lets a wiped node join, as an operator does. Rejects if the cluster does not get ready. */
  async replace({ id }: ClusterNode): Promise<void> {
    const { dataDirectory, endpoints, environment } = this.cluster;
    const program = join(this.#tree, 'dist', 'services', 'client', 'main.js');
    const words = [
      '--endpoints',
      endpoints.join(),
      '--timeout',
      '30s',
      'member',
      'replace',
      String(id),
    ];
    await promisify(execFile)(execPath, [program, ...words], {
      cwd: dataDirectory,
      env: { ...environment, TLS_DIR: certificateDirectory(dataDirectory, 'client', 'root') },
      timeout: START_MS_MAX,
    });
    await this.#untilReady();
  }

  /** Ends all processes, and removes their data. */
  async remove(): Promise<void> {
    await kill(this.processes);
    await this.cluster.stopAll();
    rmSync(this.cluster.dataDirectory, { recursive: true, force: true });
  }

  async #untilReady(): Promise<void> {
    for (const { name, kind, number } of this.ports) {
      if (!kind.endsWith('http')) continue;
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

async function kill(processes: readonly ClusterProcess[]): Promise<void> {
  const running = processes.filter(({ state }) => state !== 'stopped');
  await Promise.all(running.map((process) => process.kill()));
}
