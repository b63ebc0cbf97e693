/**
 * Derives the cluster's id, term, leader and revision from the states that the nodes report. etcd's clients expect
 * these in the header of every response, but a node sends only the revision.
 */
import { createHash } from 'node:crypto';
import { NodeRole, type NodeState } from '../../../../core/session/frames.js';
import type { ResponseHeader } from '../../../../proto/generated/messages.js';
import { KnownRevisions } from '../../api/core/known-revisions.js';
import type { RouterView } from '../../core/types.js';

/** The size of the numeric cluster id. With 48 bits it fits a number, which is faster to encode than a bigint. */
const ID_BYTES = 6;

/** Makes a numeric id, as etcd has it. All proxies of a cluster compute the same one. */
function hashClusterId(clusterId: string): number {
  return createHash('sha256').update(clusterId, 'utf8').digest().readUIntBE(0, ID_BYTES);
}

export class ClusterFacts {
  readonly #view: () => Pick<RouterView, 'nodes'>;
  readonly #clusterId: () => string;
  readonly revisions: KnownRevisions;
  /** The numeric id is cached, because each response contains it. */
  #cluster = { id: '', number: 0, term: 0 };

  constructor(
    view: () => Pick<RouterView, 'nodes'>,
    clusterId: () => string,
    revisions = new KnownRevisions(),
  ) {
    this.revisions = revisions;
    this.#view = view;
    this.#clusterId = clusterId;
  }

  /** Builds the header for a response of the node `member`, and records its revision. */
  header(member: number, revision: number): ResponseHeader {
    this.revisions.add(revision);
    const raftTerm = this.term;
    return { clusterId: this.#cluster.number, memberId: member, revision, raftTerm };
  }

  /**
   * The highest term that a node of this cluster has reported. It does not fall when that node is lost, because clients
   * such as Patroni take a lower term for a sign of stale data.
   */
  get term(): number {
    const id = this.#clusterId();
    if (this.#cluster.id !== id) this.#cluster = { id, number: hashClusterId(id), term: 0 };
    const cluster = this.#cluster;
    for (const { state } of this.#view().nodes) {
      cluster.term = Math.max(cluster.term, state?.term ?? 0);
    }
    return cluster.term;
  }

  /** Builds the header for a response that the proxy makes itself. It looks as if the leader had answered. */
  ownHeader(): ResponseHeader {
    return this.header(this.representative?.nodeId ?? 0, this.revision);
  }

  get states(): readonly NodeState[] {
    return this.#view()
      .nodes.map(({ state }) => state)
      .filter((state) => state !== null);
  }

  /** The leader of the newest term, or null if no connected node leads. */
  get leader(): NodeState | null {
    const leaders = this.states.filter(({ role }) => role === NodeRole.leader);
    return leaders.reduce<NodeState | null>(
      (newest, state) => (newest === null || state.term > newest.term ? state : newest),
      null,
    );
  }

  /** The node whose state stands for the cluster: the leader, or else the node that has applied the most entries. */
  get representative(): NodeState | null {
    const [first, ...others] = this.states;
    if (first === undefined) return null;
    return (
      this.leader ??
      others.reduce(
        (furthest, state) => (state.appliedIndex > furthest.appliedIndex ? state : furthest),
        first,
      )
    );
  }

  /** The newest revision that this proxy knows. Writes through other proxies may be missing for 100 ms. */
  get revision(): number {
    return Math.max(this.revisions.newest, ...this.states.map(({ revision }) => revision));
  }
}
