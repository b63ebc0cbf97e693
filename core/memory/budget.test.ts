import { divideMemory, memoryForData } from './budget.js';

const MIB = 1024 * 1024;
const quotaMib = (mib: number): number => Math.round(divideMemory(mib * MIB, 'node').data / MIB);

test('the quota grows with the host, up to a ceiling', () => {
  expect([384, 768, 1_024, 16_384, 1e6].map(quotaMib)).toEqual([71, 213, 308, 5_991, 16_384]);
  expect(quotaMib((memoryForData(4_096 * MIB) ?? 0) / MIB)).toBe(4_096);
  expect(memoryForData(16_385 * MIB)).toBeNull();
});

test.each([256, 384, 768, 24_576])('the parts of %i MiB leave room for the program', (mib) => {
  for (const service of ['node', 'proxy'] as const) {
    const { runtime, clients, data, snapshots, log } = divideMemory(mib * MIB, service);
    expect(runtime + clients + data + snapshots + log).toBe(mib * MIB);
    expect(runtime).toBeGreaterThan(192 * MIB);
  }
});
