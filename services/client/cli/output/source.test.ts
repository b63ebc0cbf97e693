import { NodeRole, type NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { unknownNodeState } from '#runtime/rpc/admin/admin.js';
import type { Service } from '../cluster/services.js';
import { Connections } from '../connections.js';
import { ExitCode } from '../exit-code.js';
import { Invocation, type Launcher } from '../invocation.js';
import { settingsForEndpoints } from '../settings.js';
import { TestWorld, type HeardCluster } from '../testing/test-world.js';
import { formatSource } from './source.js';

const COMMAND_MS = 50;

/** ada leads. `changes` apply to the nodes in order. */
function nodesWith(...changes: Partial<NodeState>[]): HeardCluster['nodes'] {
  return ['ada', 'bob', 'cy'].map((name, at) => {
    const role = at === 0 ? NodeRole.NODE_ROLE_LEADER : NodeRole.NODE_ROLE_FOLLOWER;
    const state = { ...unknownNodeState(at + 1, name), role, leader: 1, term: 2, ...changes[at] };
    return { state, address: '', connected: true, silentMs: 0, reads: 0, writes: 0 };
  });
}

function failover(agoMs: number): Partial<HeardCluster> {
  const times = { detectionMs: 0, electionMs: 1, agoMs };
  return { lastFailover: { from: 2, to: 1, term: 2, cause: 'handover', ...times } };
}

function terminal(changes: Partial<HeardCluster> = {}): TestWorld {
  const world = new TestWorld();
  world.isTerminal = true;
  world.cluster = { clusterId: 'c', servedBy: 'proxy', queued: 0, nodes: nodesWith(), ...changes };
  return world;
}

function sourceOf(world: TestWorld, servedBy: number[], launcher?: Launcher): Promise<string> {
  const settings = settingsForEndpoints(['127.0.0.1:7'], world);
  const { signal } = new AbortController();
  world.now = () => 0;
  const invocation = new Invocation(settings, world, new Connections(world), signal, launcher);
  world.now = () => COMMAND_MS;
  return formatSource(invocation, { servedBy });
}

test.each<[string, Partial<HeardCluster>, string]>([
  ['a healthy cluster', {}, 'leader ada and follower bob'],
  ['a failover before the command', failover(COMMAND_MS + 1), 'leader ada and follower bob'],
  ['a failover during the command', failover(COMMAND_MS), 'ada and bob'],
  ['a node that knows no leader', { nodes: nodesWith({}, { leader: 0 }) }, 'leader ada and bob'],
  ['no majority', { nodes: nodesWith({}, { leader: 0 }, { leader: 0 }) }, 'ada and bob'],
  ['the status of a node', { servedBy: 'bob' }, 'ada and bob'],
])('shows only the roles that are certain: %s', async (_, changes, expected) => {
  expect(await sourceOf(terminal(changes), [1, 2])).toBe(` (from ${expected})`);
});

test('a script does not read the status', async () => {
  const world = new TestWorld();
  const { openStatus } = world;
  let opened = 0;
  world.openStatus = (...args) => {
    opened += 1;
    return openStatus(...args);
  };

  expect([await sourceOf(world, [1]), opened]).toEqual(['', 0]);
});

test('with a launcher, a status that never arrives costs only the role', async () => {
  const node = { id: 1, dataDirectory: null };
  const ada: Service = { name: 'ada', aliases: [], address: '', state: 'running', pid: 7, node };
  const launcher: Launcher = {
    services: () => ({ all: [ada], leader: () => Promise.resolve(null) }),
    run: () => Promise.resolve(ExitCode.ok),
  };
  const world = terminal();
  expect(await sourceOf(world, [1], launcher)).toBe(' (from leader ada)');

  const reader = world.openStatus('', null, null);
  world.openStatus = () => ({ ...reader, read: () => new Promise(() => undefined) });
  expect(await sourceOf(world, [1], launcher)).toBe(' (from ada)');
});
