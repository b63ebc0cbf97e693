import { WatchResponse } from '../../../proto/generated/etcd/rpc.js';
import { Change, KeyValue, OperationResult } from '../../../proto/generated/relevo/v1/kv.js';
import { nodeState } from '../testing/bench.js';
import { ClusterFacts } from './cluster-facts.js';
import { watchCodec } from './watch-codec.js';

/** `terms`: what each node has reported; null: it is not connected. */
function factsOf(cluster: { id: string; terms: readonly (number | null)[] }): ClusterFacts {
  const nodes = () =>
    cluster.terms.map((term, id) => ({
      id,
      connected: term !== null,
      heard: null,
      reads: 0,
      writes: 0,
      inFlight: 0,
      state: term === null ? null : nodeState(id, { term }),
    }));
  return new ClusterFacts(
    () => ({ nodes: nodes() }),
    () => cluster.id,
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

  test('is the current one, also for events that another watch got earlier', () => {
    const cluster = { id: 'a', terms: [6] };
    const words = watchCodec(factsOf(cluster));
    const pair = { ...KeyValue.decode(new Uint8Array()), modRevision: 3, version: 1 };
    const changes = [{ ...Change.decode(new Uint8Array()), pair }];
    const value = { revision: 3, changes, partial: false, oldest: 0 };
    const termOfEvent = (): number | undefined => {
      const payload = OperationResult.encode({ kind: { $case: 'watch', value } }).finish();
      const { events } = words.decodeUpdate(payload);
      const answer = { ...WatchResponse.decode(new Uint8Array()), watchId: 1, events };
      return WatchResponse.decode(words.responseFor(answer, 3) as Buffer).header?.raftTerm;
    };
    expect(termOfEvent()).toBe(6);
    cluster.terms = [7];
    expect(termOfEvent()).toBe(7);
  });
});
