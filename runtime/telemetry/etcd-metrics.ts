/**
 * Registers the metrics with etcd's names that both nodes and proxies have, so that dashboards and alerts written for
 * etcd work with Relevo.
 */
import { ETCD_CLUSTER_VERSION, ETCD_VERSION } from '#core/api/version.js';
import type { Metrics, MetricValue } from './metrics.js';

/** The size of the stored data, in bytes. */
export interface DataSize {
  /** The size that is compared with the quota. */
  readonly total: number;
  readonly inUse: number;
  /** The quota, or 0 if there is no quota or the quota is unknown. */
  readonly quota: number;
}

/** The values are read whenever metrics are requested. */
export interface ServerReadings {
  readonly hasLeader: boolean;
  readonly leadersSeen: number;
  /** The size of the data, or null while it is unknown. With null, the size metrics are omitted. */
  readonly size: DataSize | null;
  /** How often a member could not be reached, by its id. */
  readonly sendFailures: Iterable<readonly [id: number | bigint, count: number]>;
}

/** Formats a member id for a label. etcd writes the id in hexadecimal. */
export const memberLabel = (id: number | bigint): string => id.toString(16);

/**
 * Registers the metrics. A proxy passes `senderLabels`, which are added to the counter of send failures.
 * etcd's alert for members that are down ignores failures without such an extra label, and counts unreachable scrape
 * targets instead. That would not work for a Prometheus job that scrapes only proxies.
 */
export function addEtcdServerMetrics(
  metrics: Metrics,
  readings: ServerReadings,
  senderLabels: Readonly<Record<string, string>> = {},
): void {
  const sizeReader = (field: keyof DataSize) => (): MetricValue => {
    const value = readings.size?.[field];
    // An empty list omits the metric.
    return value === undefined || (field === 'quota' && value === 0) ? [] : value;
  };
  metrics.gauge('etcd_server_has_leader', '1 if a leader is known, otherwise 0.', () =>
    Number(readings.hasLeader),
  );
  metrics.counter(
    'etcd_server_leader_changes_seen_total',
    'New leaders that this process has seen.',
    () => readings.leadersSeen,
  );
  metrics.gauge(
    'etcd_mvcc_db_total_size_in_bytes',
    'Size of the data, as the quota counts it.',
    sizeReader('total'),
  );
  metrics.gauge(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'The part of that size that is in use.',
    sizeReader('inUse'),
  );
  metrics.gauge(
    'etcd_server_quota_backend_bytes',
    'At this size, writes that add data are refused.',
    sizeReader('quota'),
  );
  metrics.counter(
    'etcd_network_peer_sent_failures_total',
    'Messages or connections that did not reach this member.',
    () =>
      Array.from(readings.sendFailures, ([id, value]) => ({
        labels: { To: memberLabel(id), ...senderLabels },
        value,
      })),
    ['To', ...Object.keys(senderLabels)],
  );
  const help = "Always 1. The label has the version of etcd's API.";
  metrics.info('etcd_server_version', help, { server_version: ETCD_VERSION });
  metrics.info('etcd_cluster_version', help, { cluster_version: ETCD_CLUSTER_VERSION });
}
