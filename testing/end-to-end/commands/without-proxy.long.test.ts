/** The command and the prompt while the only proxy is gone. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { registerProxies } from '#runtime/config/index.js';
import { Connections } from '#services/client/cli/connections.js';
import { loadCommands, terminalEnvironment } from '#services/client/cli/index.js';
import { runLine } from '#services/client/cli/prompt/run-line.js';
import { loadSettings, type Options } from '#services/client/cli/settings.js';
import { withPrompt } from '#tools/cluster/testing/typing.js';
import { afterTest, ownCluster, relevo, temporaryDirectory, until } from '../fixture.js';

const WARNING = /^warning: the nodes answer without a proxy: .*127\.0\.0\.1:\d+.*\n/;
const TERMINAL = terminalEnvironment();

/** Returns a function that types a line at the prompt of `relevo`, and returns its output. */
function openPrompt(directory: string, options: Options, environment = {}) {
  let screen = '';
  const write = (data: string | Uint8Array) => void (screen += Buffer.from(data).toString());
  const output = { write, isTerminal: false, columns: 80 };
  const folders = { directory, userDirectory: directory };
  const cli = { ...TERMINAL, ...folders, environment, stdout: output, stderr: output };
  const settings = loadSettings({ output: 'table', ...options }, cli);
  const connections = new Connections(cli);
  afterTest(() => connections.close());
  return async (line: string): Promise<string> => {
    screen = '';
    const { signal } = new AbortController();
    await runLine(line, { cli, settings, connections, commands: await loadCommands(), signal });
    return screen;
  };
}

test('a command that starts during the outage works with the nodes, and says so', async () => {
  const { cluster, endpoint, directory } = await ownCluster({ tls: true });
  const alone = { TLS_DIR: cluster.tlsDirectory, RELEVO_ENDPOINTS: endpoint };
  const ways = [
    { ...alone, ...cluster.environment },
    { ...alone, RELEVO_ENDPOINTS: [endpoint, ...cluster.nodeAddresses].join() },
  ];
  const run = (line: string, environment: Record<string, string | undefined> = ways[0] ?? {}) =>
    relevo(line.split(' '), { directory, environment });
  for (const way of ways) expect(await run('set a 1', way)).toMatchObject({ status: 0, err: '' });

  await cluster.kill('proxy');
  for (const way of ways) {
    const read = await run('get a', way);
    expect(read).toEqual({ status: 0, out: '1\n', err: expect.stringMatching(WARNING) as string });
    for (const line of ['set b 2', 'leader', 'member list', 'inspect --cluster'])
      expect([line, await run(line, way)]).toMatchObject([line, { status: 0, err: read.err }]);

    const table = await run('cluster', way);
    expect([table.status, table.out.match(/\tyes\t/g)?.length]).toEqual([3, 3]);
    expect(table.err).toMatch(/nothing listens at[^]*no proxy answers: .*#proxy-lost/);
    const checks = await run('doctor', way);
    expect(checks.status).toBe(3);
    expect(checks.out).toMatch(/BAD +proxy: nothing listens[^]*3 of 3 voters are healthy/);
  }

  const strict = { ...alone, ...cluster.environment, RELEVO_PROXY_ONLY: 'true' };
  expect((await run('get a --timeout 1s', strict)).status).toBe(3);
  expect((await run('get a --timeout 1s --proxy-only')).status).toBe(3);

  writeFileSync(join(directory, 'keys.env'), 'c=3\n');
  expect((await run(`import ${join(directory, 'keys.env')} --yes`)).status).toBe(0);
  const { out: written } = await run('set c 4');
  expect((await run(`undo --rev ${/\d+/.exec(written)?.[0]} --yes`)).status).toBe(0);
  expect((await run('get c')).out).toBe('3\n');
});

test('a frozen proxy is reported in plain words, with the nodes if they are known', async () => {
  const { cluster, endpoint } = await ownCluster({ nodes: 1 });
  cluster.pause('proxy');
  const alone = { RELEVO_ENDPOINTS: endpoint };
  const environment = { ...alone, ...cluster.environment };
  const [table, nothing] = await Promise.all([
    relevo(['cluster'], { environment }),
    relevo(['cluster', '--timeout', '1s'], { environment: alone }),
  ]);
  cluster.resume('proxy');
  expect(table).toMatchObject({ status: 3, out: expect.stringMatching(/^ada\tleader/m) as string });
  expect(table.err).toContain(`${endpoint} does not answer\n`);
  expect(nothing).toEqual({ status: 3, out: '', err: `relevo: ${endpoint} does not answer\n` });
});

test("doctor checks a client's NODES against its proxy", async () => {
  const { cluster, endpoint } = await ownCluster({ nodes: 1 });
  const other = await ownCluster({ nodes: 1 });
  const doctor = async (nodes: string | undefined, ...options: string[]) => {
    const environment = { RELEVO_ENDPOINTS: endpoint, NODES: nodes };
    const { status, out } = await relevo(['doctor', ...options], { environment });
    return `${status} ${/.*list of nodes.*/.exec(out)?.[0]}`;
  };
  const [own, foreign] = [cluster, other.cluster].map(
    ({ environment }) => environment.RELEVO_NODES,
  );

  expect(await doctor(own)).toMatch(/^\d ok .* can be reached, in the cluster of the proxy$/);
  expect(await doctor(foreign)).toMatch(/^1 BAD .* is not a node of the proxy's cluster/);
  expect(await doctor(undefined)).toMatch(/not checked: NODES is not set/);
  expect(await doctor(own, '--endpoints', endpoint)).toMatch(/not checked: .* in the same place/);
  await other.cluster.kill('ada');
  expect(await doctor(foreign)).toMatch(/^1 warn .*nothing listens at/);
});

test('a watch that outlives the proxy warns with its next change', async () => {
  const { cluster, environment, connect } = await ownCluster({ nodes: 1 });
  const stop = new AbortController();
  let [isConnected, err] = [false, ''];
  const watching = relevo(['watch'], {
    environment,
    signal: stop.signal,
    onConnect: () => (isConnected = true),
    onStderr: (text) => (err += text),
  });
  await until('the watch is connected', () => isConnected);
  await cluster.kill('proxy');
  const node = await connect('ada');
  await until('the watch warns', () => node.put('a', 1).then(() => WARNING.test(err)));
  stop.abort();
  expect((await watching).err.match(/warning/g)).toHaveLength(1);
});

test('a prompt keeps to its own cluster, whatever NODES says', async () => {
  const { cluster, endpoint, connect } = await ownCluster({ nodes: 1 });
  const other = await ownCluster({ nodes: 1 });
  const open = () =>
    openPrompt(temporaryDirectory(), { endpoints: endpoint }, other.cluster.environment);
  const [informed, ignorant] = [open(), open()];
  await informed('cluster');
  const [onlyConnected, file] = [open(), join(temporaryDirectory(), 'keys.env')];
  writeFileSync(file, 'd=1\n');
  await onlyConnected('get a');

  // The proxy of a prompt that was opened without options is the one that runs in its folder.
  const folder = temporaryDirectory();
  const running = { processId: process.pid, clusterId: cluster.name, tlsDirectory: null };
  const unregister = registerProxies(join(folder, 'data'), { ...running, endpoints: [endpoint] });
  const local = openPrompt(folder, {});
  await local('cluster');

  await cluster.kill('proxy');
  unregister();
  expect(await informed('set a 1')).toMatch(/^warning: .*\nOK/);
  expect(await local('set b 1')).toMatch(/^warning: .*\nOK/);
  expect(await ignorant('set c 1 --timeout 1s')).toContain('Nothing was changed');
  expect(await onlyConnected(`import ${file} --yes`)).toMatch(/^warning: the nodes answer/);
  expect((await (await connect('ada')).range({ all: true })).count).toBe(3);
  expect((await (await other.connect()).range({ all: true })).count).toBe(0);
});

test('a prompt writes nothing to another cluster at the address of a node', async () => {
  const { cluster, endpoint, connect } = await ownCluster({ nodes: 1 });
  const type = openPrompt(temporaryDirectory(), { endpoints: endpoint });
  await type('cluster');
  await Promise.all([cluster.kill('proxy'), cluster.kill('ada')]);
  rmSync(cluster.node('ada').dataDirectory, { recursive: true });
  await cluster.start('ada');
  const stranger = await connect('ada');
  await stranger.put('its-own', 1);

  expect(await type('set a 1 --timeout 2s')).toContain('does not show that it is a node');
  expect(await stranger.get('a')).toBeNull();
});

test('at the prompt of npm start, the proxy and the leader may both die', async () => {
  const { cluster } = await ownCluster({});
  await withPrompt(cluster, async (type) => {
    expect(await type('kill proxy')).toMatch(/turn\s+to\s+the\s+nodes/);
    expect(await type('set a 1')).toMatch(/^warning: .*\nOK rev 2 \(from /);
    expect(await type('kill leader')).toMatch(/elected\s+\d+/);
    expect(await type('get a')).toMatch(/^warning: .*\n1 \(from /);
    expect(await type('cluster')).toContain('no proxy answers: its process has ended; type: start');
    expect(await type('get a --proxy-only')).toContain('try: start proxy');

    await type('start proxy');
    await until('the prompt is back at the proxy', async () =>
      (await type('get a')).startsWith('1'),
    );
  });
});
