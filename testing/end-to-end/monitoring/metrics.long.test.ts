/** Every metric that the alerts and the Grafana dashboard use must exist in a live cluster's /metrics. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '#tools/cluster/index.js';
import { sharedCluster } from '../fixture.js';
import { pageOf, type Service } from '../processes.js';
import { OBSERVED } from './cluster.js';

const ROOT = join(import.meta.dirname, '../../..');
const ALERTS = readFileSync(join(ROOT, 'deploy/monitoring/prometheus/alerts.yml'), 'utf8');
const TESTS = readFileSync(join(ROOT, 'deploy/monitoring/prometheus/alerts_test.yml'), 'utf8');
const DASHBOARD = readFileSync(join(ROOT, 'deploy/monitoring/grafana/relevo.json'), 'utf8');
/** `process_` begins the default metrics of prom-client, which every process has. */
const NAME = /\b(?:relevo|etcd|process)_[a-z_]+[a-z]\b/g;

/** Some metrics appear with the first request. */
async function usedCluster(): Promise<Cluster> {
  const { cluster, connect, prefix } = await sharedCluster(OBSERVED);
  const client = await connect();
  await client.put(prefix, '1');
  await client.get(prefix);
  return cluster;
}

async function liveNames(services: readonly Service[]): Promise<ReadonlySet<string>> {
  const texts = await Promise.all(services.map((service) => pageOf(service, '/metrics')));
  const lines = texts.join('\n').split('\n');
  const names = lines
    .filter((line) => /^[a-z]/.test(line))
    .map((line) => line.split(/[{ ]/, 1)[0] ?? '');
  // A histogram can also be named without its suffix.
  return new Set(names.flatMap((name) => [name, name.replace(/_(bucket|sum|count)$/, '')]));
}

/** What etcd's standard alerts and dashboard name (contrib/mixin in its repository). */
describe("the metrics with etcd's names", () => {
  const OF_BOTH = [
    'etcd_server_has_leader',
    'etcd_server_leader_changes_seen_total',
    'etcd_network_peer_sent_failures_total',
    'etcd_mvcc_db_total_size_in_bytes',
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'etcd_server_quota_backend_bytes',
    'process_resident_memory_bytes',
  ];
  const OF_NODES = [
    'etcd_server_proposals_failed_total',
    'etcd_disk_wal_fsync_duration_seconds_bucket',
    'etcd_network_peer_round_trip_time_seconds_bucket',
    'etcd_network_peer_sent_bytes_total',
    'etcd_network_peer_received_bytes_total',
  ];
  const OF_PROXIES = [
    'grpc_server_started_total',
    'grpc_server_handled_total',
    'grpc_server_handling_seconds_bucket',
    'etcd_network_client_grpc_received_bytes_total',
    'etcd_network_client_grpc_sent_bytes_total',
  ];
  const ALL = [...OF_BOTH, ...OF_NODES, ...OF_PROXIES];

  test('are on the processes that can measure them, and on no others', async () => {
    const cluster = await usedCluster();
    const [ofNodes, ofProxies] = [await liveNames(cluster.nodes), await liveNames(cluster.proxies)];
    expect(ALL.filter((name) => ofNodes.has(name))).toEqual([...OF_BOTH, ...OF_NODES]);
    expect(ALL.filter((name) => ofProxies.has(name))).toEqual([...OF_BOTH, ...OF_PROXIES]);
  });
});

describe('the alerts and the dashboard', () => {
  test('a live cluster has every metric that an alert or a panel names', async () => {
    const { nodes, proxies } = await usedCluster();
    const live = await liveNames([...nodes, ...proxies]);
    const named = new Set([...(ALERTS + DASHBOARD).matchAll(NAME)].map(([name]) => name));
    expect(named.size).toBeGreaterThan(20);
    const missing = [...named].filter((name) => !live.has(name));
    expect(missing).toEqual([]);
  });

  test('every alert has a test, a sentence and an action', () => {
    const alerts = [...ALERTS.matchAll(/- alert: (\w+)/g)].map(([, name]) => name ?? '');
    expect(alerts.length).toBeGreaterThan(8);
    for (const name of alerts) expect(TESTS).toContain(`alertname: ${name}`);
    expect(ALERTS.match(/ {10}summary: /g)).toHaveLength(alerts.length);
    expect(ALERTS.match(/ {10}action: /g)).toHaveLength(alerts.length);
  });

  test('the dashboard is valid for Grafana: panels have unique ids, titles, queries and room', () => {
    const { panels } = JSON.parse(DASHBOARD) as {
      panels: {
        id?: number;
        type: string;
        title: string;
        targets?: { expr: string }[];
        gridPos: Record<string, number>;
      }[];
    };
    const shown = panels.filter(({ type }) => type !== 'row');
    expect(new Set(shown.map(({ id }) => id)).size).toBe(shown.length);
    for (const { title, targets = [], gridPos } of shown) {
      expect(title).not.toBe('');
      expect(targets.length).toBeGreaterThan(0);
      expect((gridPos['x'] ?? 0) + (gridPos['w'] ?? 0)).toBeLessThanOrEqual(24);
    }
    const places = panels.flatMap(({ gridPos: { x = 0, y = 0, w = 0, h = 0 } }) =>
      Array.from({ length: w * h }, (_, at) => `${x + (at % w)},${y + Math.floor(at / w)}`),
    );
    expect(new Set(places).size).toBe(places.length);
  });
});
