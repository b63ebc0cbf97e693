/**
 * Decides which cluster a proxy serves. The router learns only of the nodes of that cluster, so that clients never get
 * a mix of two clusters' data. The proxy never chooses between two clusters:
 *
 * - It keeps its cluster while a node of that cluster answers.
 * - Otherwise it asks all nodes, and serves a cluster only if no other cluster can have a leader.
 * - It leaves its cluster only for a replacement, which has taken over one of its nodes. So a restart of its nodes
 *   does not hand the clients to another cluster.
 *
 * A cluster has an *id*, which a restore changes, and an *origin*, a number that a wipe changes too (seen-clusters.ts).
 * From the proxy's view, a cluster takes three steps:
 * 1. It is the *candidate* while the proxy waits for the nodes that have not answered.
 * 2. It is *served* when the proxy has chosen it. Without a leader, it answers only stale reads, and the proxy chooses
 *    again with each state that a node reports.
 * 3. It is the proxy's *own* cluster once it is served with a leader.
 *
 * At any step there can be a *conflict*: the nodes have the data of several clusters.
 *
 * This class needs no timer, because each node reports its state ten times a second. Times are ms of one monotonic
 * clock.
 */
import type { NodeState, Welcome } from '#core/envelope/frames.js';
import {
  canLead,
  clustersWithData,
  groupByCluster,
  hasData,
  hasLeader,
  nameCluster,
  type NodeReport,
  type SeenCluster,
} from '#core/identity/seen-clusters.js';
import { KnownRevisions } from './api/known-revisions.js';
import type { RouterEvent } from './types.js';

/**
 * How long the proxy waits for the nodes that do not answer, after it has found a cluster. A refused connection is no
 * answer, because the host may be booting. So a dead node delays the start of a proxy by this time.
 */
export const ASK_ALL_MS = 2_000;

/** The simulator replaces this rule, to show what breaks without it. */
export const IDENTITY_RULES = Object.freeze({
  /** A proxy without a cluster takes the only candidate, after it has asked all nodes. */
  chooseCluster: (candidates: readonly SeenCluster[], hasAskedAll: boolean) =>
    hasAskedAll && candidates.length === 1 ? candidates[0] : undefined,
});

export type IdentityRules = typeof IDENTITY_RULES;

export interface IdentityPorts {
  toRouter(event: RouterEvent): void;
  /** Closes the connection to a node, which ends the requests in flight there, and dials the node again. */
  reconnect(node: number): void;
  /** Reports that the cluster was wiped or restored, and now has this origin. */
  reportReplaced(origin: number): void;
  /** Reports each change of `conflict` in a sentence, or its end with null. */
  reportConflict(message: string | null): void;
}

interface Connection {
  readonly welcome: Welcome;
  state: NodeState | null;
  /** Whether the router knows of this connection. */
  isRouted: boolean;
}

/** The last cluster that the proxy has served with a leader. The proxy remembers it also while no node answers. */
interface OwnCluster {
  readonly id: string;
  readonly origin: number;
  readonly fullId: string;
  /** A cluster with another id can replace this cluster only if it has one of these nodes. */
  readonly nodeIds: Set<number>;
}

/** The only cluster that the proxy could serve next. */
interface Candidate {
  /** Null if there is no such cluster, or if there are several. */
  readonly id: string | null;
  /** The end of the wait for the nodes that have not answered. */
  waitsUntil: number;
}

export class ClusterIdentity {
  readonly revisions = new KnownRevisions();
  readonly #nodesToAsk: readonly number[];
  readonly #ports: IdentityPorts;
  readonly #rules: IdentityRules;
  readonly #connections = new Map<number, Connection>();
  #id: string;
  #own: OwnCluster | null = null;
  #candidate: Candidate = { id: null, waitsUntil: 0 };
  #conflictMessage: string | null = null;
  #leaderTerm = 0;
  #leadersSeen = 0;
  /** The newest list of members, and the applied index of the node that reported it. */
  #members = '';
  #membersAppliedIndex = 0;

  /** `name` is a placeholder for the id until a node has answered. `nodes` are the ids in NODES. */
  constructor(
    name: string,
    nodes: readonly number[],
    ports: IdentityPorts,
    rules = IDENTITY_RULES,
  ) {
    this.#id = name;
    this.#nodesToAsk = nodes;
    this.#ports = ports;
    this.#rules = rules;
  }

  get id(): string {
    return this.#id;
  }

  /** The id together with the origin, once the origin is known. */
  get fullId(): string {
    return this.#own?.fullId ?? this.#id;
  }

  /** The origin of the cluster with this `id`, or 0 until the proxy has served that cluster with a leader. */
  get origin(): number {
    return this.#own?.id === this.#id ? this.#own.origin : 0;
  }

  get leadersSeen(): number {
    return this.#leadersSeen;
  }

  /** The last state of each node that the proxy uses. */
  get states(): NodeState[] {
    const routed = [...this.#connections.values()].filter(({ isRouted }) => isRouted);
    return routed.flatMap(({ state }) => state ?? []);
  }

  /** The nodes that answer, but that the proxy does not use. */
  get unused(): NodeReport[] {
    return this.#listReports().filter(({ state }) => !this.states.includes(state));
  }

  /**
   * All clusters with data if there are several, or else an empty list. The proxy's own cluster counts until it is
   * replaced.
   */
  get conflict(): SeenCluster[] {
    const clusters = clustersWithData(this.#listReports());
    const own = this.#own;
    if (own !== null && !clusters.some((cluster) => this.#mayServe(cluster)))
      clusters.push({ id: own.id, origin: own.origin, nodes: [] });
    return clusters.length > 1 ? clusters : [];
  }

  connect(node: number, welcome: Welcome): void {
    this.#connections.set(node, { welcome, state: null, isRouted: false });
  }

  disconnect(node: number, reason: string, now: number): void {
    if (!this.#connections.has(node)) return;
    this.#forget(node, reason);
    this.#update(now);
  }

  /**
   * Passes a state to the router if the node belongs to the served cluster. Returns the list of members if it has
   * changed, or else null.
   */
  receiveState(node: number, state: NodeState, now: number): string | null {
    const connection = this.#connections.get(node);
    if (connection === undefined) return null;

    // In the usual case, the node was in the own cluster and still is. Then there is nothing to choose.
    const origins = [connection.state?.origin, state.origin];
    const staysOwn = connection.isRouted && origins.every((each) => each === this.#own?.origin);
    connection.state = state;
    if (staysOwn) {
      this.#passState(node, state);
      return this.#recordMembers(state);
    }

    this.#update(now, node);
    if (!connection.isRouted) return null;
    // The choice of a cluster routes all its nodes at once, and the last one to answer may be behind, or empty.
    const newest = this.states.reduce((a, b) => (b.appliedIndex > a.appliedIndex ? b : a), state);
    return this.#recordMembers(newest);
  }

  /**
   * Gives the router the nodes of the served cluster, and takes all other nodes away. `sender` is the node that has
   * just sent a state.
   */
  #update(now: number, sender?: number): void {
    const clusters = groupByCluster(this.#listReports());
    const served = this.#chooseCluster(clusters, now);
    // While no cluster is served, the id of the own cluster stays. Without one, any real id is better than the
    // placeholder.
    const bestKnown = served ?? this.#own ?? clusters[0];
    if (bestKnown !== undefined) this.#id = bestKnown.id;

    this.#dropNodesOutside(served);
    if (served !== undefined) {
      if (!this.#isOwn(served) && hasLeader(served)) this.#adopt(served);
      this.#recordOwnNodes(served, clusters);
      this.#routeNodesOf(served, sender);
    }
    this.#reportConflict(served);
  }

  #dropNodesOutside(served: SeenCluster | undefined): void {
    for (const [node, { state, isRouted }] of this.#connections) {
      if (!isRouted || state === null) continue;
      if (served?.nodes.includes(state) === true) continue;

      this.#forget(node, 'the nodes belong to several clusters');
      this.#ports.reconnect(node);
    }
  }

  #routeNodesOf(served: SeenCluster, sender: number | undefined): void {
    for (const [node, connection] of this.#connections) {
      const { welcome, state, isRouted } = connection;
      if (state === null || !served.nodes.includes(state)) continue;

      const isNewToRouter = !isRouted || node === sender;
      // A new cluster gets its origin just after its first election, and `hasLeader` is false until then. Wait for the
      // origin, or clients would see `fullId` change.
      const waitsForOrigin = state.leader !== 0 && !hasLeader(served);
      if (!isNewToRouter || waitsForOrigin) continue;

      if (!isRouted) this.#ports.toRouter({ type: 'node-connected', node, welcome });
      connection.isRouted = true;
      this.#passState(node, state);
    }
  }

  /** Returns the cluster to serve now, if any. */
  #chooseCluster(clusters: readonly SeenCluster[], now: number): SeenCluster | undefined {
    const own = clusters.find((cluster) => this.#isOwn(cluster));
    if (own !== undefined) return own;

    const candidates = selectCandidates(clusters);
    this.#updateCandidate(candidates, now);

    const hasAskedAll = now >= this.#candidate.waitsUntil;
    const chosen = this.#rules.chooseCluster(candidates, hasAskedAll);
    return chosen !== undefined && this.#mayServe(chosen) ? chosen : undefined;
  }

  /** The wait begins again with each new candidate, and ends early when all nodes have answered. */
  #updateCandidate(candidates: readonly SeenCluster[], now: number): void {
    const id = candidates.length === 1 ? (candidates[0]?.id ?? null) : null;
    if (id !== this.#candidate.id) this.#candidate = { id, waitsUntil: now + ASK_ALL_MS };

    const haveAllAnswered = this.#nodesToAsk.every((node) => this.#connections.get(node)?.state);
    if (haveAllAnswered) this.#candidate.waitsUntil = now;
  }

  #isOwn({ id, origin }: SeenCluster): boolean {
    return id === this.#own?.id && origin === this.#own.origin;
  }

  /** Whether the cluster is the proxy's first cluster, its own cluster, or a replacement of its own cluster. */
  #mayServe(cluster: SeenCluster): boolean {
    const own = this.#own;
    if (own === null || cluster.id === own.id) return true;
    return cluster.nodes.some(({ nodeId }) => own.nodeIds.has(nodeId));
  }

  /** Makes this cluster the proxy's own. The terms and revisions of an earlier cluster mean nothing in it. */
  #adopt({ id, origin }: SeenCluster): void {
    if (this.#own !== null) this.#ports.reportReplaced(origin);
    this.#own = { id, origin, fullId: `${id}/${origin}`, nodeIds: new Set() };
    this.#leaderTerm = 0;
    this.revisions.reset();
  }

  /**
   * A node that leaves a cluster with a leader is a *stray*, and does not replace that cluster:
   * 1. The proxy's own cluster A has the nodes 1, 2 and 3.
   * 2. Node 3 is restored as cluster B, while 1 and 2 still have a leader. So 3 no longer counts as a node of A.
   * 3. Nodes 1 and 2 restart, and only B answers. B has no node of A, so the proxy waits for A.
   *
   * If 1 and 2 are down in step 2, node 3 still counts. B is then a replacement, and the proxy serves it.
   */
  #recordOwnNodes(served: SeenCluster, clusters: readonly SeenCluster[]): void {
    if (this.#own === null || !this.#isOwn(served)) return;

    const strays = hasLeader(served) ? clusters.filter((cluster) => cluster !== served) : [];
    for (const { nodeId } of strays.flatMap(({ nodes }) => nodes)) this.#own.nodeIds.delete(nodeId);
    for (const { nodeId } of served.nodes) this.#own.nodeIds.add(nodeId);
  }

  #forget(node: number, reason: string): void {
    const wasRouted = this.#connections.get(node)?.isRouted === true;
    this.#connections.delete(node);
    if (wasRouted) this.#ports.toRouter({ type: 'node-lost', node, reason });

    if (this.states.length > 0) return;
    // The nodes may return with older data, and so with lower revisions and indexes.
    this.revisions.reset();
    this.#membersAppliedIndex = 0;
  }

  #listReports(): NodeReport[] {
    const byNodeId = [...this.#connections].sort(([a], [b]) => a - b);
    return byNodeId.flatMap(([, { welcome, state }]) =>
      state === null ? [] : { clusterId: welcome.clusterId, state },
    );
  }

  /** Callers get the error at once only if two clusters can lead. Any other conflict may end with a node's start. */
  #reportConflict(served: SeenCluster | undefined): void {
    const { conflict } = this;
    const isRefusing = served === undefined && conflict.filter(canLead).length > 1;
    const action = served?.id ?? (isRefusing ? 'none of them' : 'none of them yet');
    const names = conflict.map(nameCluster).join(' and ');
    const text = `the nodes belong to different clusters, ${names}, and the proxy serves ${action}; to end one of the clusters, run: relevo doctor`;
    const message = conflict.length === 0 ? null : text;
    if (message === this.#conflictMessage) return;

    this.#conflictMessage = message;
    this.#ports.toRouter({ type: 'two-clusters', refusal: isRefusing ? message : null });
    this.#ports.reportConflict(message);
  }

  #passState(node: number, state: NodeState): void {
    this.revisions.add(state.revision);
    if (state.leader !== 0 && state.term > this.#leaderTerm) {
      this.#leaderTerm = state.term;
      this.#leadersSeen += 1;
    }
    this.#ports.toRouter({ type: 'node-state', node, state });
  }

  /** Returns the state's list of members if it is newer and different, or else null. */
  #recordMembers({ members, appliedIndex }: NodeState): string | null {
    if (appliedIndex < this.#membersAppliedIndex) return null;
    const hasChanged = members !== this.#members;
    this.#members = members;
    this.#membersAppliedIndex = appliedIndex;
    return hasChanged ? members : null;
  }
}

/** Prefers the clusters that can have a leader, and then those with data. */
function selectCandidates(clusters: readonly SeenCluster[]): readonly SeenCluster[] {
  const ableToLead = clusters.filter(canLead);
  if (ableToLead.length > 0) return ableToLead;

  const withData = clusters.filter(hasData);
  return withData.length > 0 ? withData : clusters;
}
