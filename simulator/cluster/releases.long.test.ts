/** Clusters of two releases under faults: each node comes back from its first crash as the later one. */
import type { NodeId } from '../../core/raft/index.js';
import { PROGRAM, type Program } from '../../core/call/versions.js';
import { NODE_RULES } from '../../services/node/core/replica.js';
import { run, type RunOptions } from './index.js';
import { Replica } from './state-machines.js';
import { productionWire } from './wire.js';

const OLD: Program = { ...PROGRAM, release: 'old' };
const LEVEL = PROGRAM.formatWritten + 1;
const NEW: Program = { ...PROGRAM, release: 'new', formatMax: LEVEL, formatWritten: LEVEL };
const KINDS = ['crash-node', 'crash-leader', 'stop-node', 'partition', 'break-streams'] as const;

const upgraded = (_node: NodeId, life: number): Program => (life === 1 ? OLD : NEW);

/** The replicas of each node's newest life, and what came of the run. */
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

test('the level is raised in the end where all are new, and nowhere before', () => {
  const ends = { raised: 0, mixed: 0 };
  for (let seed = 1; seed <= 12; seed += 1) {
    const { result, replicas } = watched(seed, { programOf: upgraded });
    expect([seed, result.failure?.lines.at(-1), result.failure?.reason]).toEqual([seed]);
    const members = replicas.filter(({ raft, store }) => store.appliedIndex === raft.lastIndex);
    const isNew = members.every((replica) => replica.state().release === 'new');
    const levels = members.map(({ store }) => store.formatLevel);
    // Each raise needs a moment in which all members are connected, and a short run may end before the first.
    if (isNew) expect([seed, new Set(levels)]).toEqual([seed, new Set([LEVEL])]);
    else expect([seed, Math.max(...levels) <= PROGRAM.formatWritten]).toEqual([seed, true]);
    ends[isNew ? 'raised' : 'mixed'] += 1;
  }
  expect(ends.raised).toBeGreaterThan(1);
  expect(ends.mixed).toBeGreaterThan(1);
}, 120_000);

test('a leader that does not ask what the others read is found out', () => {
  const rules = { node: { ...NODE_RULES, formatToWrite: (written: number) => written } };
  const found = Array.from({ length: 12 }, (_, at) => at + 1).find((seed) => {
    const { failure } = watched(seed, { programOf: upgraded, rules }).result;
    return failure?.property === 'format read';
  });
  expect(found).toBeDefined();
}, 120_000);

test('nodes that are taken back after the raise stay outside, and harm nobody', () => {
  // One node alone goes back, and forth again: a majority that reads is always there.
  const back = (node: NodeId, life: number): Program =>
    Number(node) === 6787 && life % 3 === 2 ? OLD : NEW;
  const counts = new Map<string, number>();
  for (let seed = 1; seed <= 12; seed += 1) {
    const { result, replicas } = watched(seed, {
      programOf: back,
      nodes: 3,
      fixed: { spares: 0 },
    });
    // If it is still the old release in the end, it can't get what the others have.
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
