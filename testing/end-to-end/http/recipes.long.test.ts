/** The commands and recipes of docs/http.md, as they are printed. Only the address of the proxy is replaced. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { execa } from 'execa';
import { HAS_NGINX, startNginx } from '../../browser/nginx.js';
import { hasProgram, needs } from '../../jest/needs.js';
import { textOf } from '../../repository/tree.js';
import { afterTest, emptyCluster, leaderOf, ownCluster, until, type Fixture } from '../fixture.js';
import { certificateOf } from '../security/clusters.js';
import { httpClient, untilWatches } from './client.js';
import { PYTHON_ENVIRONMENT } from './python.js';
import { startRelay } from './relay.js';

const PAGE = textOf('docs/http.md');
const TWO_PROXIES = { proxies: 2 };

function blocksOf(page: string, info: string): string[] {
  const blocks = [...page.matchAll(/^```(.*)\n([^]*?)^```$/gm)];
  return blocks.filter(([, found]) => found === info).map(([, , code = '']) => code);
}

function runShell(script: string | undefined, endpoint: string, cwd: string) {
  const shell = execa('sh', ['-c', String(script).replaceAll('127.0.0.1:2379', endpoint)], {
    cwd,
    stdin: 'ignore',
  });
  afterTest(async () => {
    shell.kill();
    await shell.catch(() => undefined);
  });
  return shell;
}

/** Each line of its output has the results of one round, without repeats: see `use_all` in recipes.py. */
function runPython({ directory }: Fixture, mode: 'once' | 'repeat', endpoints: readonly string[]) {
  const file = join(directory, 'program.py');
  writeFileSync(
    file,
    [...blocksOf(PAGE, 'python'), textOf('testing/end-to-end/http/recipes.py')].join('\n'),
  );
  const python = execa('python3', [file, mode], {
    env: { ...PYTHON_ENVIRONMENT, RELEVO_ENDPOINTS: endpoints.join(',') },
  });
  afterTest(() => python.kill());
  return python;
}

async function killLeaderDuring({ cluster }: Fixture, work: () => Promise<unknown>): Promise<void> {
  await cluster.kill(await leaderOf(cluster));
  await work();
}

const isWrite = ({ method, url = '' }: IncomingMessage): boolean =>
  method !== 'GET' && url.startsWith('/v1/');

/** Returns an endpoint that loses the answer to the first successful write of each method and key. */
async function losingAnswers(endpoint: string, lost: Set<string>): Promise<string> {
  const delivers = (request: IncomingMessage, { statusCode = 0 }: IncomingMessage): boolean => {
    const name = `${request.method} ${request.url?.split('?')[0]}`;
    if (!isWrite(request) || statusCode >= 300 || lost.has(name)) return true;
    lost.add(name);
    return false;
  };
  return `127.0.0.1:${await startRelay(endpoint, { delivers })}`;
}

needs('curl and openssl', hasProgram('curl') && hasProgram('openssl'))('curl', () => {
  test('the first lines of the page and of the README', async () => {
    const { endpoint, directory } = await emptyCluster(TWO_PROXIES);
    const inReadme = blocksOf(textOf('README.md'), 'sh').find((code) => code.startsWith('curl'));
    expect((await runShell(blocksOf(PAGE, 'sh')[0], endpoint, directory)).stdout).toBe('Lima');
    expect((await runShell(inReadme, endpoint, directory)).stdout).toBe('11');
  });

  test('the loop follows settings through a failover and restarts of the proxy', async () => {
    const fixture = await emptyCluster(TWO_PROXIES);
    const { cluster, endpoint, directory } = fixture;
    const [proxy] = cluster.proxies.map(({ name }) => name);
    const http = httpClient(cluster.endpoints[1] ?? '');
    const file = join(directory, 'settings.json');
    const untilFileHas = (settings: object): Promise<void> =>
      until(
        'the file is current',
        () => existsSync(file) && readFileSync(file, 'utf8') === `${JSON.stringify(settings)}\n`,
      );
    // The last request of the loop must not outlive the test.
    afterTest(() => http('PUT kv/config/end'));
    const script = `exec >/dev/null 2>&1\n${blocksOf(PAGE, 'sh recipe=follow').join()}`;
    void runShell(script, endpoint, directory);
    await untilFileHas({});

    const body = '"$(reboot)"\n';
    await untilWatches(cluster, 1);
    await killLeaderDuring(fixture, () => http('PUT kv/config/a', { body }));
    await untilFileHas({ 'config/a': body });
    for (const [end, line, settings] of [
      ['stop', 'PUT kv/config/b', { 'config/a': body, 'config/b': '' }],
      ['kill', 'DELETE kv/config/a', { 'config/b': '' }],
    ] as const) {
      await untilWatches(cluster, 1);
      await cluster[end](String(proxy));
      expect((await http(line)).status).toBe(204);
      await cluster.start(String(proxy));
      await untilFileHas(settings);
    }
  });

  test('a job runs once during a failover, although the winner loses its answer', async () => {
    const fixture = await emptyCluster(TWO_PROXIES);
    const { directory } = fixture;
    writeFileSync(join(directory, 'report.sh'), '#!/bin/sh\necho ran\n', { mode: 0o755 });
    const lost = new Set<string>();
    const endpoint = await losingAnswers(fixture.endpoint, lost);
    const [script] = blocksOf(PAGE, 'sh recipe=job');
    await killLeaderDuring(fixture, async () => {
      const hosts = await Promise.all([1, 2, 3].map(() => runShell(script, endpoint, directory)));
      expect([hosts.map(({ stdout }) => stdout).join(''), lost.size]).toEqual(['ran', 1]);
    });
  });

  test('with TLS, a certificate logs in under any name, and a password has priority', async () => {
    const { cluster, endpoint, connect } = await ownCluster({ nodes: 1, tls: true });
    const client = await connect();
    await client.put('city', 'Lima');
    await client.auth.addUser('shop', 'secret');
    await client.auth.enable('password');
    const command = String(blocksOf(PAGE, 'sh').find((code) => code.includes('--cacert'))).trim();
    const outputAs = async (name: string, options: string): Promise<string> =>
      (await runShell(`${command} ${options}`, endpoint, await certificateOf(cluster, name)))
        .stdout;
    expect(await outputAs('root', '')).toBe('Lima');
    expect(await outputAs('root', "--http1.1 -H 'Host: any.example'")).toBe('Lima');
    expect(await outputAs('root', '-u shop:secret')).toContain('permission-denied');
    expect(await outputAs('nobody', '')).toContain('not-authenticated');
    expect(await outputAs('nobody', '-u root:password')).toBe('Lima');
  });

  needs('nginx', HAS_NGINX)('behind the block for programs', () => {
    test('writes, guards and long polls work', async () => {
      const fixture = await emptyCluster(TWO_PROXIES);
      const { endpoint, authority } = await startNginx(fixture);
      const curl = async (query: string, ...words: string[]): Promise<string> => {
        const url = `https://${endpoint}/v1/kv/a//b%2F%ff${query}`;
        return (await execa('curl', ['--cacert', authority, '-w', ' %{http_code}', url, ...words]))
          .stdout;
      };
      const poll = curl('?wait=1m', '-H', 'If-None-Match: "0"');
      await untilWatches(fixture.cluster, 1);
      expect(await curl('', '-X', 'PUT', '-d', '41', '-H', 'If-None-Match: *')).toBe(' 201');
      expect(await poll).toBe('41 200');
      expect(await curl('?add=1', '-X', 'POST', '--http1.1')).toBe('42 200');
      expect(await curl('?wait=10ms', '-H', 'If-None-Match: *')).toBe(' 304');
    });
  });
});

needs('python3', hasProgram('python3'))('Python', () => {
  test('a failover changes no result, whatever the text of a user is', async () => {
    const fixture = await emptyCluster(TWO_PROXIES);
    const python = runPython(fixture, 'repeat', [fixture.endpoint]);
    let rounds = 0;
    python.stdout.on('data', () => (rounds += 1));
    const nextRound = (before = rounds): Promise<unknown> =>
      Promise.race([python, until('a round has ended', () => rounds > before)]);
    await nextRound();
    await killLeaderDuring(fixture, nextRound);
    python.stdin.end();
    expect(new Set((await python).stdout.split('\n'))).toEqual(new Set(['[[3, 1, 1, 2, 2]]']));

    const names = Object.keys(
      JSON.parse((await httpClient(fixture.endpoint)('GET prefix/')).text) as object,
    );
    expect(names.filter((name) => !/^(rate|orders)\/[\da-f]{64}$/.test(name))).toEqual([]);
  });

  test('after a lost answer and a retry at the second proxy, each recipe is exact', async () => {
    const fixture = await emptyCluster(TWO_PROXIES);
    const [first = '', second = ''] = fixture.cluster.endpoints;
    const lost = new Set<string>();
    const { stdout } = await runPython(
      fixture,
      'once',
      await Promise.all([first, second].map((each) => losingAnswers(each, lost))),
    );
    expect(stdout).toBe('[[3, 1, 1, 2, 2]]');
    expect(new Set([...lost].map((name) => name.replace(/\/v1\/kv\/|\/\w+$/g, '')))).toEqual(
      new Set([
        'POST rate',
        'PUT tokens',
        'DELETE tokens',
        'POST orders',
        ...['PUT', 'POST', 'DELETE'].flatMap((method) => [`${method} sessions`, `${method} locks`]),
      ]),
    );
  });
});
