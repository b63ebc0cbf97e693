import { evaluateHealth, unknownNodeState, type ReportedNode } from '#runtime/rpc/admin/admin.js';
import { describeClockSkew, listClocks } from './clock-skew.js';

function skewOf(proxyAheadMs: number, ...nodes: Partial<ReportedNode>[]): string | null {
  const usual = { connected: true, silentMs: 0, reads: 0, writes: 0, address: '' };
  const reports = nodes.map((node, at) => ({
    ...usual,
    state: unknownNodeState(at + 1, `n${at + 1}`),
    ...node,
  }));
  const own = { clusterId: 'c', servedBy: 'proxy', queued: 0, clockMs: 0 };
  return describeClockSkew(listClocks({ ...own, ...evaluateHealth(reports) }, proxyAheadMs));
}

test('any two clocks may differ by 2 s', () => {
  expect(skewOf(0, { clockAheadMs: 1_000 }, { clockAheadMs: -1_000 })).toBeNull();
  expect(skewOf(0, { clockAheadMs: 1_100 }, { clockAheadMs: -1_000 })).toBe(
    'the clocks differ by 2.1 s (compared with this host: n1 +1.1 s, n2 -1 s, proxy 0 s)',
  );
});

test('a wrong clock of the proxy is not blamed on the nodes', () => {
  expect(skewOf(5_000, { clockAheadMs: -5_000 })).toContain('n1 0 s, proxy +5 s');
});

test('the clock of this host counts too', () => {
  expect(skewOf(5_000, { clockAheadMs: 0 })).toContain('n1 +5 s, proxy +5 s');
});

test.each([{ connected: false }, { silentMs: 5_000 }])('a node with %j is left out', (node) => {
  expect(skewOf(0, { ...node, clockAheadMs: 9_000 })).toBeNull();
});
