/** The two back ends, each behind a proxy. The variable ETCD names another program than the installed `etcd`. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Relevo, type ConnectOptions } from '../../../services/client/index.js';
import { hasOrderedProgress } from '../../../services/proxy/backends/etcd/core/releases.js';
import { EtcdCluster, untilItAnswers } from '../../../tools/bench/etcd/etcd-cluster.js';
import { proxyFor, type ProxyPlace } from '../../../tools/bench/etcd/etcd-proxy.js';
import { needs } from '../../jest/needs.js';
import { NODE_COMPILE_CACHE } from '../compile-cache.js';
import { sharedCluster } from '../temporary.js';

export const COMMAND = join(import.meta.dirname, '../../../services/client/bin/relevo.js');
const ETCD = process.env['ETCD'] ?? 'etcd';
export const ETCD_VERSION = EtcdCluster.installed(ETCD);

export const ROOT = { name: 'root', password: 'secret' };
const ETCD_REPORTS_PROGRESS = hasOrderedProgress(ETCD_VERSION ?? '');
export const needsEtcd = needs('etcd', ETCD_VERSION !== null);

interface Finished {
  readonly exit: unknown;
  readonly stdout: string;
  readonly stderr: string;
}

/** The clients of one back end. Create it within a `describe` block. Its connections end with each test. */
export class Clients {
  /** The working directory of the command. */
  directory = '';
  readonly #open: Relevo[] = [];

  constructor(readonly endpoint: () => string) {
    beforeAll(() => void (this.directory = mkdtempSync(join(tmpdir(), 'relevo-backends-'))));
    afterEach(() => Promise.all(this.#open.splice(0).map((client) => client.close(1_000))));
    afterAll(() => rmSync(this.directory, { recursive: true }));
  }

  readonly connect = async (
    options: ConnectOptions = {},
    endpoints = this.endpoint(),
  ): Promise<Relevo> => {
    const client = await Relevo.connect(endpoints, options);
    this.#open.push(client);
    return client;
  };

  /** Runs the command `relevo`. Spaces separate the arguments. */
  readonly relevo = (
    line: string,
    settings: Record<string, string> = { RELEVO_ENDPOINTS: this.endpoint() },
  ): Promise<Finished> =>
    new Promise((resolve) => {
      const options = {
        cwd: this.directory,
        env: {
          PATH: process.env['PATH'],
          NODE_COMPILE_CACHE,
          RELEVO_UNDO_DIR: 'plans',
          ...settings,
        },
      };
      execFile(process.execPath, [COMMAND, ...line.split(' ')], options, (error, stdout, stderr) =>
        resolve({ exit: error === null ? 0 : error.code, stdout, stderr }),
      );
    });
}

/** Members of etcd and a proxy, for all tests of a `describe` block. */
export function sharedEtcd(memberCount: number, flags: readonly string[] = []) {
  let etcd: EtcdCluster;
  const proxies: ProxyPlace[] = [];
  const addProxy = async (settings: Record<string, string> = {}): Promise<ProxyPlace> => {
    const BACKEND_USER = `${ROOT.name}:${ROOT.password}`;
    const proxy = await proxyFor(etcd, `proxy-${proxies.length}`, { BACKEND_USER, ...settings });
    proxies.push(proxy);
    await proxy.process.start();
    await untilItAnswers(proxy.address);
    return proxy;
  };
  beforeAll(async () => {
    etcd = await EtcdCluster.start(tmpdir(), ETCD_VERSION ?? '', {
      program: ETCD,
      placements: Array.from({ length: memberCount }, () => null),
      flags: () => ['--bcrypt-cost=4', ...flags],
    });
    await addProxy();
  });
  afterAll(async () => {
    for (const proxy of proxies) if (proxy.process.state !== 'stopped') await proxy.process.kill();
    await etcd.stop();
  });
  return { etcd: () => etcd, addProxy, clients: new Clients(() => proxies[0]?.address ?? '') };
}

/** Defines the same tests for each back end. `reportsProgress` is false for an old etcd (docs/over-etcd.md). */
export function onBothBackends(
  defineTests: (clients: Clients, reportsProgress: boolean) => void,
): void {
  // For a second run with another etcd, in which the tests on our own nodes would be the same.
  if (process.env['TEST_BACKEND'] !== 'etcd') {
    describe("on Relevo's nodes", () => {
      const shared = sharedCluster({ nodes: 1 });
      defineTests(new Clients(() => shared().cluster.endpoints.join()), true);
    });
  }
  needsEtcd('in front of etcd', () => defineTests(sharedEtcd(1).clients, ETCD_REPORTS_PROGRESS));
}
