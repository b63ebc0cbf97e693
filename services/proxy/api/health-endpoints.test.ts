/** The outages, which the comparison with etcd does not have. */
import {
  findChecks,
  renderChecks,
  renderHealth,
  type Consistency,
  type Probe,
} from './health-endpoints.js';

const WITHOUT_LEADER = new Map<Consistency, Probe>([
  ['serializable', { type: 'answered', alarms: [] }],
  ['linearizable', { type: 'no-leader' }],
]);

test('without a leader the cluster is alive, but not ready', () => {
  const pageAt = (path: string, ...excluded: string[]) =>
    renderChecks(findChecks(path, excluded) ?? [], WITHOUT_LEADER, false);
  expect(pageAt('/livez')).toEqual({ isHealthy: true, text: 'ok\n' });
  expect(pageAt('/readyz').text).toContain('[-]linearizable_read failed: etcdserver: no leader\n');
  expect(pageAt('/readyz').isHealthy).toBe(false);
  expect(pageAt('/readyz', 'linearizable_read').isHealthy).toBe(true);
});

test.each<[Probe, string]>([
  [{ type: 'no-leader' }, 'RAFT NO LEADER'],
  [{ type: 'failed', message: 'late' }, 'RANGE ERROR:late'],
  [{ type: 'answered', alarms: ['NOSPACE', '7'] }, 'ALARM UNKNOWN'],
])("/health gives etcd's reason for %j", (probe, reason) => {
  expect(renderHealth(probe, ['NOSPACE'])).toEqual({
    isHealthy: false,
    text: `{"health":"false","reason":"${reason}"}\n`,
  });
});

test.each([
  ['CORRUPT', false],
  ['NOSPACE', true],
])('with the alarm %s, the cluster is alive, and ready: %s', (alarm, isReady) => {
  const probe: Probe = { type: 'answered', alarms: [alarm] };
  const passes = (path: string) =>
    renderChecks(findChecks(path, []) ?? [], new Map([['serializable', probe]]), false).isHealthy;
  expect(['/livez', '/readyz', '/readyz/data_corruption'].map(passes)).toEqual([
    true,
    isReady,
    isReady,
  ]);
  expect(renderHealth(probe, [alarm]).isHealthy).toBe(true);
});
