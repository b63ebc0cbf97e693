/**
 * An event does a bounded amount of work, whatever clients request and however large the state is. During an event, a
 * node handles no messages, and a leader that is silent for an election timeout is replaced. Each kind of work has its
 * own limit, in the units of `core/kv/work.ts`.
 */
import { unitsOf } from '#core/kv/index.js';
import type { Replica } from '../state-machines.js';
import type { Plan } from '../plan.js';
import { PropertyBroken } from './broken.js';
import type { NodeView, Property } from './view.js';

export type WorkPlan = Pick<
  Plan,
  | 'nodes'
  | 'spares'
  | 'sliceUnits'
  | 'chunkBytes'
  | 'batchBytesMax'
  | 'largeValueBytes'
  | 'strikes'
  | 'floodsLongReads'
>;

type Work = Replica['work'];

const PRODUCTION: WorkPlan = {
  nodes: 7,
  spares: 3,
  strikes: [],
  sliceUnits: 1_000,
  largeValueBytes: 0,
  chunkBytes: 256 * 1024,
  batchBytesMax: 256 * 1024,
};

/** The work for one key with its value, which is never divided: 4 KiB, except for the large values of some worlds. */
const LARGEST_PAIR_UNITS = 17;
/** A request is never divided either. Only the long compare of a flood is much larger than a pair. */
const LONG_COMPARE_UNITS = unitsOf(256 * 1024);
/** The limit for requests, and also for answers: this many slices, and an answer that reads KEYS_OF_ANSWER keys. */
const CLIENT_SLICES = 8;
const KEYS_OF_ANSWER = 1_000;
/** Ranges that have waited for their turn get a slice of a fixed size: 1 MiB in 1,000 answers at most. */
const RANGES_UNITS = unitsOf(1024 * 1024) + 3 * 1_000;
/** The shortest line of a snapshot, and the least that an entry counts in a message, in bytes. */
const SHORTEST_LINE = 40;
const SHORTEST_ENTRY = 64;
/** How many changes of a received snapshot are sorted at a time. */
const SORTED_AT_ONCE = 32;
/** The maximum number of batches in flight to one follower. */
const BATCHES_MAX = 32;
/** A leader writes the requests of one event to its own log together, however small the batches for followers are. */
const REQUESTS_MAX = 1_024;
/** For writing a snapshot: the maximum number of lines, and of keys that are skipped for each line. */
const LINES_MAX = 500;
const PASSED_PER_LINE = 8;
/** The line of a busy session has up to 128 KiB. A batch of lines ends with the one that reaches 64 KiB. */
const SESSION_BATCH_UNITS = unitsOf((64 + 128) * 1024);

const WORDS: Readonly<Record<keyof Work, string>> = {
  restored: 'put a received state together',
  received: 'take in requests and pieces of a snapshot',
  replicated: 'write and send entries',
  applied: 'apply entries and free what is compacted',
  answered: 'answer reads',
  saved: 'write its snapshot',
};

export class BoundedWork implements Property {
  private readonly max: Work;

  constructor(plan: WorkPlan = PRODUCTION) {
    // Older kept plans lack some of these settings.
    const all = { ...PRODUCTION, ...plan };
    const { sliceUnits, chunkBytes, batchBytesMax } = all;
    const pair = LARGEST_PAIR_UNITS + 2 * unitsOf(all.largeValueBytes);
    const clients = CLIENT_SLICES * sliceUnits + KEYS_OF_ANSWER + pair;
    const batch = 2 * Math.ceil(batchBytesMax / SHORTEST_ENTRY) + pair;
    const written = Math.max(BATCHES_MAX * batch, 2 * REQUESTS_MAX);
    const lines = Math.min(LINES_MAX, sliceUnits);
    const isFlooded = all.strikes.some(({ kind }) => kind === 'flood');
    const request = isFlooded && all.floodsLongReads === true ? LONG_COMPARE_UNITS : 0;
    this.max = {
      restored: sliceUnits + SORTED_AT_ONCE,
      received: clients + request + 2 * Math.ceil(chunkBytes / SHORTEST_LINE),
      replicated: written + (all.nodes + all.spares - 1) * BATCHES_MAX * batch,
      // One slice of entries, whose last entry may start another slice, and one slice for compaction.
      applied: 3 * sliceUnits + pair,
      answered: clients + RANGES_UNITS,
      saved: Math.max(lines * (2 * PASSED_PER_LINE + pair), SESSION_BATCH_UNITS),
    };
  }

  stepped({ name, replica }: NodeView): void {
    const { work } = replica;
    for (const kind of Object.keys(WORDS) as (keyof Work)[]) {
      if (work[kind] <= this.max[kind]) continue;
      throw new PropertyBroken(
        'bounded work',
        `${name} did ${String(work[kind])} units of work in one event to ${WORDS[kind]}, ` +
          `the most is ${String(this.max[kind])}`,
      );
    }
  }
}
