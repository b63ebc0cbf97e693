/**
 * A cluster for experiments: production state machines in simulated time. The same actions always lead to the same
 * steps. To go back in time, it runs again from the start.
 */
import type { RangeResult } from '../../core/kv/index.js';
import type { ClusterStatus, FeedLine } from '../../proto/generated/relevo/v1/status.js';
import type { WorldRules } from '../cluster/state-machines.js';
import { ActExecutor } from './act-executor.js';
import { Faults } from './faults.js';
import { Calls } from './calls.js';
import { digestOf } from './digest.js';
import { deletionsIn, keysOf, rangeIn, type KeyQuery } from './keys.js';
import { PlayWorld } from './play-world.js';
import { checkedAct, checkedStart } from './checks.js';
import { clusterStatus } from './statuses.js';
import type {
  Act,
  ActResult,
  CallStatus,
  KeyStatus,
  Moment,
  Script,
  ScriptedAct,
  Start,
} from './types.js';
import { phrase, toEnglish } from '../../core/events/phrase.js';

/** Finds wrong rules by name. Throws a RangeError for an unknown name. */
export type Resolve = (rulesOff: readonly string[]) => WorldRules;

export interface DataFile {
  readonly path: string;
  readonly bytes: number;
}

const decoder = new TextDecoder();
const CELLS = 40;
const TRAFFIC = new Set(['peer', 'requests', 'replies']);

export class Playground {
  private readonly start: Start;
  private readonly acts: ScriptedAct[] = [];
  private readonly world: PlayWorld;
  private readonly faults: Faults;
  private readonly asked = new Calls();
  private readonly executor: ActExecutor;

  /** Throws a RangeError that explains what is wrong with the start. */
  constructor(start: Start, resolve: Resolve = noRules) {
    this.start = checkedStart(start);
    const { rulesOff = [] } = this.start;
    this.world = new PlayWorld(this.start, rulesOff.length === 0 ? {} : resolve(rulesOff));
    this.faults = new Faults(this.world);
    this.executor = new ActExecutor(this.world, this.faults, this.asked);
  }

  /** Runs a script from its start. */
  static replay(script: Script, resolve?: Resolve): Playground {
    const playground = new Playground(script.start, resolve);
    for (const act of script.acts) playground.redo(act);
    playground.goTo(script);
    return playground;
  }

  /** The script so far. It does not contain refused actions. */
  get script(): Script {
    return { start: this.start, acts: [...this.acts], events: this.events, atMs: this.atMs };
  }

  get moment(): Moment {
    return { events: this.events, atMs: this.atMs, acts: this.acts.length };
  }

  get atMs(): number {
    return this.world.now;
  }

  /** The number of handled events. */
  get events(): number {
    return this.world.events;
  }

  /** The time of the next event, ms. */
  get nextMs(): number {
    return this.world.nextMs;
  }

  /**
   * How long the fastest message takes that is on its way now, ms; Infinity if there is none. The regular reports to the
   * proxy do not count.
   */
  get travelMs(): number {
    const { network, now } = this.world;
    const shown = network
      .flights()
      .filter(({ message, dueAt }) => dueAt > now && TRAFFIC.has(message.type));
    return Math.min(...shown.map(({ sentAt, dueAt }) => dueAt - sentAt));
  }

  /** Handles the next event. */
  step(): void {
    this.world.step();
  }

  advance(ms: number): void {
    if (!(ms >= 0 && Number.isFinite(ms))) throw new RangeError(`advance by ${String(ms)} ms: no`);
    this.advanceTo(this.world.now + ms);
  }

  advanceTo(atMs: number): void {
    this.world.run(atMs);
  }

  /** Repeats a recorded action at its original time. */
  redo({ at, atMs, act }: ScriptedAct): void {
    this.goTo({ events: at, atMs });
    this.act(act);
  }

  /** Runs until this number of events was handled and this time is reached. */
  goTo({ events, atMs }: Pick<Moment, 'events' | 'atMs'>): void {
    while (this.world.events < events) this.world.step();
    this.world.wait(atMs);
  }

  act(act: Act): ActResult {
    const checked = tried(act);
    if (typeof checked === 'string')
      return { ok: false, reason: phrase('verbatim', { text: checked }) };
    const { events: at, now: atMs } = this.world;
    const result = this.executor.act(checked);
    if (result.ok) this.acts.push({ at, atMs, act: checked });
    return result;
  }

  /** `cells`: the maximum number of newest entries to show for each log. */
  status(cells = CELLS): ClusterStatus {
    return clusterStatus(this.world, this.faults, cells);
  }

  /** The lines from position `from` on. */
  feed(from = 0): readonly FeedLine[] {
    return this.world.feed.slice(from);
  }

  calls(): readonly CallStatus[] {
    return this.asked.all;
  }

  /** All violated properties with their reasons, in the order of their detection. */
  broken(): readonly string[] {
    return this.world.broken.map(toEnglish);
  }

  /** The ids and names of all nodes that ever existed. */
  names(): ReadonlyMap<number, string> {
    return new Map(this.world.nodes.map(({ id, name }) => [id, name]));
  }

  /** The keys in this node's state; empty if the node does not run. `limit` 0: all. */
  keys(node: number, limit = 0): readonly KeyStatus[] {
    const store = this.world.node(node)?.replica?.store;
    return store === undefined ? [] : keysOf(store, limit);
  }

  /** Reads the state of one node. Null: the revision is compacted. Throws a RangeError if the node does not run. */
  range(node: number, query: KeyQuery): RangeResult | null {
    const store = this.world.node(node)?.replica?.store;
    if (store === undefined) throw new RangeError(`node ${String(node)} does not run`);
    return rangeIn(store, query);
  }

  /** The revisions at which a key was deleted, as far as this node's history goes back. */
  deletions(node: number, key: string): readonly number[] {
    const store = this.world.node(node)?.replica?.store;
    return store === undefined ? [] : deletionsIn(store, key);
  }

  /** The files on the node's simulated disk, sorted by path. */
  files(node: number): readonly DataFile[] {
    const files = this.world.node(node)?.disk.files() ?? [];
    return files.map(([path, data]) => ({ path, bytes: data.length }));
  }

  /** Reads a file as text; invalid bytes become replacement characters. Throws a RangeError if it does not exist. */
  readFile(node: number, path: string): string {
    const file = this.world
      .node(node)
      ?.disk.files()
      .find(([name]) => name === path);
    if (file === undefined) throw new RangeError(`node ${String(node)} has no file ${path}`);
    return decoder.decode(file[1]);
  }

  /** A hash of all events and of the current state. The same script gives the same hash on any host. */
  hash(): string {
    return digestOf(this.world);
  }
}

/** Returns the validated action, or the reason why it is invalid. */
function tried(act: Act): Act | string {
  try {
    return checkedAct(act);
  } catch (error) {
    if (error instanceof RangeError) return error.message;
    throw error;
  }
}

function noRules(rulesOff: readonly string[]): WorldRules {
  throw new RangeError(`no table of wrong rules was given: ${rulesOff.join(', ')}`);
}
