/**
 * etcd's Go client with many calls and with large responses, on both back ends. Its programs fail if any call fails.
 */
import { execa } from 'execa';
import { GO_CROWD, GO_LARGE, NEWEST_ETCD } from '../../bench/etcd/go-programs.js';
import { withProxyOverEtcd, withRelevo } from '../behaviours/servers.js';

const BACKENDS = [
  {
    name: 'our nodes',
    withServer: withRelevo,
    setup: { members: 3, settings: { ELECTION_TIMEOUT: '1000-2000ms' } },
  },
  {
    name: 'a proxy in front of etcd',
    withServer: withProxyOverEtcd(NEWEST_ETCD),
    // The case `logins` gives root this password. With another one, the proxy is cut off a few seconds later.
    setup: { members: 3, settings: { BACKEND_USER: 'root:root' } },
  },
];
const CROWD_SIZES = ['-calls=5000', '-clients=1000', '-users=1000'];
const CROWD_CASES = ['watches', 'puts', 'cancels', 'locks', 'logins'];

const run = execa({
  // The client would log each cancelled call.
  env: { ETCD_CLIENT_DEBUG: 'error' },
  stdio: ['ignore', 'inherit', 'inherit'],
  timeout: 15 * 60_000,
});

/** Rejects if a program fails. Each gets a new cluster, because the logins leave authentication on. */
export async function runGoLoad(): Promise<void> {
  for (const { name, withServer, setup } of BACKENDS) {
    console.log(`Many open calls, cancellations and logins at ${name}:`);
    await withServer(setup, async (endpoint) => {
      await run(GO_CROWD, [...CROWD_SIZES, `-endpoint=${endpoint}`, ...CROWD_CASES]);
    });
    console.log(`Reads of 100 MiB beside small puts at ${name}:`);
    await withServer(setup, async (endpoint) => {
      await run(GO_LARGE, [endpoint]);
    });
  }
}
