/**
 * Seeds that failed once, each with the bug that it found. If the drawing of plans changes, a seed gives another run.
 * So each bug in the product also has its own test.
 */
import { run } from './index.js';
import { productionWire } from './wire.js';

const SEEDS: readonly (readonly [number, string])[] = [
  [1, 'the first run of all'],
  [61, 'a learner without a log was promoted, and a quorum that needed its vote elected nobody'],
  [239, 'the same, with the learner down'],
  [1051, 'a node began a watch that the proxy had taken back, and nobody ended it'],
  [1122, 'a wiped node got the log anew, and refused the leader because of an old record in it'],
  [1159, 'a snapshot was on disk before its entries, which then stayed in memory'],
  [2112, 'clients that know the first nodes alone lose everybody'],
  [2249, 'a node that got the log anew refused the leader when it came to its own removal'],
  [2490, 'the limit for the work of an event left out the slice for ranges'],
  [5701, 'a node that crashed in the middle of an event had left already'],
  [
    5023,
    'the simulated nodes sent answers of many megabytes in one message, which the proxy has to handle at once',
  ],
  [23542, 'a crash in the middle of a first start left the end of an earlier, longer header'],
  [29048, 'the same, as a zero'],
  [48916, 'a wiped disk was taken back while the record of its directory was in the logs only'],
  [
    78550,
    'the longest log was that of a node whose removal was not committed, and it did not campaign',
  ],
  [
    13672014,
    'the simulator gave a watch stream several messages at once, which production never does',
  ],
  [48211131, 'the same'],
  [48211194, 'the same'],
  [15578169, 'a node whose disk had failed answered a long range in one event'],
  [112610768, 'a single node with a slow disk retried a keep-alive without a pause'],
  [112610789, 'a checker read the log of a dead node from a disk that had been replaced'],
  [112611620, 'a wrong password that was sent twice at once ended its own pause'],
  [112612770, 'a fault put files of a lost disk on its replacement'],
  [
    112612833,
    'a checker did not know that a watch may begin earlier in a cluster without a leader',
  ],
  [827364292, 'a checker did not know that a node without a leader may have missed auth enable'],
  [827364408, 'a replaced node refused its leader, whose earlier disk was in the first entries'],
  [5400065, 'a stopping node was elected, and exited after the cluster seemed settled'],
  [5610222, 'a retried grant reported the minimum time to live of the new leader'],
  [5620235, 'the simulated network delayed a handshake for 37 s, far beyond the faults'],
  [5620392, 'damage to a note costs the unconfirmed entry after it, which is a known limit'],
  [5630247, 'spikes of the delay move a watch from node to node, which is a known limit'],
  [66002548, 'a checker limited the writes to the log of a single node by the size of a message'],
  [65000430, 'a client had to win an election while spikes of the delay timed its reads out'],
];

test.each(SEEDS)('seed %i: %s', (seed) => {
  // These seeds were found in worlds without maintainers.
  const { failure } = run(seed, { wire: productionWire, fixed: { maintainers: 0 } });
  const said = failure === null ? null : [...failure.lines, failure.reason, failure.replay];
  expect(said?.join('\n') ?? null).toBeNull();
});

test('a cluster may need longer than a minute to send a snapshot in small chunks', () => {
  const { failure, counters } = run(1, {
    nodes: 3,
    kinds: ['new-disk'],
    fixed: {
      largeValueBytes: 20_000,
      chunkBytes: 64,
      capacity: 0,
      historyRevisions: 10_000,
      snapshotBytes: 100_000,
      snapshotEntries: 50,
      trailingBytes: 0,
      trailingEntries: 0,
      conditions: { delayMin: 5, delayMean: 10, spikeChance: 0, spikeMs: 0, keepAliveMs: 8_000 },
      lossChance: 0,
      duplicateChance: 0,
      strayChance: 0,
      diskMsMean: 5,
      faultsMs: 6_000,
      clients: 3,
      callersPerClient: 3,
      thinkMs: 30,
      readersPerNode: 0,
      large: false,
      spares: 0,
    },
  });
  expect(failure?.reason ?? null).toBeNull();
  expect(counters.simulatedMs).toBeGreaterThan(6_000 + 60_000);
});
