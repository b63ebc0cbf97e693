/**
 * A cluster for experiments, which the dashboard and the scenarios control: the production state machines in simulated
 * time. The same start and the same actions always lead to the same events. So a `Script` of them is enough to share a
 * state as a link, or to go back in time by running again.
 */
import { phrase } from '#core/events/phrase.js';
import type { RangeResult } from '#core/kv/index.js';
import type { ClusterStatus, FeedLine } from '#proto/generated/relevo/v1/status.js';
import type { RouterView } from '#services/proxy/types.js';
import type { WorldRules } from '../cluster/state-machines.js';
import { Trace } from '../cluster/trace.js';
import { ActionExecutor } from './action-executor.js';
import { Calls } from './calls.js';
import { Faults } from './faults.js';
import { findDeletions, listKeys, readRange, type KeyQuery } from './keys.js';
import { listMessages } from './messages.js';
import { clusterStatus } from './statuses.js';
import type {
  Action,
  ActionResult,
  CallStatus,
  KeyStatus,
  MessageInFlight,
  Moment,
  Script,
  ScriptedAction,
  Start,
} from './types.js';
import { checkAction, checkStart } from './validation.js';
import { PlaygroundWorld } from './world.js';

/** Finds mutants by name. Throws a RangeError for an unknown name. */
export type ResolveRules = (rulesOff: readonly string[]) => WorldRules;

export interface DataFile {
  readonly path: string;
  readonly bytes: number;
}

const decoder = new TextDecoder();
const DEFAULT_LOG_CELLS = 40;
const VISIBLE_MESSAGES = new Set(['peer', 'requests', 'replies']);

export class Playground {
  readonly start: Start;
  private readonly actions: ScriptedAction[] = [];
  private readonly world: PlaygroundWorld;
  private readonly faults: Faults;
  private readonly userCalls = new Calls();
  private readonly executor: ActionExecutor;

  /** Throws a RangeError that explains what is wrong with the start. */
  constructor(start: Start, resolve: ResolveRules = refuseRules) {
    this.start = checkStart(start);
    const { rulesOff = [] } = this.start;
    this.world = new PlaygroundWorld(this.start, rulesOff.length === 0 ? {} : resolve(rulesOff));
    this.faults = new Faults(this.world);
    this.executor = new ActionExecutor(this.world, this.faults, this.userCalls);
  }

  /** Runs a script from its start. */
  static replay(script: Script, resolve?: ResolveRules): Playground {
    const playground = new Playground(script.start, resolve);
    for (const action of script.actions) playground.redo(action);
    playground.goTo(script);
    return playground;
  }

  /** The script so far. It does not contain refused actions. */
  get script(): Script {
    return { start: this.start, actions: [...this.actions], events: this.events, atMs: this.atMs };
  }

  get moment(): Moment {
    return { events: this.events, atMs: this.atMs, actions: this.actions.length };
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
   * How long the fastest message takes that is on its way now, ms; Infinity if there is none.
   * The regular reports to the proxy do not count.
   */
  get travelMs(): number {
    const { network, now } = this.world;
    const inFlight = network
      .flights()
      .filter(({ message, dueAt }) => dueAt > now && VISIBLE_MESSAGES.has(message.type));
    return Math.min(...inFlight.map(({ sentAt, dueAt }) => dueAt - sentAt));
  }

  /** Handles the next event. */
  step(): void {
    this.world.step();
  }

  advance(ms: number): void {
    if (!(ms >= 0 && Number.isFinite(ms)))
      throw new RangeError(`cannot advance by ${ms} ms; give a finite time that is not negative`);
    this.advanceTo(this.world.now + ms);
  }

  advanceTo(atMs: number): void {
    this.world.run(atMs);
  }

  /** Repeats a recorded action at its original time. */
  redo({ at, atMs, action }: ScriptedAction): void {
    this.goTo({ events: at, atMs });
    this.applyAction(action);
  }

  /** Runs until this number of events was handled and this time is reached. */
  goTo({ events, atMs }: Pick<Moment, 'events' | 'atMs'>): void {
    while (this.world.events < events) this.world.step();
    this.world.wait(atMs);
  }

  /** Carries out an action now and adds it to the script, or refuses it with a reason. */
  applyAction(action: Action): ActionResult {
    const checked = validate(action);
    if (typeof checked === 'string')
      return { ok: false, reason: phrase('verbatim', { text: checked }) };
    const { events: at, now: atMs } = this.world;
    const result = this.executor.applyAction(checked);
    if (result.ok) this.actions.push({ at, atMs, action: checked });
    return result;
  }

  /** Returns the state of the cluster, with the newest `cells` entries of each log. */
  status(cells = DEFAULT_LOG_CELLS): ClusterStatus {
    return clusterStatus(this.world, this.faults, cells);
  }

  /** Returns the events of the feed, without the first `from`. */
  feed(from = 0): readonly FeedLine[] {
    return this.world.feed.slice(from);
  }

  /** The state and the counters of the proxy's router, unless the proxy is down. */
  routerView(): RouterView | undefined {
    return this.world.proxy.router?.view();
  }

  messages(): readonly MessageInFlight[] {
    return listMessages(this.world);
  }

  calls(): readonly CallStatus[] {
    return this.userCalls.all;
  }

  /** All violated properties with their reasons, in the order of their detection. */
  broken(): readonly string[] {
    return this.world.broken.map(({ property, what }) => `${property}: ${what}`);
  }

  /** The ids and names of all nodes that ever existed. */
  names(): ReadonlyMap<number, string> {
    return new Map(this.world.nodes.map(({ id, name }) => [id, name]));
  }

  /** Returns at most `limit` keys of a node, or all for 0. A node that does not run has none. */
  keys(node: number, limit = 0): readonly KeyStatus[] {
    const store = this.world.node(node)?.replica?.store;
    return store === undefined ? [] : listKeys(store, limit);
  }

  /**
   * Reads a range from one node, or null if the revision is compacted. Throws a RangeError if the node does not run.
   */
  range(node: number, query: KeyQuery): RangeResult | null {
    const store = this.world.node(node)?.replica?.store;
    if (store === undefined) throw new RangeError(`node ${node} does not run`);
    return readRange(store, query);
  }

  /** The revisions at which a key was deleted, as far as this node's history goes back. */
  deletions(node: number, key: string): readonly number[] {
    const store = this.world.node(node)?.replica?.store;
    return store === undefined ? [] : findDeletions(store, key);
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
    if (file === undefined) throw new RangeError(`node ${node} has no file ${path}`);
    return decoder.decode(file[1]);
  }

  /** A hash of all events and of the current state. The same script gives the same hash on any host. */
  hash(): string {
    const digest = new Trace();
    digest.mixText(this.world.trace.hash);
    digest.mix(this.world.events);
    for (const node of this.world.nodes) {
      digest.mixText(`${node.name} ${node.state} ${node.incarnation}`);
      for (const [path, bytes] of node.disk.files()) {
        digest.mixText(path);
        for (const byte of bytes) digest.mix(byte);
      }
      const { replica } = node;
      if (replica === null) continue;
      digest.mixText(JSON.stringify(replica.raft.dump()));
      digest.mixText(replica.store.hash());
    }
    return digest.hash;
  }
}

/** Returns the validated action, or the reason why it is invalid. */
function validate(action: Action): Action | string {
  try {
    return checkAction(action);
  } catch (error) {
    if (error instanceof RangeError) return error.message;
    throw error;
  }
}

function refuseRules(rulesOff: readonly string[]): WorldRules {
  throw new RangeError(`no table of mutants was given: ${rulesOff.join(', ')}`);
}
