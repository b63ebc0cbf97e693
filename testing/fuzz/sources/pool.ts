/** A pool of valid inputs. Creating them is expensive, and it is the mutations that find bugs. */
import { Random } from '../../../simulator/cluster/random.js';

const MEMBERS = 4_096;
/** For parts that are combined to longer inputs, and not mutated further. */
export const PIECES = 16_384;

/**
 * Like `make`, but draws from a limited number of values, each created at its first use. The choice depends only on the
 * caller's draws, so a seed gives the same input in every worker. Callers must not change the values.
 */
export function pooled<Made>(
  make: (random: Random) => Made,
  count = MEMBERS,
): (random: Random) => Made {
  const members: Made[] = [];
  return (random) => {
    const at = random.below(count);
    return (members[at] ??= make(new Random(at)));
  };
}
