/** Starts the three kinds of servers that are compared. Each function stops them when `body` ends. */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { EtcdCluster, untilItAnswers } from '../../bench/etcd/etcd-cluster.js';
import { proxyFor } from '../../bench/etcd/etcd-proxy.js';
import { leaderOf, withCluster } from '../../end-to-end/temporary.js';
import { leaderAmong } from '../metrics.js';
import { PASSWORD } from '../program.js';
import type { Setup } from './behaviour.js';

/** `address`: `host:port`. */
export type Body = (address: string, killLeader: () => Promise<unknown>) => Promise<void>;
export type WithServer = (setup: Setup, body: Body) => Promise<void>;

/** Data in memory, because nothing needs to survive a power failure here. */
const ROOT = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

export const withRelevo: WithServer = ({ members = 1, settings = {} }, body) => {
  const { ELECTION_TIMEOUT: electionTimeout } = settings;
  const options = {
    nodes: members,
    environment: settings,
    ...(electionTimeout && { electionTimeout }),
  };
  return withCluster(options, ({ cluster }) =>
    body(cluster.endpoints[0] ?? '', async () => cluster.kill(await leaderOf(cluster))),
  );
};

export function withEtcd(program: string): WithServer {
  return (setup, body) =>
    withMembers(program, setup, (etcd) => body(etcd.addresses[0] ?? '', () => killLeaderOf(etcd)));
}

export function withProxyOverEtcd(program: string): WithServer {
  return (setup, body) =>
    withMembers(program, setup, async (etcd) => {
      const settings = { BACKEND_USER: `root:${PASSWORD}`, ...setup.settings };
      const proxy = await proxyFor(etcd, 'proxy', settings);
      try {
        await proxy.process.start();
        await untilItAnswers(proxy.address);
        await body(proxy.address, () => killLeaderOf(etcd));
      } finally {
        await proxy.process.kill();
      }
    });
}

async function killLeaderOf(etcd: EtcdCluster): Promise<void> {
  await etcd.member(await leaderAmong(etcd.addresses)).kill();
}

async function withMembers(
  program: string,
  { members = 1, flags = [] }: Setup,
  body: (etcd: EtcdCluster) => Promise<void>,
): Promise<void> {
  const etcd = await EtcdCluster.start(ROOT, String(EtcdCluster.installed(program)), {
    program,
    placements: Array.from({ length: members }, () => null),
    flags: () => ['--bcrypt-cost=4', ...flags],
    isTemporary: members === 1,
  });
  try {
    await body(etcd);
  } finally {
    await etcd.stop();
  }
}
