/** Members that change while the cluster runs, with the commands that an operator types. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster, waitForEqualFiles, type ClusterNode } from '../../../tools/cluster/index.js';
import type { MemberList } from '../../../proto/generated/relevo/v1/admin.js';
import { portsOfCluster } from '../temporary.js';

const COMMAND = join(import.meta.dirname, '../../../services/client/bin/relevo.js');
const DIRECTORY = mkdtempSync(join(tmpdir(), 'relevo-members-'));
const KEYS = 200;

let cluster: Cluster;
/** The fourth node. */
let dan: ClusterNode;

/** The tests continue each other: each one begins with the members that the one before has left. */
beforeAll(async () => {
  cluster = await Cluster.start({
    dataDirectory: DIRECTORY,
    ports: portsOfCluster(),
    clusterName: 'shop',
    environment: { QUIET_SNAPSHOT: '2s' },
  });
  const client = await cluster.connect();
  const keys = Array.from({ length: KEYS }, (_, n) => `key-${n}`);
  await Promise.all(keys.map((key) => client.put(key, 'old')));
  await client.close();
});

afterAll(async () => {
  await cluster.stopAll();
  rmSync(DIRECTORY, { recursive: true, force: true });
});

interface Ran {
  readonly exit: number;
  readonly out: string;
  readonly err: string;
}

function member(...words: string[]): Promise<Ran> {
  const line = [COMMAND, 'member', ...words, '--endpoints', cluster.endpoints.join(',')];
  return new Promise((resolve) => {
    const child = execFile(process.execPath, line, (_, out, err) => {
      resolve({ exit: child.exitCode ?? -1, out, err });
    });
  });
}

/** The members as `id role`. */
async function roles(): Promise<string[]> {
  const { out } = await member('list', '-o', 'json');
  const { members } = JSON.parse(out) as MemberList;
  return members.map(({ id, learner }) => `${id} ${learner ? 'learner' : 'voter'}`);
}

async function followers(): Promise<ClusterNode[]> {
  const leader = await cluster.leader();
  return cluster.nodes.filter(({ name }) => name !== leader && name !== dan.name);
}

/** Resolves when the log of the node contains the text. */
async function logged({ process }: ClusterNode, text: string | RegExp): Promise<string> {
  const { logFile } = process.settings;
  for (;;) {
    const lines = readFileSync(logFile, 'utf8').split('\n');
    const found = lines.find((line) => line.search(text) >= 0);
    if (found !== undefined) return found;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Resolves with the exit code when the process has ended by itself. */
function ended({ process }: ClusterNode): Promise<number | null> {
  if (process.exit !== null) return Promise.resolve(process.exit.code);
  return new Promise((resolve) => {
    process.onExit(() => resolve(process.exit?.code ?? null));
  });
}

function setNodes({ process }: ClusterNode, NODES: string): void {
  const { environment, ...others } = process.settings;
  process.settings = { ...others, environment: { ...environment, NODES } };
}

test('a learner, which knows only one other node, serves linearizable reads', async () => {
  dan = await cluster.addNode();
  expect(await member('add', `${dan.id}=${dan.address}`)).toMatchObject({ exit: 0 });
  const [ada] = cluster.nodes;
  setNodes(
    dan,
    `${ada?.id}=${ada?.address}/${ada?.peerPort},${dan.id}=${dan.address}/${dan.peerPort}`,
  );
  await cluster.start(dan.name);
  await cluster.waitUntilReady();
  expect(await roles()).toContain(`${dan.id} learner`);
  const [writer, reader] = await Promise.all([cluster.connect(), cluster.connectTo(dan.name)]);
  for (let n = 0; n < 25; n += 1) {
    await writer.put('key-0', `new ${n}`);
    expect((await reader.get('key-0'))?.text).toBe(`new ${n}`);
  }
  await Promise.all([writer.close(), reader.close()]);
});

test('a member that has joined restarts as one, with any list of nodes', async () => {
  expect(await member('promote', dan.name)).toMatchObject({ exit: 0 });
  await cluster.stop(dan.name);
  setNodes(dan, `${dan.id}=${dan.address}/${dan.peerPort}`);
  await cluster.start(dan.name);
  await cluster.waitUntilReady();
  expect(await roles()).toEqual(cluster.nodes.map(({ id }) => `${id} voter`));
});

test('a removed node exits with status 2, says why, and can be added again', async () => {
  expect(await member('remove', dan.name)).toMatchObject({ exit: 0 });
  expect(await ended(dan)).toBe(2);
  await logged(dan, `this node was removed.*relevo member add ${dan.id}=`);
  await cluster.start(dan.name);
  expect(await ended(dan)).toBe(2);

  expect(await member('add', `${dan.id}=${dan.address}`)).toMatchObject({ exit: 0 });
  await cluster.start(dan.name);
  expect(await member('promote', String(dan.id))).toMatchObject({ exit: 0 });
  await cluster.waitUntilReady();
  expect(await roles()).toContain(`${dan.id} voter`);
});

test('a voter is not removed if writes would stop', async () => {
  await member('remove', dan.name);
  await ended(dan);
  const [one, other] = await followers();
  await cluster.kill(one?.name ?? '');
  const refused = await member('remove', other?.name ?? '');
  expect(refused.exit).toBe(2);
  expect(refused.err).toMatch(/only 1 of the 2 voters would answer then, and writes would stop/);
  expect(refused.err).toContain(`that do not answer: ${one?.name}`);
  const leader = await cluster.leader();
  expect((await member('remove', leader ?? '')).err).toContain('that do not answer');
  expect(await cluster.leader()).toBe(leader);
  await cluster.start(one?.name ?? '');
  expect(await roles()).toHaveLength(3);
});

test('a wiped node is refused; the log names the command that brings it back', async () => {
  cluster.forgetNode(dan.name);
  await cluster.waitUntilReady();
  const [node] = await followers();
  if (node === undefined) throw new Error('there is no follower');
  await cluster.kill(node.name);
  rmSync(node.dataDirectory, { recursive: true });
  await cluster.start(node.name);
  await logged(node, `its disk was wiped or swapped.*relevo member replace ${node.id}`);
  const { exit, err } = await member('replace', String(node.id));
  expect({ exit, err }).toMatchObject({ exit: 0 });
  await cluster.waitUntilReady();
  expect(await roles()).toEqual(cluster.nodes.map(({ id }) => `${id} voter`));
});

test('afterwards the data files are equal on all members', async () => {
  const client = await cluster.connect();
  await client.put('last', '1');
  await client.close();
  const keys = Array.from({ length: KEYS }, (_, n) => `key-${n}`);
  const { equal, ...others } = await waitForEqualFiles(cluster.nodes, [...keys, 'last'], 20_000);
  expect({ others, isEqual: equal !== null }).toEqual({ others: {}, isEqual: true });
});

test('a voter that has missed a replacement follows the new member', async () => {
  await cluster.stopAll();
  const dataDirectory = join(DIRECTORY, 'five');
  cluster = await Cluster.start({ dataDirectory, nodes: 5, ports: portsOfCluster() });
  const [away, replaced] = [cluster.node('bob'), cluster.node('cy')];
  const client = await cluster.connect();
  await client.put('key', 'value');
  await client.close();
  await waitForEqualFiles(cluster.nodes, ['key'], 20_000);
  await cluster.kill(away.name);
  await cluster.kill(replaced.name);
  rmSync(replaced.dataDirectory, { recursive: true });
  await cluster.start(replaced.name);
  await logged(replaced, 'its disk was wiped or swapped');
  expect(await member('replace', String(replaced.id))).toMatchObject({ exit: 0 });
  await returnsTo(replaced, away);
}, 120_000);

test('a voter that has missed the addition of a member follows it', async () => {
  const away = cluster.node('bob');
  await cluster.kill(away.name);
  const added = await cluster.addNode();
  const { exit, out } = await member('add', added.name, added.address);
  expect(exit).toBe(0);
  // The name is known before the node has started.
  expect(out).toContain(`${added.id}\t${added.name}\tlearner`);
  await cluster.start(added.name);
  expect(await member('promote', String(added.id))).toMatchObject({ exit: 0 });
  await returnsTo(added, away);
}, 120_000);

/** Hands the leadership to `leader`, and starts `away`, which has to catch up. */
async function returnsTo(leader: ClusterNode, away: ClusterNode): Promise<void> {
  await cluster.waitUntilReady();
  const client = await cluster.connect();
  await client.cluster.transfer(leader.id).finally(() => client.close());
  await cluster.start(away.name);
  await cluster.waitUntilReady();
  const reader = await cluster.connectTo(away.name);
  expect((await reader.get('key').finally(() => reader.close()))?.text).toBe('value');
}
