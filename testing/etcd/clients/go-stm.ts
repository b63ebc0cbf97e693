/** The transactions of etcd's Go client (`concurrency.NewSTM`), on both back ends and at etcd alone. */
import { execa } from 'execa';
import { GO_STM, NEWEST_ETCD } from '../../bench/etcd/go-programs.js';
import { withEtcd, withProxyOverEtcd, withRelevo } from '../behaviours/servers.js';

const SERVERS = [
  {
    name: 'our nodes',
    withServer: withRelevo,
    setup: { members: 3, settings: { ELECTION_TIMEOUT: '1000-2000ms' } },
    hidesFailover: true,
  },
  {
    name: 'a proxy in front of etcd',
    withServer: withProxyOverEtcd(NEWEST_ETCD),
    setup: { members: 3 },
    hidesFailover: true,
  },
  {
    name: 'one member of etcd',
    withServer: withEtcd(NEWEST_ETCD),
    setup: { members: 3 },
    hidesFailover: false,
  },
];

/**
 * Prints the rate at each server. `hasFailover` kills the leader behind each proxy halfway.
 * Rejects if the program fails.
 */
export async function runGoStm(hasFailover: boolean): Promise<void> {
  for (const { name, withServer, setup, hidesFailover } of SERVERS) {
    const killsLeader = hasFailover && hidesFailover;
    console.log(`STM at ${name}, ${killsLeader ? 'with' : 'without'} a failover:`);
    await withServer(setup, async (endpoint, killLeader) => {
      for await (const line of execa(GO_STM, [endpoint], { stderr: 'inherit' })) {
        if (line !== 'halfway') console.log(line);
        else if (killsLeader) await killLeader();
      }
    });
  }
}
