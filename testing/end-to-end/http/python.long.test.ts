/** examples/relevo.py at real proxies, behind relays that lose, hold or change its requests. */
import type { IncomingMessage } from 'node:http';
import { execa } from 'execa';
import { hasProgram, needs } from '../../jest/needs.js';
import { afterTest, emptyCluster, ownCluster } from '../fixture.js';
import { certificateOf } from '../security/clusters.js';
import { PYTHON_ENVIRONMENT } from './python.js';
import { startRelay, type RelayOptions } from './relay.js';

const WITH_PROXY = { nodes: 1 };
const START = `
import os, sys, time
from concurrent.futures import ThreadPoolExecutor
from relevo import Relevo, Error
proxies = sys.argv[1:]
def add(client):
    try: return int(client.call('POST', '/v1/kv/n?add=1').body)
    except Error as error: return type(error).__name__
`;

function python(program: string, endpoints: readonly string[], env = {}) {
  const running = execa('python3', ['-uc', START + program, ...endpoints], {
    env: { ...PYTHON_ENVIRONMENT, ...env },
  });
  afterTest(() => running.kill());
  return running;
}

async function relay(options: RelayOptions): Promise<string> {
  return `127.0.0.1:${await startRelay((await emptyCluster(WITH_PROXY)).endpoint, options)}`;
}

const isAdd = ({ url = '' }: IncomingMessage): boolean => url.includes('add=');

function endSession({ headers }: IncomingMessage): false {
  headers['relevo-request-id'] = '987654321:1';
  return false;
}

needs('python3', hasProgram('python3'))('the Python file', () => {
  test('asks a silent proxy once, keeps its connection, and outwaits a poll', async () => {
    let held = 0;
    const sockets = new Set<unknown>();
    const silent = await relay({ intercept: () => ++held > 0 });
    const good = await relay({
      delivers({ socket }, { headers }) {
        sockets.add(socket);
        return delete headers.connection;
      },
    });
    const program = `
client = Relevo(proxies, timeout=1, patience=1.5)
print(add(client), add(client), client.call('GET', '/v1/kv/n?wait=3s', headers={'If-None-Match': '*'}).status)`;
    expect((await python(program, [silent, good])).stdout).toBe('1 2 304');
    expect([held, sockets.size]).toEqual([1, 1]);
  });

  test('counts exactly in threads, and in the children of a fork', async () => {
    const program = `
client = Relevo(proxies)
add(client)
child = os.fork()
with ThreadPoolExecutor(6) as pool: sums = list(pool.map(lambda _: add(client), range(150)))
os.write(1, ' '.join(map(str, sums + [''])).encode())
if child: os.wait()`;
    const { stdout } = await python(program, [(await emptyCluster(WITH_PROXY)).endpoint]);
    const sums = stdout.trim().split(' ').map(Number);
    expect(sums.sort((a, b) => a - b)).toEqual(Array.from({ length: 300 }, (_, at) => at + 2));
  });

  test('opens a new session if the first attempt finds the old one ended', async () => {
    let adds = 0;
    const endpoint = await relay({
      intercept: (request) => isAdd(request) && ++adds === 1 && endSession(request),
    });
    expect([(await python('print(add(Relevo(proxies)))', [endpoint])).stdout, adds]).toEqual([
      '1',
      2,
    ]);
  });

  test('raises Unknown if the session ends after a lost answer, and then goes on', async () => {
    let adds = 0;
    const endpoint = await relay({
      intercept: (request) => isAdd(request) && ++adds === 2 && endSession(request),
      delivers: (request) => !isAdd(request) || adds > 1,
    });
    const program = 'client = Relevo(proxies); print(add(client), add(client))';
    expect((await python(program, [endpoint])).stdout).toBe('Unknown 2');
  });

  test.each([
    [503, { 'relevo-code': 'no-leader' }, 'Error'],
    [503, {}, 'Unknown'],
    [520, { 'relevo-code': 'timeout' }, 'Unknown'],
  ])('gives up after %d with %j, and raises %s', async (status, headers, expected) => {
    const endpoint = await relay({
      intercept: (request, response) =>
        isAdd(request) && response.writeHead(status, headers).end().writableEnded,
    });
    const { stdout } = await python('print(add(Relevo(proxies, patience=0.3)))', [endpoint]);
    expect(stdout).toBe(expected);
  });

  test('with TLS, it goes on when logins are enabled, and when its token ends', async () => {
    const { cluster, endpoint, connect } = await ownCluster({ nodes: 1, tls: true });
    const { auth } = await connect();
    await auth.addUser('shop', 'a:b');
    await auth.grantRole('shop', 'root');
    const env = { RELEVO_ENDPOINTS: endpoint, TLS_DIR: await certificateOf(cluster, 'nobody') };
    const program = 'client = Relevo.from_env()\nfor _ in sys.stdin: print(add(client))';
    const running = python(program, [], { ...env, RELEVO_USER: 'shop:a:b' });
    const lines = running[Symbol.asyncIterator]();
    const next = async (): Promise<unknown> => {
      running.stdin.write('\n');
      return (await lines.next()).value;
    };
    expect(await next()).toBe('1');
    await auth.enable('secret');
    expect(await next()).toBe('2');
    const root = await connect(undefined, { user: { name: 'root', password: 'secret' } });
    await root.auth.setPassword('shop', 'a:b');
    expect(await next()).toBe('3');
    await root.auth.setPassword('shop', 'other');
    expect(await next()).toBe('Error');
    running.stdin.end();
    await running;

    const byCertificate = { ...env, TLS_DIR: await certificateOf(cluster, 'shop') };
    expect((await python('print(add(Relevo.from_env()))', [], byCertificate)).stdout).toBe('4');
  });
});
