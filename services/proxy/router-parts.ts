import type { ElectionQueue } from './election-queue.js';
import type { Health } from './health.js';
import type { ReadBalancing } from './read-balancing.js';
import type { WriteRouting } from './write-routing.js';

/** The parts of the router that decide where a request goes, and when. `Router` creates them. */
export interface RouterParts {
  readonly writes: WriteRouting;
  readonly reads: ReadBalancing;
  readonly health: Health;
  readonly queue: ElectionQueue;
}
