/** The simulator finds each mutant of edits/, and names the rule that it breaks. */
import { inspect } from 'node:util';
import { STORAGE_EDITS } from './edits/storage.js';
import { NODE_EDITS } from './edits/node.js';
import { PROXY_EDITS } from './edits/proxy.js';
import { PROMISE_EDITS } from './edits/promises.js';
import { DUE_KEY_EDITS } from './edits/due-keys.js';
import { READ_ONLY_EDITS } from './edits/read-only.js';
import { CLOCK_EDITS } from './edits/clocks.js';
import { DECISION_EDITS } from './edits/decisions.js';
import { RARE_PATH_EDITS } from './edits/rare-paths.js';
import { REST_EDITS } from './edits/rest.js';
import { LIBRARY_EDITS } from './edits/library.js';
import { STATE_EDITS } from './edits/state.js';
import { LEASE_EDITS } from './edits/leases.js';
import { WATCH_EDITS } from './edits/watches.js';
import { REQUEST_EDITS } from './edits/requests.js';
import { ROLLOUT_EDITS } from './edits/rollout.js';
import { buildMutants, type Mutant } from './edits/build.js';
import type { Edit } from './edits/edit.js';

const EDITS = [
  STORAGE_EDITS,
  NODE_EDITS,
  PROXY_EDITS,
  REST_EDITS,
  PROMISE_EDITS,
  DUE_KEY_EDITS,
  CLOCK_EDITS,
  DECISION_EDITS,
  RARE_PATH_EDITS,
  LIBRARY_EDITS,
  STATE_EDITS,
  LEASE_EDITS,
  WATCH_EDITS,
  REQUEST_EDITS,
  READ_ONLY_EDITS,
  ROLLOUT_EDITS,
].flat();

const mutantOf = await buildMutants(EDITS);

/**
 * Each mutant shows in one of ten seeds or more. So a change that gives the seeds other runs stays below this limit.
 */
const SEEDS_MAX = 150;

/** Returns the first seed that shows the symptom. */
async function find(edit: Edit, mutant: Mutant): Promise<number> {
  const others: string[] = [];
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const violation = await mutant.withBug(seed);
    if (violation?.includes(edit.symptom) === true) return seed;
    if (violation !== null) others.push(`seed ${seed}: ${violation}`);
  }
  throw new Error([`no report of ${SEEDS_MAX} seeds says "${edit.symptom}"`, ...others].join('\n'));
}

/** Many mutants show in the same world, which needs only one run with the right code. */
const controls = new Map<string, string | null>();

async function control(seed: number, { course }: Edit, mutant: Mutant): Promise<string | null> {
  const world = `${seed} ${inspect(course, { depth: null })}`;
  if (!controls.has(world)) controls.set(world, await mutant.withoutBug(seed));
  return controls.get(world) ?? null;
}

test.each(EDITS)('$name: a seed fails, and passes with the right code', async (edit) => {
  expect(edit.symptom).not.toBe('');
  const mutant = await mutantOf(edit);
  const seed = await find(edit, mutant);
  expect(await control(seed, edit, mutant)).toBeNull();
});

test('each edit has its own name', () => {
  expect(new Set(EDITS.map(({ name }) => name)).size).toBe(EDITS.length);
});
