/**
 * `npm run proof -- etcd-large`: etcd's Go client reads up to 100 MiB at a time beside small puts, from Relevo's nodes and through a
 * proxy in front of etcd. Ends with exit status 1 if a request fails, and with 77 if the Go program is not built.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import process from 'node:process';
import { GO_LARGE, HOW_TO_BUILD, NEWEST_ETCD } from '../../tools/bench/etcd/go-programs.js';
import { withProxyOverEtcd, withRelevo } from './behaviours/servers.js';

/** The default timers. Other tests have shorter ones. */
const SETUP = { members: 3, settings: { ELECTION_TIMEOUT: '1000-2000ms' } };

process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
if (existsSync(GO_LARGE)) {
  await withRelevo(SETUP, (address) => run('Relevo', address));
  await withProxyOverEtcd(NEWEST_ETCD)({ members: 3 }, (address) =>
    run('Relevo over etcd', address),
  );
} else {
  console.error(`NOT RUN: there is no ${GO_LARGE}; ${HOW_TO_BUILD}`);
  process.exitCode = 77;
}

async function run(name: string, address: string): Promise<void> {
  console.log(name);
  const [status] = (await once(spawn(GO_LARGE, [address], { stdio: 'inherit' }), 'exit')) as [
    number | null,
  ];
  if (status !== 0) process.exitCode = 1;
}
