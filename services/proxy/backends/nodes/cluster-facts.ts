/** What etcd's clients want to know about the cluster, from the states that the nodes report to this proxy. */
import { createHash } from 'node:crypto';
import { NodeRole, type NodeState } from '../../../../core/session/frames.js';
import type { ResponseHeader } from '../../../../proto/generated/messages.js';
import { KnownRevisions } from '../../api/core/known-revisions.js';
import type { RouterView } from '../../core/types.js';

/** Each response has this id. With 48 bits it is a number, which is faster to encode than a bigint. */
const ID_BYTES = 6;

/** The same in every process, because it follows from the id and the origin of the cluster. */
export function numberOfCluster(clusterId: string): number {
  return createHash('sha256').update(clusterId, 'utf8').digest().readUIntBE(0, ID_BYTES);
}

export class ClusterFacts {
  readonly #view: () => Pick<RouterView, 'nodes'>;
  readonly #clusterId: () => string;
  readonly answered: KnownRevisions;
  /** The number is computed once, because each response contains it. */
  #cluster = { id: '', number: 0, term: 0 };

  constructor(
    view: () => Pick<RouterView, 'nodes'>,
    clusterId: () => string,
    answered = new KnownRevisions(),
  ) {
    this.answered = answered;
    this.#view = view;
    this.#clusterId = clusterId;
  }

  /** `member`: the node that answered. */
  header(member: number, revision: number): ResponseHeader {
    this.answered.add(revision);
    const raftTerm = this.term;
    return { clusterId: this.#cluster.number, memberId: member, revision, raftTerm };
  }

  /**
   * The highest term that a node of this cluster has reported. It does not fall when that node is lost, because
   * clients such as Patroni take a lower term for a sign of stale data.
   */
  get term(): number {
    const id = this.#clusterId();
    if (this.#cluster.id !== id) this.#cluster = { id, number: numberOfCluster(id), term: 0 };
    const cluster = this.#cluster;
    for (const { state } of this.#view().nodes) {
      cluster.term = Math.max(cluster.term, state?.term ?? 0);
    }
    return cluster.term;
  }

  /** For answers that this proxy gives itself: as if the leader had answered. */
  ownHeader(): ResponseHeader {
    return this.header(this.speaker?.nodeId ?? 0, this.revision);
  }

  get states(): readonly NodeState[] {
    return this.#view()
      .nodes.map(({ state }) => state)
      .filter((state) => state !== null);
  }

  /** The leader of the newest term; null: no node that is connected leads. */
  get leader(): NodeState | null {
    const leaders = this.states.filter(({ role }) => role === NodeRole.leader);
    return leaders.reduce<NodeState | null>(
      (newest, each) => (newest === null || each.term > newest.term ? each : newest),
      null,
    );
  }

  /** The leader, or the node that has applied most. */
  get speaker(): NodeState | null {
    const [first, ...others] = this.states;
    if (first === undefined) return null;
    return (
      this.leader ??
      others.reduce((most, each) => (each.appliedIndex > most.appliedIndex ? each : most), first)
    );
  }

  /** The newest revision that this proxy knows. Writes through other proxies may be missing for 100 ms. */
  get revision(): number {
    return Math.max(this.answered.newest, ...this.states.map(({ revision }) => revision));
  }
}
