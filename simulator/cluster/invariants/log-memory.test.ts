import { run } from '../index.js';
import { Replica } from '../state-machines.js';

/** Few writes, but large ones: only the limits in bytes matter. */
const LARGE_VALUES = {
  nodes: 3,
  kinds: [],
  fixed: {
    largeValueBytes: 20_000,
    trailingBytes: 10_000,
    snapshotBytes: 100_000,
    clients: 1,
    callersPerClient: 2,
    readersPerNode: 0,
    leaseHolders: 0,
    watchers: 0,
    large: false,
    capacity: 0,
    thinkMs: 10,
    diskMsMean: 1,
    electionTimeoutMsMin: 300,
    faultsMs: 1_000,
  },
};

test('mutant: a node that limits the entries behind a snapshot only by their number is found', () => {
  const { failure } = run(1, {
    ...LARGE_VALUES,
    makeReplica: (config, from, ports) =>
      new Replica({ ...config, trailingEntries: 10_000, trailingBytes: Infinity }, from, ports),
  });
  expect(failure?.reason).toMatch(/log memory: \w+ keeps \d+ bytes of entries behind its snapshot/);
  expect(run(1, LARGE_VALUES).failure).toBeNull();
});
