import type { ElectionQueue } from './election-queue.js';
import type { Health } from './health.js';
import type { ReadBalancing } from './read-balancing.js';
import type { WriteRouting } from './write-routing.js';

/** The four duties of the proxy. `Router` creates them. */
export interface Duties {
  readonly writes: WriteRouting;
  readonly reads: ReadBalancing;
  readonly health: Health;
  readonly queue: ElectionQueue;
}
