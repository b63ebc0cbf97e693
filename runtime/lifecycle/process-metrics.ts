/**
 * Registers the metrics of both nodes and proxies: heap sizes, event durations, internal errors,
 * and certificate expiry.
 */
import process from 'node:process';
import { getHeapStatistics } from 'node:v8';
import { warningStart, type Validity } from '#core/diagnostics/certificate-expiry.js';
import type { MemoryBudget } from '#core/memory/budget.js';
import { ERROR_SOURCES, requestErrors } from '../rpc/request-errors.js';
import type { Metrics } from '../telemetry/index.js';
import { lostLineCounts } from '../telemetry/lost-lines.js';
import type { TlsIdentity } from '../tls/index.js';
import type { EventDurations } from './event-durations.js';
import { afterFullCollections } from './heap-growth.js';
import { MEMORY_USES, type ClientMemory } from '#core/memory/client-memory.js';

/** Call it once at the start. `identities` has the TLS identity of each role, or null for a role without TLS. */
export function addProcessMetrics(
  metrics: Metrics,
  durations: EventDurations,
  identities: Readonly<Record<string, TlsIdentity | null>>,
): void {
  // A certificate that has several roles is reported once, for its first role.
  const paths = Object.values(identities).map((identity) => identity?.profile.files.certificate);
  const distinct = Object.entries(identities).filter(
    (_each, at) => paths.indexOf(paths[at]) === at,
  );
  durations.addTo(metrics);
  addHeapMetrics(metrics);
  metrics.counter(
    'relevo_request_errors_total',
    'Requests that ended because of an unexpected error in this process. Each is a bug; the log has its stack.',
    () =>
      ERROR_SOURCES.map((source) => ({ labels: { source }, value: requestErrors.counts[source] })),
    ['source'],
  );
  metrics.counter(
    'relevo_log_lines_lost_total',
    'Lines that the log of the process or the audit log has dropped, because they came too fast or could not be written.',
    () => Object.entries(lostLineCounts).map(([log, value]) => ({ labels: { log }, value })),
    ['log'],
  );
  const sampleCertificates = (timeOf: (validity: Validity) => number) => () =>
    distinct.flatMap(([role, identity]) => {
      const validity = identity?.material.validity ?? null;
      return validity === null ? [] : [{ labels: { role }, value: timeOf(validity) / 1_000 }];
    });
  metrics.gauge(
    'relevo_certificate_expires_timestamp_seconds',
    'The time when the certificate for this role expires, in seconds since 1970.',
    sampleCertificates(({ expiresAt }) => expiresAt),
    ['role'],
  );
  metrics.gauge(
    'relevo_certificate_warning_timestamp_seconds',
    'The time from which the certificate for this role should be renewed, in seconds since 1970.',
    sampleCertificates(warningStart),
    ['role'],
  );
}

export function addClientMemoryMetric(metrics: Metrics, memory: ClientMemory): void {
  metrics.gauge(
    'relevo_client_memory_bytes',
    'The memory that clients make this process hold, by its use. The part "clients" of the budget limits the sum.',
    () => MEMORY_USES.map((use) => ({ labels: { use }, value: memory.bytesOf(use) })),
    ['use'],
  );
}

/**
 * Adds the size and the use of each part of the memory. The use of the part `runtime` is the resident memory minus the
 * parts that `readUsed` returns.
 */
export function addMemoryMetrics(
  metrics: Metrics,
  budget: MemoryBudget,
  readUsed: () => Readonly<Record<string, number>>,
): void {
  const toSamples = (parts: Readonly<Record<string, number>>) =>
    Object.entries(parts).map(([part, value]) => ({ labels: { part }, value }));
  metrics.gauge(
    'relevo_memory_budget_bytes',
    'The size of this part of MAX_MEMORY.',
    () => toSamples({ ...budget }).filter(({ value }) => value > 0),
    ['part'],
  );
  metrics.gauge(
    'relevo_memory_used_bytes',
    'The estimated use of this part. The part runtime is the rest of the resident memory, and may use what others leave free.',
    () => {
      const used = readUsed();
      const countedBytes = Object.values(used).reduce((sum, bytes) => sum + bytes, 0);
      return toSamples({ ...used, runtime: Math.max(0, process.memoryUsage.rss() - countedBytes) });
    },
    ['part'],
  );
}

/** Adds the size of the heap, what a full collection left of it, and its limit, all in bytes. */
function addHeapMetrics(metrics: Metrics): void {
  let liveBytes = getHeapStatistics().used_heap_size;
  afterFullCollections((bytes) => (liveBytes = bytes));

  metrics.gauge(
    'relevo_heap_used_bytes',
    'Size of the heap, including garbage that is not collected yet.',
    () => getHeapStatistics().used_heap_size,
  );
  metrics.gauge(
    'relevo_heap_live_bytes',
    'Size of the heap after the last full collection. If it grows without end, there is a leak.',
    () => liveBytes,
  );
  metrics.gauge(
    'relevo_heap_limit_bytes',
    'The largest possible heap. The process ends if it needs more.',
    () => getHeapStatistics().heap_size_limit,
  );
}
