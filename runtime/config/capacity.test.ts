import { totalmem } from 'node:os';
import { capacityOfHost, memoryFor } from './capacity.js';

const MIB = 1024 * 1024;

test('the quota leaves room for a second copy of the data, on a small host and on a large one', () => {
  expect([128, 512, 16_384, 1e6].map((mib) => Math.round(capacityOfHost(mib * MIB) / MIB))).toEqual(
    [16, 102, 6_451, 16_384],
  );
  expect(capacityOfHost(memoryFor(4_096 * MIB))).toBe(4_096 * MIB);
  expect(capacityOfHost()).toBeLessThan(totalmem() / 2);
});
