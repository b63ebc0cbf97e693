/** Clusters with two releases under faults. After its first crash, each node restarts with the later release. */
import type { NodeId } from '../../core/raft/index.js';
import { PROGRAM, type Program } from '../../core/session/versions.js';
import { NODE_RULES } from '../../services/node/core/replica.js';
import { sized } from '../../testing/jest/size.js';
import { run, type RunOptions } from './index.js';
import { Replica } from './state-machines.js';
import { productionWire } from './wire.js';

const OLD: Program = { ...PROGRAM, release: 'old' };
const LEVEL = PROGRAM.formatWritten + 1;
const NEW: Program = { ...PROGRAM, release: 'new', formatMax: LEVEL, formatWritten: LEVEL };
const KINDS = ['crash-node', 'crash-leader', 'stop-node', 'partition', 'break-streams'] as const;

const upgraded = (_node: NodeId, life: number): Program => (life === 1 ? OLD : NEW);

/** The newest replica of each node, and the result of the run. */
function watched(seed: number, options: RunOptions) {
  const newest = new Map<NodeId, Replica>();
  const result = run(seed, {
    wire: productionWire,
    kinds: [...KINDS],
    ...options,
    makeReplica: (config, from, ports) => {
      const replica = new Replica(config, from, ports);
      newest.set(config.nodeId, replica);
      return replica;
    },
  });
  return { result, replicas: [...newest.values()] };
}

test('the level is raised when all nodes have the new release, and never earlier', () => {
  const ends = { raised: 0, mixed: 0, early: 0 };
  for (let seed = 1; seed <= 30; seed += 1) {
    const { result, replicas } = watched(seed, { programOf: upgraded });
    expect([seed, result.failure?.lines.at(-1), result.failure?.reason]).toEqual([seed]);
    // A run may end while an entry of the leader itself is on its way.
    const members = replicas.filter(({ raft, store }) => store.appliedIndex === raft.commitIndex);
    const isNew = members.every((replica) => replica.state().release === 'new');
    const levels = members.map(({ store }) => store.formatLevel);
    if (!isNew) {
      expect([seed, Math.max(...levels) <= PROGRAM.formatWritten]).toEqual([seed, true]);
      ends.mixed += 1;
    } else if (levels.every((level) => level === LEVEL)) ends.raised += 1;
    // Each raise needs a moment in which all members are connected, and a short run may end before the first.
    else ends.early += 1;
    if (seed >= sized(4) && ends.raised > 1 && ends.mixed > 1) break;
  }
  expect(ends.raised).toBeGreaterThan(Math.max(1, ends.early));
  expect(ends.mixed).toBeGreaterThan(1);
}, 120_000);

test('a leader that ignores which levels the others can read is found', () => {
  const rules = { node: { ...NODE_RULES, formatToWrite: (written: number) => written } };
  const found = Array.from({ length: 12 }, (_, at) => at + 1).find((seed) => {
    const { failure } = watched(seed, { programOf: upgraded, rules }).result;
    return failure?.property === 'format read';
  });
  expect(found).toBeDefined();
}, 120_000);

test('nodes that are downgraded after the raise stay out of the cluster, and cause no harm', () => {
  // Only one node is downgraded and upgraded again, so a majority can always read the new level.
  const back = (node: NodeId, life: number): Program =>
    Number(node) === 6787 && life % 3 === 2 ? OLD : NEW;
  const counts = new Map<string, number>();
  const isEnough = (seed: number): boolean =>
    seed > sized(3) && counts.has('format refused at start');
  for (let seed = 1; seed <= 30 && !isEnough(seed); seed += 1) {
    const { result, replicas } = watched(seed, {
      programOf: back,
      nodes: 3,
      fixed: { spares: 0 },
    });
    // If it still has the old release at the end, it cannot catch up.
    const isOutside = replicas.some((replica) => replica.state().release === 'old');
    const property = result.failure?.property;
    expect([seed, isOutside ? (property ?? 'NotConverged') : property]).toEqual([
      seed,
      isOutside ? 'NotConverged' : undefined,
    ]);
    for (const [what, count] of result.counters.counts) {
      counts.set(what, (counts.get(what) ?? 0) + count);
    }
  }
  expect(counts.get('format refused at start')).toBeGreaterThan(0);
}, 120_000);
