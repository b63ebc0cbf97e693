/**
 * Several cores, their disks, and a network that can lose, duplicate and reorder messages. A seed determines it all.
 */
import {
  logIndex,
  nodeId,
  Raft,
  term,
  type SnapshotMeta,
  type Effect,
  type EffectOf,
  type Membership,
  type Message,
  type RaftConfig,
  type RaftEvent,
  type RaftState,
  type NodeId,
} from '../index.js';
import { draw } from '../random.js';
import { TestDisk } from './disk.js';
import { Oracle } from './oracle.js';
import { Schedule } from './schedule.js';
import { command, configOf, entriesOf, members } from './solo.js';
import { toEnglish } from '../../events/phrase.js';

export interface ClusterOptions {
  readonly nodes?: number[];
  readonly membership?: Membership;
  readonly seed?: number;
  /** The initial content of the disks: the terms of the entries, and the current term. */
  readonly logs?: Readonly<Record<number, { readonly terms: number[]; readonly term: number }>>;
  /** The minimum and maximum for one direction, in milliseconds. */
  readonly latencyMs?: readonly [number, number];
  readonly diskMs?: readonly [number, number];
  /** Fractions of the messages that are lost or duplicated, from 0 to 1. */
  readonly loss?: number;
  readonly duplication?: number;
  readonly config?: Partial<RaftConfig>;
  /** Differences between the configurations of the nodes. */
  readonly configOf?: (id: number) => Partial<RaftConfig>;
  /** Each node saves a snapshot after this number of applied entries, and keeps a few entries before it. */
  readonly snapshotEvery?: number;
  /** Before each step, the state machine is dumped as JSON and loaded again. */
  readonly reload?: boolean;
  readonly trace?: (line: string) => void;
}

interface Node {
  raft: Raft;
  readonly config: RaftConfig;
  readonly disk: TestDisk;
  applied: number;
  /** False after the process has ended. Its pending operations are then ignored. */
  alive: boolean;
  /** Until when each lane of the disk is busy. */
  readonly busy: { log: number; vote: number; snapshot: number };
}

interface Read {
  readonly node: NodeId;
  /** The highest index that was committed on any node when the read arrived. */
  readonly least: number;
}

const CHUNK_BYTES = 10;

export class Cluster {
  readonly schedule = new Schedule();
  readonly oracle = new Oracle();
  readonly generator: { random: number };
  readonly nodes = new Map<NodeId, Node>();
  readonly disks = new Map<NodeId, TestDisk>();
  /** Links that lose all messages in one direction: `from-to`. */
  readonly cut = new Set<string>();
  readonly readsDone: { readonly id: number; readonly index: number }[] = [];
  readonly readsFailed: number[] = [];
  readonly happened = new Map<string, number>();
  /** May be changed during a run. */
  loss: number;
  duplication: number;
  private readonly reads = new Map<number, Read>();
  private readonly first: Membership;
  private nextRead = 1;
  private nextSeed: number;

  constructor(private readonly options: ClusterOptions = {}) {
    const ids = options.nodes ?? [1, 2, 3];
    this.generator = { random: options.seed ?? 1 };
    this.nextSeed = (options.seed ?? 1) * 1000;
    this.first = options.membership ?? members(ids);
    this.loss = options.loss ?? 0;
    this.duplication = options.duplication ?? 0;
    for (const id of ids) {
      const disk = new TestDisk();
      const { terms, term: of } = options.logs?.[id] ?? { terms: [], term: 0 };
      disk.entries = entriesOf(terms);
      disk.vote = { term: term(of), votedFor: null };
      this.disks.set(nodeId(id), disk);
    }
    for (const id of ids) this.start(id);
  }

  /** Starts a node from the content of its disk. */
  start(id: number): Raft {
    const key = nodeId(id);
    const disk = this.disks.get(key) ?? new TestDisk();
    this.disks.set(key, disk);
    const config = this.configOf(key);
    const raft = new Raft(config, disk.recover(this.first));
    const applied = disk.snapshot?.index ?? 0;
    const busy = { log: 0, vote: 0, snapshot: 0 };
    this.nodes.set(key, { raft, config, disk, applied, alive: true, busy });
    this.step(id, { type: 'tick' });
    return raft;
  }

  private configOf(id: NodeId): RaftConfig {
    return configOf({
      chunkBytes: CHUNK_BYTES,
      ...this.options.config,
      ...this.options.configOf?.(id),
      id,
      seed: this.nextSeed++,
    });
  }

  /** Ends the process. Writes that are not finished yet are lost. */
  crash(id: number): void {
    const node = this.nodes.get(nodeId(id));
    if (node === undefined) return;
    node.alive = false;
    this.nodes.delete(nodeId(id));
  }

  raft(id: number): Raft {
    const node = this.nodes.get(nodeId(id));
    if (node === undefined) throw new Error(`node ${String(id)} is down`);
    return node.raft;
  }

  get ids(): number[] {
    return [...this.nodes.keys()];
  }

  /** The leader of the newest term, or null. */
  get leader(): number | null {
    let best: Raft | null = null;
    let id: number | null = null;
    for (const [key, { raft }] of this.nodes) {
      if (raft.role !== 'leader' || (best !== null && best.term >= raft.term)) continue;
      best = raft;
      id = key;
    }
    return id;
  }

  step(id: number, event: RaftEvent): Effect[] {
    const node = this.nodes.get(nodeId(id));
    if (node === undefined) return [];
    if (this.options.reload === true) node.raft = reloaded(node);
    const effects = node.raft.step(event, this.schedule.now);
    for (const effect of effects) this.carryOut(nodeId(id), node, effect);
    if (node.raft.role === 'leader') this.oracle.leads(nodeId(id), node.raft);
    this.arm(id, node);
    return effects;
  }

  private arm(id: number, node: Node): void {
    const due = node.raft.deadline();
    this.schedule.after(Math.max(0, due - this.schedule.now), () => {
      if (node.alive && node.raft.deadline() <= this.schedule.now) this.step(id, { type: 'tick' });
    });
  }

  private between([min, max]: readonly [number, number]): number {
    return draw(this.generator, min, max);
  }

  count(what: string): void {
    this.happened.set(what, (this.happened.get(what) ?? 0) + 1);
  }

  private carryOut(id: NodeId, node: Node, effect: Effect): void {
    this.count(effect.type);
    switch (effect.type) {
      case 'persist-vote':
        this.write(id, node, 'vote', () => node.disk.write(effect));
        break;
      case 'truncate-log':
      case 'append-log':
        this.write(id, node, 'log', () => node.disk.write(effect));
        break;
      case 'send':
        this.oracle.maySend(effect, node.disk);
        this.send(id, effect.to, effect.message);
        break;
      case 'commit':
        this.apply(id, node, effect.index);
        break;
      case 'read-ready':
        this.finishRead(effect.id, effect.index);
        break;
      case 'read-failed':
        this.reads.delete(effect.id);
        this.readsFailed.push(effect.id);
        break;
      case 'send-snapshot':
        this.sendChunk(id, node, effect);
        break;
      case 'store-snapshot':
        this.storeChunk(id, node, effect.snapshot, effect.offset + effect.data.length);
        break;
      case 'role-changed':
        this.options.trace?.(
          `${this.time} ${String(id)} is ${effect.role} in term ${String(effect.term)}, ` +
            `leader ${String(effect.leader ?? '-')}`,
        );
        break;
      case 'decision':
        this.options.trace?.(`${this.time} ${String(id)} ${toEnglish(effect.phrase)}`);
        break;
      default:
    }
  }

  private get time(): string {
    return this.schedule.now.toFixed(0).padStart(5);
  }

  private write(
    id: NodeId,
    node: Node,
    lane: keyof Node['busy'],
    run: () => RaftEvent | null,
  ): void {
    const now = this.schedule.now;
    const done = Math.max(now, node.busy[lane]) + this.between(this.options.diskMs ?? [0, 0]);
    node.busy[lane] = done;
    this.schedule.after(done - now, () => {
      if (!node.alive) return;
      const report = run();
      if (report !== null) this.step(id, report);
    });
  }

  private send(from: NodeId, to: NodeId, message: Message): void {
    this.count(message.type);
    if (this.options.trace !== undefined) {
      this.options.trace(`${this.time} ${String(from)} -> ${String(to)} ${describe(message)}`);
    }
    if (this.cut.has(`${String(from)}-${String(to)}`) || draw(this.generator, 0, 1) < this.loss)
      return;
    const copies = draw(this.generator, 0, 1) < this.duplication ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      this.schedule.after(this.between(this.options.latencyMs ?? [1, 1]), () => {
        this.step(to, { type: 'message', from, message });
      });
    }
  }

  private apply(id: NodeId, node: Node, index: number): void {
    const entries = node.raft.entriesBetween(logIndex(node.applied), logIndex(index));
    this.oracle.applies(id, entries);
    node.applied = index;
    if (node.raft.role === 'leader') this.oracle.isReplicated(node.raft, this.disks);
    const every = this.options.snapshotEvery ?? Infinity;
    if (index - (node.raft.snapshot?.index ?? 0) >= every) this.snapshot(id, node, index);
  }

  /** The file has no real content. The oracle knows the state that it represents. */
  private snapshot(id: NodeId, node: Node, reached: number): void {
    const index = logIndex(reached);
    const of = node.raft.entryTerm(index);
    if (of === null) return;
    const membership = node.raft.membershipAt(index);
    const snapshot: SnapshotMeta = { index, term: of, membership, size: CHUNK_BYTES * 3 + 5 };
    this.write(id, node, 'log', () => {
      const held = node.disk.snapshot;
      if (held !== null && held.index >= index) return null;
      const keepAfter = logIndex(Math.max(node.disk.base.index, index - 3));
      node.disk.save(snapshot, keepAfter);
      return { type: 'snapshot-saved', snapshot, keepAfter };
    });
  }

  private sendChunk(id: NodeId, node: Node, effect: EffectOf<'send-snapshot'>): void {
    const { to, snapshot, offset, term } = effect;
    this.schedule.after(this.between(this.options.diskMs ?? [0, 0]), () => {
      if (!node.alive) return;
      const { index } = snapshot;
      if (node.disk.snapshot?.index !== index) {
        this.step(id, { type: 'snapshot-gone', to, index });
        return;
      }
      const data = new Uint8Array(effect.length);
      this.send(id, to, { type: 'snapshot-chunk', term, snapshot, offset, data });
    });
  }

  private storeChunk(id: NodeId, node: Node, snapshot: SnapshotMeta, end: number): void {
    this.write(id, node, 'snapshot', () => {
      const { index, size } = snapshot;
      if (end < size) return { type: 'snapshot-stored', index, offset: end };
      // Sometimes the file is damaged during the transfer.
      if (this.loss > 0 && draw(this.generator, 0, 1) < 0.2) {
        return { type: 'snapshot-rejected', index };
      }
      node.disk.install(snapshot);
      node.applied = index;
      return { type: 'snapshot-installed', snapshot };
    });
  }

  read(id: number): number {
    const read = this.nextRead++;
    this.reads.set(read, { node: nodeId(id), least: this.oracle.commitIndex });
    this.step(id, { type: 'read', id: read });
    return read;
  }

  /** Fails if the read misses an entry that was committed before it arrived. */
  private finishRead(id: number, index: number): void {
    const read = this.reads.get(id);
    if (read === undefined) throw new Error(`read ${String(id)} is answered twice`);
    this.reads.delete(id);
    if (index < read.least) {
      throw new Error(
        `a read on ${String(read.node)} sees ${String(index)}, and ${String(read.least)} was committed`,
      );
    }
    this.readsDone.push({ id, index });
  }

  propose(id: number, ...texts: string[]): Effect[] {
    return this.step(id, { type: 'propose', bodies: texts.map(command) });
  }

  /** Cuts all links between the two groups, in both directions. */
  part(some: number[], others: number[]): void {
    for (const one of some) {
      for (const other of others) {
        this.cut.add(`${String(one)}-${String(other)}`).add(`${String(other)}-${String(one)}`);
      }
    }
  }

  heal(): void {
    this.cut.clear();
  }

  run(ms: number): void {
    const until = this.schedule.now + ms;
    while (this.schedule.runNext(until));
  }

  /** Returns false if the condition is not true in time. */
  runUntil(condition: () => boolean, ms: number): boolean {
    const until = this.schedule.now + ms;
    while (!condition()) if (!this.schedule.runNext(until)) return condition();
    return true;
  }

  electLeader(): number {
    if (!this.runUntil(() => this.leader !== null, 20_000)) throw new Error('nobody leads');
    return this.leader ?? 0;
  }

  checkLogs(): void {
    this.oracle.logsMatch([...this.nodes.values()].map(({ raft }) => raft));
  }

  /** True if every running member has applied all entries, and its log is as long as the leader's. */
  get isQuiet(): boolean {
    const { leader } = this;
    if (leader === null) return false;
    const last = this.raft(leader).lastIndex;
    const { voters, learners } = this.raft(leader).membership;
    return [...this.nodes].every(
      ([id, node]) =>
        (!voters.includes(id) && !learners.includes(id)) ||
        (node.applied === last && node.raft.lastIndex === last),
    );
  }
}

/** Dumps and loads through JSON, as a dump on disk would be. */
function reloaded({ raft, config }: Node): Raft {
  return new Raft(config, JSON.parse(JSON.stringify(raft.dump())) as RaftState);
}

function describe(message: Message): string {
  const { type, term, ...rest } = message;
  const shown = JSON.stringify(rest, (key, value: unknown) => {
    if (key === 'entries') return (value as { index: number; term: number }[]).map(short);
    if (key === 'previous' || key === 'last' || key === 'hint') return short(value as never);
    return value instanceof Uint8Array ? `${String(value.length)} bytes` : value;
  });
  return `${type} term ${String(term)} ${shown.replaceAll('"', '')}`;
}

const short = ({ index, term }: { index: number; term: number }): string =>
  `${String(index)}/${String(term)}`;
