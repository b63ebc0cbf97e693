/**
 * Builds and runs the simulated cluster behind `Playground`: the nodes, one proxy, and the user's clients. It uses the
 * parts of the random simulator, but nothing fails by itself. A violated invariant is reported in the feed and the run
 * continues, so that a lesson can show the consequences.
 */
import {
  describeProperty,
  feedEvent,
  phrase,
  type ClusterEvent,
  type Phrase,
} from '#core/events/phrase.js';
import { nodeId, type Membership, type NodeId } from '#core/raft/index.js';
import type { FeedLine, SimulatedConditions } from '#proto/generated/relevo/v1/status.js';
import { Operator } from '../cluster/faults/operator.js';
import { Invariants, PropertyBroken } from '../cluster/invariants/index.js';
import { namedNode, type Named } from '../cluster/node/config.js';
import type { SimulatedNode } from '../cluster/node/node.js';
import type { PeerPayload, Process, Signal } from '../cluster/process.js';
import { SimulatedProxy } from '../cluster/proxy.js';
import { Random } from '../cluster/random.js';
import { Simulation } from '../cluster/simulation.js';
import type { WorldRules } from '../cluster/state-machines.js';
import { Trace } from '../cluster/trace.js';
import { fork, type Fork } from './fork.js';
import { ManualClient } from './manual-client.js';
import { createPlan, DEFAULTS, JITTER } from './plan.js';
import type { Start } from './types.js';
import { PlaygroundWatch, type LastStatus } from './watch.js';

/** The maximum number of nodes, including those that may be added later. */
const NODES_MAX = 14;
/** Processes are numbered: first all possible nodes, then the proxy, then the clients. */
const PROXY = NODES_MAX;
/** Takes the place of a node's id for what belongs to no node, such as the proxy and the clients. */
export const NO_NODE = 0;
const CHECK_INTERVAL_MS = 1_000;
const CAMPAIGN_RETRY_MS = 10;
const CAMPAIGN_ATTEMPTS_MAX = 300;

type Violation = Pick<PropertyBroken, 'property' | 'what'>;

type WorldEvent =
  | { readonly type: 'examine' }
  | { readonly type: 'operate' }
  /** The former leader campaigns as soon as it is connected. */
  | { readonly type: 'campaign'; readonly node: SimulatedNode; readonly attempts: number };

export class PlaygroundWorld extends Simulation<WorldEvent> {
  /** All nodes that ever existed. Removed ones are not in service. */
  readonly nodes: SimulatedNode[] = [];
  readonly proxy: SimulatedProxy;
  readonly feed: FeedLine[] = [];
  readonly invariants: Invariants;
  readonly operator: Operator;
  /** The last statuses of nodes that are down. */
  readonly lastStatuses = new Map<number, LastStatus>();
  /** The violated properties, in the order of their detection. */
  readonly broken: Violation[] = [];
  /** Nodes that were removed permanently. */
  readonly removed = new Set<SimulatedNode>();
  /** The network and the timers, as the user has set them. */
  readonly conditions: SimulatedConditions;
  private readonly clients = new Map<number, ManualClient>();
  private readonly identities: readonly Named[];
  private readonly voters: readonly NodeId[];
  private readonly watch: PlaygroundWatch;

  constructor(start: Start, rules: WorldRules) {
    const forked = start.files === undefined ? null : fork(start.files, start.seed);
    super(createPlan(start), new Trace(), null, new Random(start.seed), {
      rules,
      ...(forked === null ? {} : { clusterId: forked.clusterId }),
    });

    const { heartbeatMs, electionTimeoutMsMin: electionMs } = this.plan;
    const linkMs = start.linkMs ?? DEFAULTS.linkMs;
    this.conditions = { linkMs, jitter: JITTER, loss: 0, heartbeatMs, electionMs };
    this.identities = assignIdentities(forked);
    this.voters = this.identities.slice(0, start.nodes).map(({ id }) => id);
    this.invariants = this.makeInvariants(forked, rules);

    // The parts get this world before it is complete. That is safe, because no node or proxy runs before `begin`.
    // Keep their order: all but the watch draw from `random`, so a saved script would replay differently.
    this.watch = new PlaygroundWatch(this);
    for (let i = 0; i < start.nodes; i += 1) this.makeMember();
    const ids = this.identities.map(({ id }) => id);
    this.proxy = new SimulatedProxy(this, PROXY, 'proxy', this.rate(), this.nodes, ids);
    this.put(this.proxy);
    this.addClient(NO_NODE, this.proxy);
    for (const node of this.nodes) this.addClient(node.id, node);
    this.operator = this.makeOperator();

    this.begin(forked);
  }

  /** Always true: the parts of the random simulator inject no faults here. Only the user does. */
  get isCalm(): boolean {
    return true;
  }

  override get lossChance(): number {
    return this.conditions.loss;
  }

  /** Sends a message that will not arrive, so that the dashboard can draw it on its way. */
  override lose(stream: number, message: PeerPayload): void {
    this.network.send(stream, 0, { type: 'peer', message }, this.now, true);
  }

  /** The time of the next event. */
  get nextMs(): number {
    return this.nextTime;
  }

  /** Current and future members. */
  get members(): readonly SimulatedNode[] {
    return this.nodes.filter((node) => !this.removed.has(node));
  }

  node(id: number): SimulatedNode | null {
    return this.members.find((node) => Number(node.id) === id) ?? null;
  }

  /** The running leader of the newest term, or null. */
  get leader(): SimulatedNode | null {
    const leaders = this.members.filter(
      ({ replica, state }) => state === 'up' && replica?.raft.role === 'leader',
    );
    leaders.sort((a, b) => (b.replica?.raft.term ?? 0) - (a.replica?.raft.term ?? 0));
    return leaders[0] ?? null;
  }

  /** Returns the client of the node with this id. `NO_NODE` returns the client of the proxy. */
  client(id: number): ManualClient | null {
    return this.clients.get(id) ?? null;
  }

  /** Creates the next node. Returns null if the maximum is reached. */
  makeMember(): SimulatedNode | null {
    const number = this.nodes.length;
    const identity = this.identities[number];
    if (identity === undefined) return null;
    const node = this.makeNode(number, identity, this.voters, this.watch);
    node.peers.meet(this.nodes);
    for (const other of this.nodes) other.peers.meet([node]);
    this.nodes.push(node);
    this.put(node);
    return node;
  }

  addClient(id: number, endpoint: Process): void {
    const name = id === NO_NODE ? 'client' : `client of ${endpoint.name}`;
    const manualClient = new ManualClient(this, PROXY + 1 + this.clients.size, name, endpoint);
    this.put(manualClient);
    this.clients.set(id, manualClient);
    manualClient.start();
  }

  /** Identifies a process by its number. `node` is `NO_NODE` for the proxy and for clients. */
  name(process: number): { readonly node: number; readonly name: string } {
    const node = this.nodes[process];
    if (node !== undefined) return { node: node.id, name: node.name };
    if (process === PROXY) return { node: NO_NODE, name: this.proxy.name };
    const manualClient = [...this.clients.values()].find(({ number }) => number === process);
    return { node: NO_NODE, name: manualClient?.name ?? '' };
  }

  /** Advances the time to this moment, and handles no event. If an event is due by then, the time does not change. */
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
        error instanceof PropertyBroken ? error : { property: error.name, what: error.message };
      this.reportViolation(violation, this.name(process.number).node);
      process.crash(`stopped because of an error: ${error.message}`);
    }
  }

  proxyReported({ kind, phrase: Fact }: ClusterEvent): void {
    this.report(NO_NODE, kind, phrase('of-proxy', { Fact }));
  }

  /** Adds an event to the feed. `node` is the id of its node, or `NO_NODE`. */
  report(node: number, kind: string, event: Phrase): void {
    this.feed.push({ atMs: this.now, node, ...feedEvent(kind, event) });
  }

  /** The feed names only the property. The checker's details, with ids and raw entries, are for developers. */
  private reportViolation(violation: Violation, node = NO_NODE): void {
    this.broken.push(violation);
    this.report(
      node,
      'broken',
      phrase('violated', { Violation: describeProperty(violation.property) }),
    );
  }

  /** Makes the node campaign as soon as it is connected to a majority of the voters. */
  campaignSoon(node: SimulatedNode): void {
    this.later(CAMPAIGN_RETRY_MS, { type: 'campaign', node, attempts: 0 });
  }

  protected override tell(process: Process, signal: Signal): void {
    this.guard(process, () => process.tell(signal));
  }

  protected handleOwn(event: WorldEvent): void {
    switch (event.type) {
      case 'examine':
        this.invariants.examined(this.views.all);
        this.later(CHECK_INTERVAL_MS, event);
        return;
      case 'operate':
        this.operator.look();
        return;
      case 'campaign':
        this.campaign(event.node, event.attempts);
    }
  }

  private campaign(node: SimulatedNode, attempts: number): void {
    const { replica } = node;
    if (replica?.raft.role !== 'follower' || replica.raft.leader !== null) return;

    const { voters } = replica.raft.membership;
    const connected = this.nodes.filter(
      (peer) => peer !== node && voters.includes(peer.id) && node.peers.isLinkedTo(peer.number),
    ).length;
    const hasQuorum = 2 * (connected + 1) > voters.length;
    if (hasQuorum) this.guard(node, () => node.expireElectionTimer());
    else if (attempts < CAMPAIGN_ATTEMPTS_MAX)
      this.later(CAMPAIGN_RETRY_MS, { type: 'campaign', node, attempts: attempts + 1 });
  }

  private makeInvariants(forked: Fork | null, { ignoredProperties = [] }: WorldRules): Invariants {
    const first: Membership = forked?.membership ?? { voters: this.voters, learners: [] };
    return new Invariants(
      () => this.views.ever,
      first,
      () => undefined,
      {
        base: forked?.commitIndex ?? 0,
        broken: (violation) => {
          if (!ignoredProperties.includes(violation.property)) this.reportViolation(violation);
        },
      },
    );
  }

  /** The operator carries out membership changes step by step, as an administrator would. */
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
          this.addClient(node.id, node);
          this.guard(node, () => node.start());
        },
        dismiss: (node) => {
          node.inService = false;
          this.guard(node, () => node.crash('is switched off, because it is no longer a member'));
          this.report(node.id, 'action', phrase('switched-off'));
          this.views.forget(node);
          this.proxy.part(node);
          for (const other of this.nodes) other.peers.part(node.number);
          this.removed.add(node);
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

  private begin(forked: Fork | null): void {
    for (const node of this.nodes) {
      node.inService = true;
      forked?.copyFilesTo(node);
    }
    this.proxy.start();
    for (const node of this.nodes) {
      if (forked?.isDown(node) !== true) this.guard(node, () => node.start());
    }
    if (forked?.formerLeader !== undefined) this.watch.campaigner = forked.formerLeader;
    this.later(CHECK_INTERVAL_MS, { type: 'examine' });
  }
}

/** Returns the ids and names of all possible nodes: first the forked ones, then unused ones. */
function assignIdentities(forked: Fork | null): readonly Named[] {
  const identities: Named[] = [...(forked?.nodes ?? [])];
  const highest = Math.max(0, ...identities.map(({ id }) => id));
  for (let i = 0; identities.length < NODES_MAX; i += 1) {
    const identity = namedNode(i);
    if (identities.some(({ name }) => name === identity.name)) continue;
    identities.push(forked === null ? identity : { ...identity, id: nodeId(highest + 1 + i) });
  }
  return identities;
}
