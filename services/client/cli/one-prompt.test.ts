/** The commands that `npm start` shares, in a client that has no launcher. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { logIndex, nodeId, term, type Entry } from '#core/raft/index.js';
import { readIdentity } from '#core/storage/index.js';
import { NodeRole, type NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { unknownNodeState } from '#runtime/rpc/admin/admin.js';
import { StorageHarness } from '#simulator/cluster/index.js';
import { StatusUnavailable } from './cluster/status-client.js';
import { loadCommands } from './commands/index.js';
import { formatFirstSteps, formatPromptOverview } from './overview.js';
import { TestWorld } from './testing/test-world.js';

const COMMANDS = await loadCommands();

let world: TestWorld;
let directory: string;

const run = (line: string) => world.run(...line.split(' '));

beforeEach(() => {
  world = new TestWorld();
  world.environment = { NO_COLOR: '1' };
  world.directory = mkdtempSync(join(tmpdir(), 'relevo-names-'));
  directory = join(world.directory, 'data/here');
  reportNodes();
});

/** As on installed hosts, both nodes report the same path. */
function reportNodes(changes: Partial<NodeState> = {}, backend: { overEtcd?: true } = {}): void {
  const nodes = ['ada', 'bob'].map((name, at) => {
    const role = at === 0 ? NodeRole.NODE_ROLE_LEADER : NodeRole.NODE_ROLE_FOLLOWER;
    const state = {
      ...unknownNodeState(at + 1, name),
      role,
      processId: 700 + at,
      dataDirectory: directory,
      ...changes,
    };
    return {
      state,
      address: `127.0.0.1:${6787 + at}`,
      connected: true,
      silentMs: 0,
      reads: 0,
      writes: 0,
    };
  });
  world.cluster = { clusterId: 'c', servedBy: 'proxy', queued: 0, nodes, ...backend };
}

afterEach(async () => {
  await world.close();
  rmSync(world.directory, { recursive: true });
});

/**
 * Writes the directory of node 1, with two uncommitted puts before many other entries.
 * Returns the name in its identity.
 */
function writeNode(): string {
  const command = (text: string): Entry['body'] => ({ kind: 'command', text });
  const bodies: Entry['body'][] = [
    command('"member":{"node":2,"store":"ab","name":"bob","address":"a:1"}'),
    command('"put":{"key":"a","value":"1"}'),
    command('"put":{"key":"b","value":"2"}'),
    ...Array.from({ length: 20 }, () => command('"close-session":{"session":77}')),
    { kind: 'membership', membership: { voters: [nodeId(2)], learners: [] } },
  ];
  const node = new StorageHarness(1);
  node.start();
  node.storage.append(bodies.map((body, at) => ({ index: logIndex(at + 1), term: term(1), body })));
  node.settle();
  for (const [name] of node.disk.files()) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), node.text(name));
  }
  writeFileSync(join(directory, 'keys.txt'), 'a = 1\n');
  return readIdentity(Buffer.from(node.text('identity.json')))?.name ?? '';
}

test('the first help of the prompt fits 24 lines with two prompts, and says how to see the rest', () => {
  const lines = formatFirstSteps().trimEnd().split('\n');
  expect(lines.length).toBeLessThanOrEqual(22);
  expect(lines.filter((line) => line.length >= 80)).toEqual([]);
  for (const start of ['  set ', '  kill leader ', '  start ', 'help more '])
    expect(lines.filter((line) => line.startsWith(start))).toHaveLength(1);
});

test('the help of the prompt has a line for each command, --help names each, and both fit 80 columns', async () => {
  const [prompt, { out: shell }] = [formatPromptOverview(), await run('--help')];
  for (const { name } of COMMANDS) {
    expect(prompt).toMatch(new RegExp(`^  ${name} .* \\w+`, 'm'));
    expect(shell).toMatch(new RegExp(`^  ${name} | ${name}(,|$)`, 'm'));
  }
  expect((prompt + shell).split('\n').filter((line) => line.length >= 80)).toEqual([]);
});

test.each([
  ['kill leader', 'on the host of ada: kill -KILL 700'],
  ['probe pause bob', 'kill -STOP 701'],
  ['kill all', 'kill -KILL PID'],
  ['kill bob', 'docker kill -s KILL'],
  ['logs bob', 'docker logs -f'],
  ['kill the Proxy', 'systemctl kill -s KILL relevo-proxy'],
  ['stop proxy2', 'systemctl stop relevo-proxy'],
  ['start follower', 'in the terminal of the node'],
  ['logs proxy -f', 'journalctl -u relevo-proxy'],
  ['remove-node bob', 'member remove'],
  ['add-node', 'member add'],
])('%s says why it cannot work, and what to do instead', async (line, advice) => {
  const { exit, err } = await run(line);
  expect(err).toContain('this client did not start the services');
  expect(err).toContain(advice);
  expect([exit, world.dialled]).toEqual([2, []]);
});

test.each([
  'set a 2',
  'get a',
  'get b',
  'del b',
  'ls',
  'ls --count',
  'cas a 7 8',
  'lease grant 60',
])('%s names the answering node on a terminal, and not in a pipe', async (line) => {
  await run('set a 1');
  const piped = await run(line);
  expect(piped.out + piped.err).not.toContain('from');
  world.isTerminal = true;
  const shown = await run(line);
  expect(shown.out + shown.err).toContain('(from ada');
});

test.each([
  ['kill leader', 'systemctl kill -s KILL etcd'],
  ['inspect ada', 'whose files Relevo cannot read'],
  ['get a --via bob', 'etcdctl --endpoints 127.0.0.1:6788'],
])('%s has advice for the members of etcd', async (line, advice) => {
  reportNodes({}, { overEtcd: true });
  const { exit, err } = await run(line);
  expect(err).toContain(advice);
  expect(exit).toBe(2);
});

test('a node that reports no directory is still found by its address', async () => {
  writeNode();
  reportNodes({ dataDirectory: '' });
  expect((await run('cat 127.0.0.1:6787')).out).toContain('a = 1');
});

test('files refuses to print several JSON documents', async () => {
  writeNode();
  const { exit, out, err } = await world.run('files', directory, world.directory, '-o', 'json');
  expect(out + err).toContain('lists the files of one node');
  expect(exit).toBe(2);
});

test('--via finds the address of a node', async () => {
  await run('get a --via follower');
  expect(world.dialled).toEqual(['127.0.0.1:6788']);
});

describe.each([
  ['files', 'identity.json'],
  ['cat', 'a = 1'],
  ['inspect', 'put a = 1'],
])('%s', (command, expected) => {
  test('takes a name, and does not show the files of another node', async () => {
    writeNode();
    expect((await run(`${command} ada`)).out).toContain(expected);
    const other = await run(`${command} bob`);
    expect(other).toMatchObject({ exit: 2, out: '' });
    expect(other.err).toContain('run this command on the host of bob (127.0.0.1:6788)');
  });

  test('finds a node on this host while the cluster is down', async () => {
    world.openStatus = () => {
      throw new StatusUnavailable('nothing answers');
    };
    expect((await run(`${command} ${writeNode()}`)).out).toContain(expected);
  });
});

test('inspect begins with the writes, however many entries follow them', async () => {
  writeNode();
  const { out } = await run('inspect ada');
  expect(out).toMatch(/^.*\n +INDEX.*\n +2 +1 +uncommitted.* put a = 1\n +3 .* put b = 2\n +\(/);
  expect((await run('inspect ada --entries 1')).out.match(/put \w/g)).toEqual(['put b']);
  expect((await run('inspect ada --all')).out).toMatch(/close a session\n.* the voters are bob\n/);
  expect(out + (await run('inspect ada --json')).out).not.toContain('confirmed');
});
