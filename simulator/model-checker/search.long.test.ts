import type { Bound } from './bound.js';
import { has } from './testing/budget.js';
import { blankDisk, started } from './node-state.js';
import type { NodeState } from './node-state.js';
import { PERMUTATIONS } from './permutation.js';
import { boundOf } from './plan.js';
import { Search } from './search.js';
import type { ModelEvent, MessageInFlight, Steps } from './steps.js';
import { eventsOf } from './steps.js';
import { letterRenamed, nodeRenamed } from './testing/renaming.js';
import { traceOf } from './trace.js';
import { term } from '#core/raft/index.js';

interface Plain {
  readonly nodes: readonly NodeState[];
  readonly letters: readonly MessageInFlight[];
  readonly left: Readonly<Record<string, number>>;
}

/** The whole world as text, with the permutation of the nodes that gives the smallest text. */
function textOf({ nodes, letters, left }: Plain): string {
  const texts = PERMUTATIONS.map((order) => {
    const named = nodes.map((node) => JSON.stringify(nodeRenamed(node, order))).sort();
    const sent = letters.map((letter) => JSON.stringify(letterRenamed(letter, order))).sort();
    return JSON.stringify([named, sent, left]);
  });
  return texts.sort()[0] ?? '';
}

/** Finds all worlds within a bound in the simple way: it compares whole texts, and computes each step again. */
function count(steps: Steps, bound: Bound): number {
  const disk = blankDisk([], term(0));
  const nodes = [1, 2, 3].map((id) => started(steps.configOf(id), disk, 0));
  const { timeouts, entries, heartbeats, crashes, duplicates } = bound;
  const left = { timeouts, entries, heartbeats, crashes, duplicates: Number(duplicates) };
  const first: Plain = { nodes, letters: [], left };
  const seen = new Set([textOf(first)]);
  const waiting = [first];
  for (let world = waiting.pop(); world !== undefined; world = waiting.pop()) {
    for (const next of following(steps, bound, world)) {
      const text = textOf(next);
      if (seen.has(text)) continue;
      seen.add(text);
      waiting.push(next);
    }
  }
  return seen.size;
}

function following(steps: Steps, bound: Bound, world: Plain): Plain[] {
  const found: Plain[] = [];
  const take = (node: NodeState, event: ModelEvent, letters: readonly MessageInFlight[]): void => {
    const left = has(world.left, event.kind);
    if (left === null) return;
    const told = steps.tell(node, event);
    if (told.node.core.outbox.current.term > bound.terms) return;
    const sent = told.effects.flatMap((effect) =>
      effect.type === 'send' ? [{ from: node.id, to: effect.to, message: effect.message }] : [],
    );
    if (letters.length + sent.length > bound.messages) return;
    const nodes = world.nodes.map((each) => (each === node ? told.node : each));
    found.push({ nodes, letters: [...letters, ...sent], left });
  };
  for (const node of world.nodes) {
    for (const event of eventsOf(node, bound)) take(node, event, world.letters);
    for (const [at, letter] of world.letters.entries()) {
      if (letter.to !== node.id) continue;
      const rest = world.letters.filter((_, other) => other !== at);
      for (const moment of ['at-once', 'silence'] as const) {
        take(node, { kind: 'message', letter, moment }, rest);
      }
    }
  }
  return found;
}

describe('a search', () => {
  const TINY = boundOf({ messages: 3 });

  test('finds as many worlds as the simple search', () => {
    const search = new Search({ bound: TINY, statesMax: 100_000 });
    const found = search.run();
    expect(found.exhausted).toBe(true);
    expect(found.violation).toBe(null);
    expect(found.states).toBeGreaterThan(100);
    expect(found.states).toBe(count(search.worlds.steps, TINY));
  });

  test('reports when its memory is too small', () => {
    const found = new Search({ bound: TINY, statesMax: 100 }).run();
    expect(found.exhausted).toBe(false);
    expect(found.violation).toBe(null);
  });

  test('reports when its depth limit is too low', () => {
    const found = new Search({ bound: TINY, statesMax: 100_000, depthMax: 5 }).run();
    expect(found.exhausted).toBe(false);
    expect(found.depth).toBe(5);
  });

  test('is deterministic', () => {
    const [one, other] = [0, 1].map(() => new Search({ bound: TINY, statesMax: 100_000 }).run());
    expect(one).toEqual(other);
  });
});

/** `npm run test:long -- model-check` searches larger worlds. */
test.each([
  ['a write and a crash', boundOf({ entries: 1, crashes: 1, messages: 4 })],
  ['two candidates in two terms', boundOf({ terms: 2, timeouts: 2, messages: 3 })],
  ['a read and a heartbeat', boundOf({ reads: 1, heartbeats: 1, messages: 3 })],
])('every order of events keeps all properties: %s', (_name, bound) => {
  const search = new Search({ bound, statesMax: 1_000_000 });
  const found = search.run();
  expect(found.violation && traceOf(search.worlds, found)).toBeNull();
  expect(found.exhausted).toBe(true);
  expect(found.states).toBeGreaterThan(5_000);
});
