import { SlowReads } from './slow-reads.js';

test('a member is probed twice a second, only while it has reads and sends nothing', () => {
  const reads = new SlowReads();
  const probes = (...times: number[]) => times.filter((now) => reads.startProbe(now));
  reads.begin(0);
  reads.begin(400);
  expect(probes(499, 500, 750, 1_000)).toEqual([500, 1_000]);
  reads.recordProgress(2_900);
  expect(probes(3_000)).toEqual([]);
  reads.end(3_500);
  expect(probes(3_750, 4_000)).toEqual([4_000]);
  reads.end(5_000);
  expect(probes(60_000)).toEqual([]);
});

test('the frames of a response cause one report in 50 ms', () => {
  const reads = new SlowReads();
  expect([0, 1, 49, 50, 51].filter((now) => reads.recordProgress(now))).toEqual([0, 50]);
});
