/**
 * Derives the cluster's id, term, leader and revision from the states that the nodes report. etcd's clients expect
 * these values in the header of every response, but a node sends only the revision.
 */
import { createHash } from 'node:crypto';
import { NodeRole, type NodeState } from '#core/envelope/frames.js';
import type { ResponseHeader } from '#proto/generated/messages.js';
import type { RouterView } from '../../types.js';
import type { ClusterIdentity } from '../../cluster-identity.js';

/** The size of the numeric cluster id. With 48 bits the id fits a number, which is faster to encode than a bigint. */
const ID_BYTES = 6;

/** Derives the numeric id that etcd's API requires. All proxies of a cluster compute the same id. */
function hashClusterId(clusterId: string): number {
  return createHash('sha256').update(clusterId, 'utf8').digest().readUIntBE(0, ID_BYTES);
}

type Router = Pick<RouterView, 'nodes'>;
type Identity = Pick<ClusterIdentity, 'fullId' | 'revisions'>;

export class ClusterFacts {
  readonly #router: Router;
  readonly identity: Identity;
  /**
   * The hashed id and the highest term. The getter `term` updates both, and resets them if the cluster's id changes.
   */
  #cache = { id: '', numericId: 0, term: 0 };

  constructor(router: Router, identity: Identity) {
    this.#router = router;
    this.identity = identity;
  }

  /** Builds the header for a response of the node `member`, and records its revision. */
  header(member: number, revision: number): ResponseHeader {
    this.identity.revisions.add(revision);
    // Read `term` first, because it also refreshes the cached id.
    const raftTerm = this.term;
    return { clusterId: this.#cache.numericId, memberId: member, revision, raftTerm };
  }

  /**
   * The highest term that a node of this cluster has reported. This term does not decrease when that node is lost,
   * because clients such as Patroni treat a lower term as stale data.
   */
  get term(): number {
    const id = this.identity.fullId;
    if (this.#cache.id !== id) this.#cache = { id, numericId: hashClusterId(id), term: 0 };
    const cache = this.#cache;
    for (const { state } of this.#router.nodes) {
      cache.term = Math.max(cache.term, state?.term ?? 0);
    }
    return cache.term;
  }

  /** Builds the header for a response that the proxy makes itself. The header looks as if the leader had answered. */
  ownHeader(revision = this.revision): ResponseHeader {
    return this.header(this.representative?.nodeId ?? 0, revision);
  }

  get states(): NodeState[] {
    return this.#router.nodes.map(({ state }) => state).filter((state) => state !== null);
  }

  /** The leader of the newest term, or null if no connected node leads. */
  get leader(): NodeState | null {
    let leader: NodeState | null = null;
    for (const { state } of this.#router.nodes) {
      if (state?.role === NodeRole.leader && (leader === null || state.term > leader.term))
        leader = state;
    }
    return leader;
  }

  /** The node whose state stands for the cluster: the leader, or else the node that has applied the most entries. */
  get representative(): NodeState | null {
    return this.leader ?? this.states.sort((a, b) => b.appliedIndex - a.appliedIndex)[0] ?? null;
  }

  /** The newest revision that this proxy knows. Writes through other proxies may be missing for 100 ms. */
  get revision(): number {
    return this.#router.nodes.reduce(
      (newest, { state }) => Math.max(newest, state?.revision ?? 0),
      this.identity.revisions.newest,
    );
  }
}
