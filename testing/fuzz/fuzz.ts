/** Runs a target on random inputs, with the checks that apply to all targets. */
import process from 'node:process';
import { getHeapStatistics } from 'node:v8';
import fc from 'fast-check';
import { SEED } from '../jest/seed.js';
import { sized } from '../jest/size.js';
import { holds, interruptAfter, type Target, type Verdict } from './target.js';

/** The time for all inputs of a target. It grows with their number. They take seconds, but the machine may be busy. */
export const TIMEOUT_MS = sized(120_000, 120_000);
/** How many bytes one input may allocate. Garbage counts until it is collected. */
const ALLOCATED_MAX = 64 * 1024 * 1024;
/** With fewer inputs, it means nothing if all were accepted or all refused. */
const RUNS_MIN = 200;

/** Gives one input to its target. Throws or rejects if a property is violated. */
export function examine<Input>(target: Target<Input>, input: Input): Verdict | Promise<Verdict> {
  const before = allocated();
  const checked = (verdict: Verdict): Verdict => {
    const grown = allocated() - before;
    holds(grown <= ALLOCATED_MAX, () => `${Math.round(grown / 2 ** 20)} MiB were allocated`);
    const added = Object.keys(Object.prototype);
    // Other inputs and tests must not inherit them.
    for (const name of added) Reflect.deleteProperty(Object.prototype, name);
    holds(added.length === 0, () => `every object has the member ${added.join()} now`);
    return verdict;
  };
  const verdict = target.take(input);
  return typeof verdict === 'string' ? checked(verdict) : verdict.then(checked);
}

/** The heap and the memory outside it, mostly buffers. */
function allocated(): number {
  const { used_heap_size: heap, external_memory: external } = getHeapStatistics();
  return heap + external;
}

/**
 * Rejects with a shrunk input and the command that finds it again. Also rejects if the target accepts all
 * inputs, or refuses all.
 */
export async function assertProperties(
  target: Target<unknown>,
  timeoutMs = TIMEOUT_MS,
): Promise<void> {
  // The bias towards small numbers would put most changes at the start of an input.
  const options = { numRuns: sized(target.runs, RUNS_MIN), unbiased: true };
  const verdicts = new Set<unknown>();
  try {
    if (target.isAsync === true) {
      const check = async (input: unknown) => void verdicts.add(await examine(target, input));
      await fc.assert(fc.asyncProperty(target.inputs, check), options);
    } else {
      const check = (input: unknown) => void verdicts.add(examine(target, input));
      interruptAfter(timeoutMs, () => fc.assert(fc.property(target.inputs, check), options));
    }
    const isTwoSided = verdicts.has('accepted') && verdicts.has('refused');
    holds(isTwoSided, () => `it ${[...verdicts].join()} all inputs, which proves too little`);
  } catch (error) {
    const size = process.env['TEST_SIZE'];
    const variables = `TEST_SEED=${SEED}${size === undefined ? '' : ` TEST_SIZE=${size}`}`;
    const replay = `${variables} npm test -- fuzz.long -t '^${target.name}:'`;
    throw new Error(`Replay: ${replay}\n${String(error)}`, { cause: (error as Error).cause });
  }
}
