/**
 * The possible steps of a node, computed by the real core. A step depends only on the node and the event. So each step
 * is computed once and reused in all worlds that contain the node.
 */
import type { Effect, Message, RaftConfig, RaftEvent, RaftState, Rules } from '#core/raft/index.js';
import { InvariantBroken, logIndex, Raft } from '#core/raft/index.js';
import type { Bound } from './bound.js';
import { unitOf } from './bound.js';
import { Catalogue } from './catalogue.js';
import type { Moment } from './clock.js';
import { configOf, momentTime, timeless, unanswered } from './clock.js';
import { crashed, logWritten, queued, voteWritten } from './disk.js';
import type { Disk } from './disk.js';
import { encodeMessage, encodeNode } from './encoding.js';
import type { Facts } from './facts.js';
import {
  brokenByAnswer,
  brokenByDisk,
  brokenBySending,
  brokenByStep,
  factsOf,
  same,
} from './facts.js';
import type { NodeState } from './node-state.js';
import { commandOf, questionsAfter, started } from './node-state.js';
import type { Property } from './properties.js';
import { Violation } from './properties.js';

/** A message in flight. */
export interface MessageInFlight {
  readonly from: number;
  readonly to: number;
  readonly message: Message;
}

export type ModelEvent =
  | { readonly kind: 'message'; readonly letter: MessageInFlight; readonly moment: Moment }
  | { readonly kind: 'timeout' | 'heartbeat' | 'proposal' | 'vote written' }
  /** `committed` is the index that is committed in the world. */
  | { readonly kind: 'read'; readonly committed: number }
  /** The leader is still heard, but has not answered the ReadIndex requests. */
  | { readonly kind: 'unanswered' }
  | { readonly kind: 'log written'; readonly writes: number }
  | {
      readonly kind: 'crash';
      readonly voteToo: boolean;
      readonly writes: number;
      readonly commit: number;
    }
  /** The disk lost the end of the log in a crash. The leader knows that the node had it, and informs the node. */
  | { readonly kind: 'older disk'; readonly kept: number };

/** A possible step of a node. */
export interface Step {
  readonly event: ModelEvent;
  /** The limited events that it uses, as a packed number. */
  readonly cost: number;
  /** The step is possible only in worlds with this commit index; null: in all worlds. */
  readonly committed: number | null;
  readonly next: number;
  readonly sent: readonly number[];
  /** Whether the history or log matching must be checked after the step. */
  readonly notable: boolean;
  readonly logChanged: boolean;
  /** A violation that does not depend on the rest of the world. */
  readonly broken: Violation | null;
}

/** The full result of a step, for people. */
export interface StepResult {
  readonly node: NodeState;
  readonly effects: readonly Effect[];
}

const MESSAGES_MAX = 2 ** 24;

export class Steps {
  readonly nodes = new Catalogue<NodeState>(encodeNode);
  readonly letters = new Catalogue<MessageInFlight>(
    (to, { from, to: receiver, message }, order) => {
      encodeMessage(to.begin(), from, receiver, message, order);
    },
  );
  readonly facts: Facts[] = [];
  /** How many steps the core has computed. */
  taken = 0;
  private readonly own: (readonly Step[] | undefined)[] = [];
  private readonly received = new Map<number, readonly Step[]>();
  private readonly configs: readonly RaftConfig[];

  constructor(
    private readonly bound: Bound,
    rulesOf: (node: number) => Rules,
    private readonly checked: ReadonlySet<Property>,
  ) {
    const batchBytes = 66 * bound.batch;
    this.configs = [0, 1, 2, 3].map((node) => configOf(node, rulesOf(node), batchBytes));
  }

  configOf(node: number): RaftConfig {
    const config = this.configs[node];
    if (config === undefined) throw new RangeError(`there is no node ${node}`);
    return config;
  }

  numberOf(node: NodeState): number {
    const number = this.nodes.number(node);
    if (number === this.facts.length) this.facts.push(factsOf(node));
    return number;
  }

  factsOf(number: number): Facts {
    const facts = this.facts[number];
    if (facts === undefined) throw new RangeError(`there is no node number ${number}`);
    return facts;
  }

  /** The steps of a node without a message. */
  byItself(number: number): readonly Step[] {
    let steps = this.own[number];
    if (steps === undefined) {
      steps = this.all(number, eventsOf(this.nodes.get(number), this.bound));
      this.own[number] = steps;
    }
    return steps;
  }

  /** The steps of a node when it receives this message. */
  onMessage(number: number, letterNumber: number): readonly Step[] {
    const key = number * MESSAGES_MAX + letterNumber;
    let steps = this.received.get(key);
    if (steps === undefined) {
      const letter = this.letters.get(letterNumber);
      steps = this.all(number, [
        { kind: 'message', letter, moment: 'at-once' },
        { kind: 'message', letter, moment: 'silence' },
      ]);
      this.received.set(key, steps);
    }
    return steps;
  }

  private all(number: number, events: readonly ModelEvent[]): Step[] {
    const steps: Step[] = [];
    for (const event of events) {
      const step = this.step(number, event);
      if (step !== null && !steps.some((other) => isSame(step, other))) steps.push(step);
    }
    return steps;
  }

  /** Returns null if the step exceeds the bound, or the node stops. */
  private step(number: number, event: ModelEvent): Step | null {
    const before = this.nodes.get(number);
    this.taken += 1;
    const cost = costOf(event);
    const committed = event.kind === 'read' ? event.committed : null;
    try {
      const { node, effects } = this.tell(before, event);
      if (node.core.outbox.current.term > this.bound.terms) return null;
      const next = this.numberOf(node);
      const sent: number[] = [];
      for (const effect of effects) {
        if (effect.type !== 'send') continue;
        sent.push(this.letters.number({ from: before.id, to: effect.to, message: effect.message }));
      }
      const was = this.factsOf(number);
      const now = this.factsOf(next);
      const logChanged = !same(was.log, now.log);
      const elected = now.leads && !(was.leads && was.term === now.term);
      const notable = elected || now.commit > was.commit;
      const broken = this.broken(before, node, effects, event);
      return { event, cost, committed, next, sent, notable, logChanged, broken };
    } catch (error) {
      if (!(error instanceof InvariantBroken)) throw error;
      if (!this.checked.has('the core goes on')) return null;
      const broken = new Violation('the core goes on', error.message);
      const nothing = { next: number, sent: [], notable: false, logChanged: false };
      return { event, cost, committed, ...nothing, broken };
    }
  }

  private broken(
    before: NodeState,
    after: NodeState,
    effects: readonly Effect[],
    event: ModelEvent,
  ): Violation | null {
    const found: (Violation | null)[] = [brokenByDisk(before.id, before.disk, after.disk)];
    if (event.kind !== 'crash' && event.kind !== 'older disk')
      found.push(brokenByStep(factsOf(before), factsOf(after)));
    for (const effect of effects) {
      if (effect.type === 'send') found.push(brokenBySending(before.id, effect, after.disk));
      else if (effect.type === 'read-ready') found.push(brokenByAnswer(before.id, effect));
    }
    return found.find((each) => each !== null && this.checked.has(each.property)) ?? null;
  }

  /** Computes the step. Throws InvariantBroken if a check of the core fails. */
  tell(node: NodeState, event: ModelEvent): StepResult {
    if (event.kind === 'crash') {
      const disk = crashed(node.disk, event.voteToo, event.writes);
      const question = questionsAfter(node.core.readIndexRequests.nextId);
      const config = this.configOf(node.id);
      return { node: started(config, disk, event.commit, question), effects: [] };
    }
    if (event.kind === 'older disk') return this.withOlderDisk(node, event.kept);
    const { disk, event: raftEvent, moment } = raftEventOf(node, event);
    const before = event.kind === 'unanswered' ? unanswered(node.core) : node.core;
    const raft = new Raft(this.configOf(node.id), before);
    const effects = raft.step(raftEvent, momentTime(moment));
    const core: RaftState = timeless(raft.dump());
    return { node: { id: node.id, core, disk: effects.reduce(queued, disk) }, effects };
  }

  /** Restart and leader's message are one step, because the protocol guarantees nothing in between. */
  private withOlderDisk({ id, core, disk }: NodeState, kept: number): StepResult {
    const { log, outbox, acknowledgedIndex: index, leader, readIndexRequests } = core;
    const confirmed = log.entries[index - 1];
    if (leader === null || confirmed === undefined) throw new Error('nothing was confirmed');
    const older = { ...disk, entries: disk.entries.slice(0, kept) };
    const question = questionsAfter(readIndexRequests.nextId);
    const raft = new Raft(this.configOf(id), started(this.configOf(id), older, 0, question).core);
    const message: Message = {
      type: 'append-request',
      term: outbox.current.term,
      previous: { index, term: confirmed.term },
      entries: [],
      commitIndex: logIndex(0),
      confirmed: true,
    };
    const effects = raft.step({ type: 'message', from: leader, message }, momentTime('at-once'));
    const written = voteWritten(effects.reduce(queued, older));
    if (written.vote !== older.vote) {
      const durable = { type: 'vote-durable', vote: written.vote } as const;
      effects.push(...raft.step(durable, momentTime('at-once')));
    }
    return { node: { id, core: timeless(raft.dump()), disk: written }, effects };
  }
}

/** The last index that the node has confirmed to its leader; 0: none, or its disk still has pending writes. */
function confirmedBy({ core, disk }: NodeState): number {
  const isAtRest = disk.writingVote === null && disk.writingLog.length === 0;
  return isAtRest && core.role === 'follower' && core.leader !== null ? core.acknowledgedIndex : 0;
}

/** Two steps are equal if they have the same result, whatever the time was. */
const isSame = (one: Step, other: Step): boolean =>
  one.next === other.next &&
  one.cost === other.cost &&
  one.committed === other.committed &&
  same(one.sent, other.sent);

function costOf({ kind }: ModelEvent): number {
  switch (kind) {
    case 'timeout':
    case 'unanswered':
      return unitOf('timeouts');
    case 'read':
      return unitOf('reads');
    case 'heartbeat':
      return unitOf('heartbeats');
    case 'proposal':
      return unitOf('entries');
    case 'crash':
    case 'older disk':
      return unitOf('crashes');
    case 'message':
    case 'vote written':
    case 'log written':
      return 0;
  }
}

interface Due {
  readonly disk: Disk;
  readonly event: RaftEvent;
  readonly moment: Moment;
}

function raftEventOf(
  { id, disk }: NodeState,
  event: Exclude<ModelEvent, { kind: 'crash' | 'older disk' }>,
): Due {
  switch (event.kind) {
    case 'message': {
      const { letter, moment } = event;
      const { from, message } = letter;
      return { disk, event: { type: 'message', from: from as never, message }, moment };
    }
    case 'timeout':
      return { disk, event: { type: 'tick' }, moment: 'silence' };
    case 'heartbeat':
      return { disk, event: { type: 'tick' }, moment: 'heartbeat' };
    case 'unanswered':
      return { disk, event: { type: 'tick' }, moment: 'at-once' };
    case 'read':
      return { disk, event: { type: 'read', id: event.committed }, moment: 'at-once' };
    case 'proposal':
      return { disk, event: { type: 'propose', bodies: [commandOf(id)] }, moment: 'at-once' };
    case 'vote written': {
      if (disk.writingVote === null) throw new Error('no vote record is being written');
      const raftEvent = { type: 'vote-durable', vote: disk.writingVote } as const;
      return { disk: voteWritten(disk), event: raftEvent, moment: 'at-once' };
    }
    case 'log written': {
      const last = disk.writingLog[event.writes - 1];
      if (last?.kind !== 'entry' || last.report === null) throw new Error('nothing to report');
      const raftEvent = { type: 'log-durable', last: last.report } as const;
      return { disk: logWritten(disk, event.writes), event: raftEvent, moment: 'at-once' };
    }
  }
}

export function eventsOf({ core, disk }: NodeState, bound: Bound): ModelEvent[] {
  const found: ModelEvent[] = [];
  const leads = core.role === 'leader';
  if (leads || core.outbox.current.term < bound.terms) found.push({ kind: 'timeout' });
  if (leads) found.push({ kind: 'heartbeat' }, { kind: 'proposal' });
  found.push(...readings(core, bound));
  if (disk.writingVote !== null) found.push({ kind: 'vote written' });
  for (const [at, write] of disk.writingLog.entries()) {
    if (write.kind === 'entry' && write.report !== null) {
      found.push({ kind: 'log written', writes: at + 1 });
    }
  }
  // The commit index on disk covers only durable entries, and may be out of date.
  const noted = new Set([0, Math.min(core.commitIndex, core.log.durableIndex)]);
  for (const voteToo of disk.writingVote === null ? [false] : [false, true]) {
    for (let writes = 0; writes <= disk.writingLog.length; writes++) {
      for (const commit of noted) {
        found.push({ kind: 'crash', voteToo, writes, commit });
      }
    }
  }
  const confirmed = bound.olderDisks === true ? confirmedBy({ id: 0, core, disk }) : 0;
  for (let kept = 0; kept < confirmed; kept++) found.push({ kind: 'older disk', kept });
  return found;
}

/** The events of reads. Without a leader there are none, because the read would fail at once. */
function readings({ leader, role, readIndexRequests }: RaftState, bound: Bound): ModelEvent[] {
  if (bound.reads === 0) return [];
  const found: ModelEvent[] = [];
  if (leader !== null) {
    for (let committed = 0; committed <= committedMax(bound); committed++) {
      found.push({ kind: 'read', committed });
    }
  }
  if (role !== 'leader' && readIndexRequests.open.length > 0) {
    found.push({ kind: 'heartbeat' }, { kind: 'unanswered' });
  }
  return found;
}

/** The highest possible commit index. Each term has at most one leader, which adds one entry of its own. */
const committedMax = ({ terms, entries, logs }: Bound): number =>
  Math.max(...logs.map(({ length }) => length)) + terms + entries;
