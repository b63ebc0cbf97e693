/** etcd's Go client with many calls and with large responses, on both back ends. Its programs fail if any call fails. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import {
  GO_CROWD,
  GO_LARGE,
  HOW_TO_BUILD,
  NEWEST_ETCD,
} from '../../tools/bench/etcd/go-programs.js';
import { needs } from '../jest/needs.js';
import { IS_FULL_SIZE } from '../jest/size.js';
import { withProxyOverEtcd, withRelevo } from './behaviours/servers.js';

const TIMEOUT_MS = 15 * 60_000;
const CROWD = IS_FULL_SIZE
  ? ['-calls=5000', '-clients=1000', '-users=1000']
  : ['-calls=300', '-clients=20', '-users=10'];

const BACKENDS = [
  {
    name: 'our nodes',
    start: withRelevo,
    setup: { members: 3, settings: { ELECTION_TIMEOUT: '1000-2000ms' } },
  },
  {
    name: 'a proxy in front of etcd',
    start: withProxyOverEtcd(NEWEST_ETCD),
    setup: { members: 3 },
  },
];

async function expectSuccess(program: string, ...words: string[]): Promise<void> {
  // The client would log each cancelled call.
  const env = { ...process.env, ETCD_CLIENT_DEBUG: 'error' };
  const run = promisify(execFile)(program, words, { env, timeout: TIMEOUT_MS });
  const failure = await run.then(
    () => null,
    (error: unknown) => ({ ...(error as object) }),
  );
  expect(failure).toBeNull();
}

needs(`${GO_CROWD}; ${HOW_TO_BUILD}`, existsSync(GO_CROWD))("etcd's Go client", () => {
  test.each(BACKENDS)(
    'has many open calls, cancellations and logins at $name',
    ({ start, setup }) =>
      start(setup, (endpoint) => {
        const cases = ['watches', 'puts', 'cancels', 'locks', 'logins'];
        return expectSuccess(GO_CROWD, ...CROWD, `-endpoint=${endpoint}`, ...cases);
      }),
    TIMEOUT_MS,
  );

  test.each(BACKENDS)(
    'reads 100 MiB beside small puts from $name',
    ({ start, setup }) => start(setup, (endpoint) => expectSuccess(GO_LARGE, endpoint)),
    TIMEOUT_MS,
  );
});
