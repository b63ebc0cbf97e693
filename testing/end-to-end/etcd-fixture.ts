/**
 * The part of the fixture for tests with real members of etcd, and for tests that must pass on both back ends.
 * The variable ETCD names another program than the installed `etcd`.
 */
import { tmpdir } from 'node:os';
import process from 'node:process';
import { isDeepStrictEqual } from 'node:util';
import { Relevo, type ConnectOptions } from '#library/index.js';
import { hasOrderedProgress } from '#services/proxy/over-etcd/releases.js';
import type { PortsDecorator, RunningProxy } from '#services/proxy/process/start.js';
import { EtcdCluster } from '../bench/etcd/etcd-cluster.js';
import { proxyFor, type ProxyPlace } from '../bench/etcd/etcd-proxy.js';
import { startProxyHere } from '../etcd/behind-proxy.js';
import { leaderAmong } from '../etcd/metrics.js';
import { PASSWORD } from '../etcd/program.js';
import { Relay } from '../etcd/relay.js';
import { needs } from '../jest/needs.js';
import { NODE_COMPILE_CACHE } from './compile-cache.js';
import {
  afterTest,
  relevo,
  sharedCluster,
  temporaryDirectory,
  until,
  type Fixture,
} from './fixture.js';

export const ETCD = process.env['ETCD'] ?? 'etcd';
/** Empty if there is no etcd. */
export const ETCD_VERSION = EtcdCluster.installed(ETCD) ?? '';
export const needsEtcd = needs('etcd-server', ETCD_VERSION !== '');

/** The user of the proxies, unless a test gives them another BACKEND_USER. */
export const ROOT = { name: 'root', password: PASSWORD };

const CLOSE_MS_MAX = 1_000;

type Settings = Readonly<Record<string, string>>;

export interface EtcdOptions {
  /** The default is 3. */
  readonly members?: number;
  readonly flags?: readonly string[];
  /** Runs once after the start, with a proxy. Tests share a cluster only if they give the same function. */
  readonly prepare?: (backend: Backend) => Promise<void>;
}

/** A proxy in front of either back end, as its clients see it. */
export interface Backend extends Pick<Fixture, 'relevo' | 'environment' | 'directory'> {
  /** `host:port`. */
  readonly endpoint: string;
  /** The client is closed when the test ends. */
  readonly connect: (options?: ConnectOptions, endpoints?: string) => Promise<Relevo>;
}

/** Only one is kept, so tests with equal options should follow each other. */
let shared: { readonly options: EtcdOptions; readonly etcd: EtcdCluster } | null = null;
let proxiesSpawned = 0;

afterAll(() => shared?.etcd.stop());

/** Like `sharedCluster`: the members run again before each test, and their data stays. */
export async function sharedEtcd(options: EtcdOptions = {}): Promise<EtcdCluster> {
  if (shared === null || !isDeepStrictEqual(shared.options, options)) {
    await shared?.etcd.stop();
    shared = null;
    shared = { options, etcd: await startEtcd(options) };
  }
  const { etcd } = shared;
  for (const member of etcd.members) {
    if (member.state === 'paused') member.resume();
    if (member.state === 'stopped') await member.start();
  }
  await leaderAmong(etcd.addresses);
  return etcd;
}

/** Members for this test alone. */
export async function ownEtcd(options: EtcdOptions = {}): Promise<EtcdCluster> {
  const etcd = await startEtcd(options);
  afterTest(() => etcd.stop());
  return etcd;
}

/** A proxy for this test, in the test's process. It has heard from all members. */
export async function proxyBefore(
  { addresses }: Pick<EtcdCluster, 'addresses'>,
  settings?: Settings,
  decorate?: PortsDecorator,
): Promise<Backend & { readonly proxy: RunningProxy }> {
  const proxy = await startProxyHere(addresses, settings, decorate);
  afterTest(() => proxy.stop());
  await until('the proxy knows all members', () =>
    proxy.view().nodes.every(({ state }) => state?.voters === addresses.length),
  );
  return { ...backendAt(`127.0.0.1:${proxy.port}`), proxy };
}

/** A ready proxy in a process of its own, for a test that stops or kills it. */
export async function spawnProxy(etcd: EtcdCluster, settings?: Settings): Promise<ProxyPlace> {
  proxiesSpawned += 1;
  const proxy = await proxyFor(etcd, `proxy-${proxiesSpawned}`, {
    NODE_COMPILE_CACHE,
    BACKEND_USER: `${ROOT.name}:${ROOT.password}`,
    ...settings,
  });
  afterTest(() => proxy.process.state === 'stopped' || proxy.process.kill());
  await proxy.process.start();
  await until('the proxy is ready', async () => {
    const response = await fetch(`http://127.0.0.1:${proxy.httpPort}/readyz`).catch(() => null);
    return response?.ok === true;
  });
  return proxy;
}

/** A relay in front of `host:port`, for this test. */
export async function openRelay(target: string): Promise<Relay> {
  const relay = await Relay.open(target);
  afterTest(() => relay.close());
  return relay;
}

/** The clients of the proxy at this address. */
export function backendAt(endpoint: string): Backend {
  const [directory, environment] = [temporaryDirectory(), { RELEVO_ENDPOINTS: endpoint }];
  return {
    endpoint,
    directory,
    environment,
    relevo: (...words) => relevo(words, { directory, environment }),
    connect: async (options = {}, endpoints = endpoint) => {
      const client = await Relevo.connect(endpoints, options);
      afterTest(() => client.close(CLOSE_MS_MAX));
      return client;
    },
  };
}

/** One node or member behind a proxy. Tests that give the same `prepare`, or none, share it. */
export type SharedBackend = (prepare?: EtcdOptions['prepare']) => Promise<Backend>;

/** Defines the same tests for each back end. `reportsProgress` is false for an old etcd (docs/over-etcd.md). */
export function onBothBackends(
  defineTests: (sharedBackend: SharedBackend, reportsProgress: boolean, isEtcd: boolean) => void,
): void {
  // For a second run with another etcd, in which the tests on our own nodes would be the same.
  if (process.env['TEST_BACKEND'] !== 'etcd') {
    describe("on Relevo's nodes", () => defineTests(sharedNode, true, false));
  }
  needsEtcd('in front of etcd', () =>
    defineTests(sharedMember, hasOrderedProgress(ETCD_VERSION), true),
  );
}

const sharedMember: SharedBackend = async (prepare) =>
  proxyBefore(await sharedEtcd({ members: 1, ...(prepare && { prepare }) }));

/** `sharedCluster` tells clusters apart by their function, so each `prepare` must keep its adapter. */
const adapters = new Map<EtcdOptions['prepare'], (fixture: Fixture) => Promise<void>>();

const sharedNode: SharedBackend = async (prepare) => {
  const backendOf = ({ cluster }: Fixture): Backend => backendAt(cluster.endpoints.join());
  const adapter =
    adapters.get(prepare) ?? (async (fixture: Fixture) => prepare?.(backendOf(fixture)));
  adapters.set(prepare, adapter);
  return backendOf(await sharedCluster({ nodes: 1, prepare: adapter }));
};

async function startEtcd({ members = 3, flags = [], prepare }: EtcdOptions): Promise<EtcdCluster> {
  const etcd = await EtcdCluster.start(tmpdir(), ETCD_VERSION, {
    program: ETCD,
    placements: Array.from({ length: members }, () => null),
    // Passwords are cheap. Without the second flag, etcd refuses changes of members in its first seconds.
    // The third is the default since etcd 3.5. Without it, a restarted follower sometimes deposes the leader.
    flags: () => ['--bcrypt-cost=4', '--strict-reconfig-check=false', '--pre-vote', ...flags],
  });
  try {
    await prepare?.(await proxyBefore(etcd));
  } catch (error) {
    await etcd.stop();
    throw error;
  }
  return etcd;
}
