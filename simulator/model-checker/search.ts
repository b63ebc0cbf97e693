/** A breadth-first search of all worlds within a bound. So the path to a violation is a shortest one. */
import { Frontier } from './frontier.js';
import { Violation } from './properties.js';
import { Visited } from './visited.js';
import { World, WORLD_WORDS_MAX } from './world.js';
import type { Move, WorldsOptions } from './worlds.js';
import { Worlds } from './worlds.js';

export interface SearchOptions extends WorldsOptions {
  /** The capacity for visited worlds. The search stops when it is full. */
  readonly statesMax: number;
  readonly depthMax?: number;
  /** Called from time to time. */
  readonly progress?: (soFar: Counters) => void;
}

export interface Counters {
  readonly states: number;
  readonly transitions: number;
  readonly depth: number;
  /** The numbers of distinct nodes, distinct messages, and steps of the core. */
  readonly nodes: number;
  readonly letters: number;
  readonly steps: number;
  /** Moves that were skipped because too many messages would be in flight. */
  readonly cut: number;
  /** The number of worlds that are still to be explored. */
  readonly waiting: number;
}

export interface Found extends Counters {
  /** True if all worlds within the bound were explored. */
  readonly exhausted: boolean;
  readonly violation: Violation | null;
  /** The path from the first world to the violation; empty if there is none. */
  readonly way: readonly Stage[];
}

/** A world, and the move that leads to the next one. */
export interface Stage {
  readonly world: World;
  readonly move: Move;
}

const PROGRESS_EVERY = 2 ** 16;
/** The memory limit for the table and the queue together, in bytes. */
const BYTES_MAX = 2.7 * 2 ** 30;

export class Search {
  readonly worlds: Worlds;
  private readonly visited: Visited;
  private readonly words = new Uint32Array(WORLD_WORDS_MAX);
  private readonly current = new World();
  private waiting = new Frontier();
  private following = new Frontier();
  private waitingCount = 0;
  private place = 0;
  private transitions = 0;
  private depth = 0;

  constructor(private readonly options: SearchOptions) {
    if (options.bound.messages > WORLD_WORDS_MAX - 6) {
      throw new RangeError(`at most ${WORLD_WORDS_MAX - 6} messages can be in flight`);
    }
    this.worlds = new Worlds(options);
    this.visited = new Visited(options.statesMax);
  }

  run(): Found {
    const first = this.worlds.first();
    const [low, high] = this.worlds.name(first);
    this.place = -1;
    this.reach(first, low, high);
    try {
      const exhausted = this.allLevels();
      return { ...this.counters(), exhausted, violation: null, way: [] };
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      const way = this.wayTo(this.place);
      return { ...this.counters(), exhausted: false, violation: error, way };
    }
  }

  private allLevels(): boolean {
    const { depthMax = Infinity } = this.options;
    while (this.waitingCount > 0) {
      if (this.depth >= depthMax) return false;
      this.waiting = this.following;
      this.following = new Frontier();
      this.waitingCount = 0;
      if (!this.level()) return false;
      this.depth += 1;
    }
    return true;
  }

  /** Explores all worlds of one depth. Returns false if the memory is full. */
  private level(): boolean {
    const { worlds, words, current, waiting } = this;
    const visit = (world: World, low: number, high: number): void => {
      this.transitions += 1;
      this.reach(world, low, high);
    };
    for (let done = 1; ; done++) {
      const count = waiting.shift(words);
      if (count === 0) return true;
      if (this.isFull) return false;
      this.place = current.read(words, count);
      worlds.forEach(current, visit);
      if (done % PROGRESS_EVERY === 0) this.options.progress?.(this.counters());
    }
  }

  private get isFull(): boolean {
    const { visited, waiting, following } = this;
    return visited.isFull || visited.bytes + waiting.bytes + following.bytes > BYTES_MAX;
  }

  private reach(world: World, low: number, high: number): void {
    const place = this.visited.add(low, high, this.place);
    if (place < 0) return;
    this.following.push(this.words, world.write(this.words, place));
    this.waitingCount += 1;
  }

  private counters(): Counters {
    const { worlds, visited, transitions, depth } = this;
    const { steps, cut } = worlds;
    return {
      states: visited.size,
      transitions,
      depth,
      nodes: steps.nodes.size,
      letters: steps.letters.size,
      steps: steps.taken,
      cut,
      waiting: this.waitingCount,
    };
  }

  /** Repeats the moves up to a world, because the table contains only hashes. */
  private wayTo(place: number): Stage[] {
    const stages: Stage[] = [];
    let world = this.worlds.first();
    for (const next of this.visited.path(place).slice(1)) {
      const found = this.follow(world, next);
      stages.push({ world, move: found.move });
      world = found.world;
    }
    stages.push({ world, move: this.breaking(world) });
    return stages;
  }

  private follow(world: World, place: number): { world: World; move: Move } {
    const copy = new World();
    const moves: Move[] = [];
    this.worlds.forEach(world, (after, low, high, move) => {
      if (moves.length > 0 || !this.visited.is(place, low, high)) return;
      copy.copyFrom(after);
      moves.push({ ...move });
    });
    const [move] = moves;
    if (move === undefined) {
      throw new Error('the path cannot be replayed: two worlds have the same hash');
    }
    return { world: copy, move };
  }

  private breaking(world: World): Move {
    try {
      this.worlds.forEach(world, () => undefined);
    } catch (error) {
      if (error instanceof Violation) return this.worlds.lastMove;
      throw error;
    }
    throw new Error('the last move violates nothing: two worlds have the same hash');
  }
}
