/** The playground's world: production state machines, without random faults. */
import type { FeedLine, SimulatedConditions } from '../../proto/generated/relevo/v1/status.js';
import { nodeId, type Membership, type NodeId } from '../../core/raft/index.js';
import { Invariants, PropertyBroken } from '../cluster/invariants/index.js';
import type { WorldRules } from '../cluster/state-machines.js';
import { namedNode, type Named } from '../cluster/node/config.js';
import type { SimulatedNode } from '../cluster/node/node.js';
import { Operator } from '../cluster/faults/operator.js';
import type { Process, Signal, PeerPayload } from '../cluster/process.js';
import { SimulatedProxy } from '../cluster/proxy.js';
import { Random } from '../cluster/random.js';
import { Simulation } from '../cluster/simulation.js';
import { Trace } from '../cluster/trace.js';
import { ManualClient } from './manual-client.js';
import { CALM, calmPlan, JITTER } from './calm-plan.js';
import { fork, type Forked } from './fork.js';
import type { Start } from './types.js';
import { PlayWatch, type LastStatus } from './watch.js';
import {
  describeViolation,
  feedEvent,
  phrase,
  toEnglish,
  type Phrase,
} from '../../core/events/phrase.js';

/** The maximum number of nodes, including those that may be added later. */
export const CAST_MAX = 14;
const PROXY = CAST_MAX;
const EXAMINE_EVERY_MS = 1_000;
const CAMPAIGN_LOOK_MS = 10;
const CAMPAIGN_LOOKS_MAX = 300;

type PlayEvent =
  | { readonly type: 'examine' }
  | { readonly type: 'operate' }
  /** The former leader campaigns as soon as it is connected. */
  | { readonly type: 'campaign'; readonly node: SimulatedNode; readonly looks: number };

export class PlayWorld extends Simulation<PlayEvent> {
  /** All nodes that ever existed. Removed ones are not in service. */
  readonly nodes: SimulatedNode[] = [];
  readonly proxy: SimulatedProxy;
  readonly feed: FeedLine[] = [];
  readonly invariants: Invariants;
  readonly operator: Operator;
  /** The last statuses of nodes that are down. */
  readonly lastStatuses = new Map<number, LastStatus>();
  /** The violated properties, in the order of their detection. */
  readonly broken: Phrase[] = [];
  /** Nodes that were removed permanently. */
  readonly dismissed = new Set<SimulatedNode>();
  /** As the user has set them. */
  readonly conditions: SimulatedConditions;
  private readonly askers = new Map<number, ManualClient>();
  private readonly cast: readonly Named[];
  private readonly voters: readonly NodeId[];
  private readonly watch: PlayWatch;

  constructor(start: Start, rules: WorldRules) {
    const forked = start.files === undefined ? null : fork(start.files, start.seed);
    super(calmPlan(start), new Trace(), null, new Random(start.seed), {
      rules,
      ...(forked === null ? {} : { clusterId: forked.clusterId }),
    });
    const { heartbeatMs, electionTimeoutMsMin: electionMs } = this.plan;
    const linkMs = start.linkMs ?? CALM.linkMs;
    this.conditions = { linkMs, jitter: JITTER, loss: 0, heartbeatMs, electionMs };
    this.cast = castOf(start, forked);
    this.voters = this.cast.slice(0, start.nodes).map(({ id }) => id);
    this.invariants = this.makeInvariants(forked);
    this.watch = new PlayWatch(this);
    for (let i = 0; i < start.nodes; i += 1) this.makeMember();
    const ids = this.cast.map(({ id }) => id);
    this.proxy = new SimulatedProxy(this, PROXY, 'proxy', this.rate(), this.nodes, ids);
    this.put(this.proxy);
    this.addAsker(0, this.proxy);
    for (const node of this.nodes) this.addAsker(node.id, node);
    this.operator = this.makeOperator();
    this.begin(forked);
  }

  get isCalm(): boolean {
    return true;
  }

  override get lossChance(): number {
    return this.conditions.loss;
  }

  /** The message stays visible while it travels. */
  override lose(stream: number, message: PeerPayload): void {
    this.network.send(stream, 0, { type: 'peer', message }, this.now, true);
  }

  /** The time of the next event. */
  get nextMs(): number {
    return this.nextTime;
  }

  /** Current and future members. */
  get members(): readonly SimulatedNode[] {
    return this.nodes.filter((node) => !this.dismissed.has(node));
  }

  node(id: number): SimulatedNode | null {
    return this.members.find((node) => Number(node.id) === id) ?? null;
  }

  /** The leader of the newest term; null: there is none. */
  get leader(): SimulatedNode | null {
    const leaders = this.members.filter(
      ({ replica, state }) => state === 'up' && replica?.raft.role === 'leader',
    );
    leaders.sort((a, b) => (b.replica?.raft.term ?? 0) - (a.replica?.raft.term ?? 0));
    return leaders[0] ?? null;
  }

  /** `id` 0: the client that uses the proxy. */
  asker(id: number): ManualClient | null {
    return this.askers.get(id) ?? null;
  }

  /** Creates the next node; null if the maximum is reached. */
  makeMember(): SimulatedNode | null {
    const number = this.nodes.length;
    const named = this.cast[number];
    if (named === undefined) return null;
    const node = this.makeNode(number, named, this.voters, this.watch);
    node.peers.meet(this.nodes);
    for (const other of this.nodes) other.peers.meet([node]);
    this.nodes.push(node);
    this.put(node);
    return node;
  }

  addAsker(id: number, endpoint: Process): void {
    const name = id === 0 ? 'client' : `client of ${endpoint.name}`;
    const manualClient = new ManualClient(this, PROXY + 1 + this.askers.size, name, endpoint);
    this.put(manualClient);
    this.askers.set(id, manualClient);
    manualClient.start();
  }

  name(process: number): { readonly node: number; readonly name: string } {
    const node = this.nodes[process];
    if (node !== undefined) return { node: node.id, name: node.name };
    if (process === PROXY) return { node: 0, name: this.proxy.name };
    const manualClient = [...this.askers.values()].find(({ number }) => number === process);
    return { node: 0, name: manualClient?.name ?? '' };
  }

  /** Advances the time to this moment, unless an event comes first. */
  wait(until: number): void {
    if (until > this.now && until < this.nextTime) this.run(until);
  }

  /** Runs an action on a process. If the process throws an error, it is stopped, as in production. */
  guard(process: Process, what: () => void): void {
    try {
      what();
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      const violation =
        error instanceof PropertyBroken
          ? describeViolation(error.property, error.what)
          : describeViolation(error.name, error.message);
      this.breaks(violation, this.name(process.number).node);
      process.crash(`stopped because of an error: ${toEnglish(violation)}`);
    }
  }

  /** Adds an event to the feed. `node` is 0 if the event belongs to no node. */
  report(node: number, kind: string, event: Phrase): void {
    this.feed.push({ atMs: this.now, node, ...feedEvent(kind, event) });
  }

  private breaks(violation: Phrase, node = 0): void {
    this.broken.push(violation);
    this.report(node, 'broken', phrase('violated', { Violation: violation }));
  }

  /** Makes the node campaign as soon as it is connected to a majority. */
  campaignSoon(node: SimulatedNode): void {
    this.later(CAMPAIGN_LOOK_MS, { type: 'campaign', node, looks: 0 });
  }

  protected override tell(process: Process, signal: Signal): void {
    this.guard(process, () => process.tell(signal));
  }

  protected handleOwn(event: PlayEvent): void {
    switch (event.type) {
      case 'examine':
        this.invariants.examined(this.views.all);
        this.later(EXAMINE_EVERY_MS, event);
        return;
      case 'operate':
        this.operator.look();
        return;
      case 'campaign':
        this.campaign(event.node, event.looks);
    }
  }

  private campaign(node: SimulatedNode, looks: number): void {
    const { replica } = node;
    if (replica?.raft.role !== 'follower' || replica.raft.leader !== null) return;
    const met = this.nodes.filter(
      (peer) => peer !== node && node.peers.isLinkedTo(peer.number),
    ).length;
    const isMet = 2 * (met + 1) > replica.raft.membership.voters.length;
    if (isMet) this.guard(node, () => node.expireElectionTimer());
    else if (looks < CAMPAIGN_LOOKS_MAX)
      this.later(CAMPAIGN_LOOK_MS, { type: 'campaign', node, looks: looks + 1 });
  }

  private makeInvariants(forked: Forked | null): Invariants {
    const first: Membership = forked?.membership ?? { voters: this.voters, learners: [] };
    return new Invariants(
      () => this.views.ever,
      first,
      () => undefined,
      {
        base: forked?.commitIndex ?? 0,
        broken: ({ property, what }) => this.breaks(describeViolation(property, what)),
      },
    );
  }

  private makeOperator(): Operator {
    return new Operator(
      this,
      {
        isCareful: true,
        nodes: this.nodes,
        membership: () => this.invariants.changes.membership,
        admit: (node) => {
          node.inService = true;
          this.proxy.meet(node);
          this.addAsker(node.id, node);
          this.guard(node, () => node.start());
        },
        dismiss: (node) => {
          node.inService = false;
          this.guard(node, () => node.crash('is switched off, because it is no longer a member'));
          this.report(node.id, 'act', phrase('switched-off'));
          this.views.forget(node);
          this.proxy.part(node);
          for (const other of this.nodes) other.peers.part(node.number);
          this.dismissed.add(node);
        },
        maySpare: () => true,
        renewed: (node) => node.renew(),
        again: (delayMs) => {
          this.later(delayMs, { type: 'operate' });
        },
      },
      this.random.fork(),
    );
  }

  private begin(forked: Forked | null): void {
    for (const node of this.nodes) {
      node.inService = true;
      forked?.plant(node);
    }
    this.proxy.start();
    for (const node of this.nodes) {
      if (forked?.isDown(node) !== true) this.guard(node, () => node.start());
    }
    if (forked?.led !== undefined) this.watch.campaigner = forked.led;
    this.later(EXAMINE_EVERY_MS, { type: 'examine' });
  }
}

/** The names of all possible nodes: first the forked ones, then new ones with unused names and ids. */
function castOf(start: Start, forked: Forked | null): readonly Named[] {
  const cast: Named[] = [...(forked?.nodes ?? [])];
  const highest = Math.max(0, ...cast.map(({ id }) => id));
  for (let i = 0; cast.length < CAST_MAX; i += 1) {
    const named = namedNode(i);
    if (cast.some(({ name }) => name === named.name)) continue;
    cast.push(forked === null ? named : { ...named, id: nodeId(highest + 1 + i) });
  }
  if (start.nodes > cast.length) throw new RangeError('there are too many nodes');
  return cast;
}
