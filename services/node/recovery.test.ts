/** What a node is when it starts: by its log first, then by its vote. */
import { logIndex, nodeId, term, type Vote } from '#core/raft/index.js';
import { SnapshotRestorer } from '#core/kv/index.js';
import { commands, StorageHarness } from '#simulator/cluster/index.js';
import { Replica } from './replica.js';
import type { Ports } from '#services/replica/ports.js';
import { createSecrets, replicaConfig } from '#services/replica/testing/config.js';
import { digest } from './process/digest.js';

const ports: Ports = {
  disk: { submit: () => undefined },
  network: { send: () => false, reply: () => undefined, unread: () => 0, publish: () => undefined },
  secret: createSecrets(),
  digest,
  report: () => undefined,
};

/** Restarted with this vote on its disk, and so many entries. */
function mutedAfter(vote: Vote | null, entries: number): boolean {
  const bench = new StorageHarness(3);
  bench.start();
  if (vote !== null) bench.storage.saveVote(vote);
  if (entries > 0) bench.storage.append(commands(1, entries));
  bench.settle();
  bench.kill();
  const recovered = bench.start();
  expect(recovered.vote).toEqual(vote ?? { term: 0, votedFor: null });
  expect(recovered.entries.at(-1)?.index ?? 0).toBe(logIndex(entries));
  const from = { ...recovered, state: new SnapshotRestorer() };
  return new Replica(replicaConfig(), from, ports).raft.dump().muted;
}

const learnt: Vote = { term: term(5), votedFor: null, muted: true };
const voted: Vote = { term: term(5), votedFor: nodeId(2) };

describe('a blank node', () => {
  test('is muted, also if it has learnt a term', () => {
    expect([mutedAfter(null, 0), mutedAfter(learnt, 0)]).toEqual([true, true]);
  });

  test('that has been led, or took part in an election that nobody won, is not', () => {
    expect([mutedAfter(learnt, 3), mutedAfter(voted, 0)]).toEqual([false, false]);
  });
});

test('a start keeps few objects of a long log, and still has every entry', () => {
  const bench = new StorageHarness(3);
  const { identity } = bench.start();
  const log = [...commands(1, 60_000), ...commands(60_001, 10_000, 2)];
  bench.storage.append(log);
  bench.storage.noteCommit(logIndex(66_000));
  bench.settle();
  bench.kill();
  const recovered = bench.disk.runStart(Replica.recover(identity, undefined, bench.disk));
  if ('code' in recovered) throw new Error(recovered.message);
  expect(recovered.entries.length).toBeLessThan(55_000);
  const { raft } = new Replica(replicaConfig(), recovered, ports);
  const textOf = (entries: typeof log): string =>
    entries.map((each) => [each.index, each.term, 'text' in each.body && each.body.text]).join();
  expect(textOf([...raft.entriesBetween(logIndex(0), raft.lastIndex)]) === textOf(log)).toBe(true);
});
