import { KnownRevisions } from '../../api/known-revisions.js';
import { nodeState } from '../../testing/bench.js';
import { ClusterFacts } from './cluster-facts.js';

/** `terms`: what each node has reported; null: it is not connected. */
function factsOf(cluster: { id: string; terms: readonly (number | null)[] }): ClusterFacts {
  const nodes = () =>
    cluster.terms.map((term, id) => ({
      id,
      connected: term !== null,
      health: 'healthy',
      lastMessageAt: null,
      timeoutMs: 300,
      reads: 0,
      writes: 0,
      countsAtElection: { reads: 0, writes: 0 },
      inFlight: 0,
      state: term === null ? null : nodeState(id, { term }),
    }));
  return new ClusterFacts(
    {
      get nodes() {
        return nodes();
      },
    },
    {
      get fullId() {
        return cluster.id;
      },
      revisions: new KnownRevisions(),
    },
  );
}

describe('the term in a header', () => {
  test('does not fall when the node that reported it is lost', () => {
    const cluster = { id: 'a', terms: [7, 6, null] };
    const facts = factsOf(cluster);
    expect(facts.ownHeader().raftTerm).toBe(7);
    cluster.terms = [null, 6, null];
    expect(facts.ownHeader().raftTerm).toBe(7);
  });

  test('begins anew with another cluster', () => {
    const cluster = { id: 'a', terms: [7] };
    const facts = factsOf(cluster);
    const before = facts.ownHeader();
    Object.assign(cluster, { id: 'b', terms: [1] });
    expect(facts.ownHeader().raftTerm).toBe(1);
    expect(facts.ownHeader().clusterId).not.toBe(before.clusterId);
  });
});
