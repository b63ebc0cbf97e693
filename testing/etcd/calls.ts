/**
 * `npm run proof -- etcd-calls`: runs clients/go/crowd on Relevo's nodes, and through a proxy in front of etcd. Ends with exit status 1
 * if a call fails, and with 77 if that program is not built.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import process from 'node:process';
import { Command } from 'commander';
import { GO_CROWD, HOW_TO_BUILD, NEWEST_ETCD } from '../../tools/bench/etcd/go-programs.js';
import { withProxyOverEtcd, withRelevo } from './behaviours/servers.js';

const CASES = ['watches', 'puts', 'cancels', 'locks', 'logins'];
const TIMEOUT_MS = 15 * 60_000;

const program = new Command('etcd-calls')
  .description("Many open calls, cancellations and logins, with etcd's Go client.")
  .argument('[cases...]', 'which of them, in this order', CASES)
  .option('--calls <count>', 'how many calls one client has open', '5000')
  .option('--clients <count>', 'how many clients log in at once', '1000')
  .option('--users <count>', 'how many users they share', '1000');
program.parse();
process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));

if (existsSync(GO_CROWD)) {
  console.log('Relevo:');
  // The default timers. Other tests have shorter ones.
  await withRelevo({ members: 3, settings: { ELECTION_TIMEOUT: '1000-2000ms' } }, run);
  console.log('A proxy in front of etcd:');
  await withProxyOverEtcd(NEWEST_ETCD)({ members: 3 }, run);
} else {
  console.error(`NOT RUN: there is no ${GO_CROWD}; ${HOW_TO_BUILD}.`);
  process.exitCode = 77;
}

async function run(endpoint: string): Promise<void> {
  const flags = Object.entries({ ...program.opts<Record<string, string>>(), endpoint });
  const [cases] = program.processedArgs as [string[]];
  const child = spawn(GO_CROWD, [...flags.map(([name, value]) => `-${name}=${value}`), ...cases], {
    stdio: 'inherit',
    timeout: TIMEOUT_MS,
    // The client would log each cancelled call.
    env: { ...process.env, ETCD_CLIENT_DEBUG: 'error' },
  });
  const [code] = (await once(child, 'exit')) as [number | null];
  if (code !== 0) process.exitCode = 1;
}
