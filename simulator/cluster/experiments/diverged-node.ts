/**
 * One node counts other revisions than the rest, while processes die and return. No write is lost, so no proxy may
 * refuse keys. The node may answer wrongly until a snapshot exposes it, so this world does not check the answers.
 */
import { capacityOf, namedNode } from '../node/config.js';
import { Random } from '../random.js';
import { Trace } from '../trace.js';
import { World } from '../world.js';
import { quietPlan } from './availability.js';

const WARM_UP_MS = 3_500;
const ROUNDS = 5;
/** Time for the followers to contradict a diverged leader. See the weakness in committed-revision.ts. */
const CONTRADICTION_MS = 500;

/** Returns the report of a violation, or null. */
export function runWithDivergedNode(seed: number): string | null {
  const random = new Random(seed);
  const plan = quietPlan(
    seed,
    {
      callersPerClient: 1,
      thinkMs: random.pick([30, 300]),
      capacity: 1e9,
      // With the larger number, no snapshot exposes the node.
      snapshotEntries: random.pick([30, 1e6]),
      snapshotQuietMs: 1e6,
      // A snapshot from a diverged leader would make a second node wrong.
      trailingEntries: 1e6,
    },
    random.pick([3, 3, 5]),
  );
  const wrong = namedNode(random.below(plan.nodes));
  const isAhead = random.chance(0.7);
  // Either this node or all others refuse some puts. That depends only on the state, so a replay repeats it.
  const stateOf = (capacity: number) => {
    const refuses = (capacity === capacityOf(plan, wrong.id)) !== isAhead;
    return { hasSpace: (memory: number) => !refuses || memory % 3 !== 0 };
  };
  const options = { rules: { stateOf }, broken: () => undefined };
  const world = new World(plan, new Trace(null), null, options);
  const pass = (ms: number): void => void world.run(world.now + ms);
  for (const proxy of world.proxies) proxy.refusesAfterLoss = true;
  world.begin();
  pass(WARM_UP_MS);

  for (let round = 0; round < ROUNDS; round++) {
    pass(CONTRADICTION_MS + random.exponential(500));
    const refusal = world.proxies[0]?.router?.view().writesLost ?? null;
    if (refusal !== null)
      return `no false alarm: ${wrong.name} is ${isAhead ? 'ahead' : 'behind'}, but ${refusal}`;
    const victim = random.pick([...world.nodes, ...world.proxies]);
    victim.crash('killed');
    pass(random.exponential(1_000));
    victim.start();
    pass(CONTRADICTION_MS);
  }
  return null;
}
