import { IS_FULL_SIZE } from '#testing/jest/size.js';
import { encodeMessage, encodeNode } from './encoding.js';
import { Hasher } from './hash.js';
import type { NodeState } from './node-state.js';
import type { Permutation } from './permutation.js';
import { PERMUTATIONS } from './permutation.js';
import type { StepResult } from './steps.js';
import { casesOf } from './testing/sample.js';
import { eventRenamed, nodeRenamed } from './testing/renaming.js';

const hasher = new Hasher();

const nameOf = (node: NodeState, order: Permutation): string => {
  encodeNode(hasher, node, order);
  const { low, high } = hasher.finish();
  return `${low} ${high}`;
};

/** The result of a step, under a permutation of the nodes. */
function outcome({ node, effects }: StepResult, order: Permutation): string[] {
  const sent = effects.flatMap((effect) => {
    if (effect.type !== 'send') return [];
    encodeMessage(hasher.begin(), node.id, effect.to, effect.message, order);
    const { low, high } = hasher.finish();
    return [`${low} ${high}`];
  });
  return [nameOf(node, order), ...sent.sort()];
}

/** Returns null if the core stops. */
function tried(run: () => StepResult): StepResult | null {
  try {
    return run();
  } catch (error) {
    if (error instanceof Error && error.name === 'InvariantBroken') return null;
    throw error;
  }
}

const SAME = PERMUTATIONS[0] as Permutation;

describe('the six permutations of a world', () => {
  const cases = casesOf(IS_FULL_SIZE ? 41 : 127);

  test('there are enough cases', () => {
    expect(cases.length).toBeGreaterThan(1000);
  });

  test('the hash under a permutation equals the hash of the renamed node', () => {
    const wrong = cases.filter(({ node }) =>
      PERMUTATIONS.some((order) => nameOf(node, order) !== nameOf(nodeRenamed(node, order), SAME)),
    );
    expect(wrong.slice(0, 3)).toEqual([]);
  });

  test('the core behaves the same when the nodes are renamed', () => {
    const wrong: unknown[] = [];
    for (const { steps, node, event } of cases) {
      const told = tried(() => steps.tell(node, event));
      for (const order of PERMUTATIONS) {
        const other = tried(() => steps.tell(nodeRenamed(node, order), eventRenamed(event, order)));
        const expected = told === null ? null : outcome(told, order);
        const found = other === null ? null : outcome(other, SAME);
        if (JSON.stringify(expected) !== JSON.stringify(found)) wrong.push({ node, event });
      }
    }
    expect(wrong.slice(0, 3)).toEqual([]);
  });
});
