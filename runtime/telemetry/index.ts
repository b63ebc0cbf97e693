/** The public interface for observing a node or a proxy: logs, metrics, health checks and gRPC reflection. */
export { addEtcdServerMetrics, type DataSize, memberLabel } from './etcd-metrics.js';
export { addHealth, type SetServing } from './health.js';
export {
  type HttpPort,
  HTTP_CONNECTIONS,
  type KeepOpen,
  send,
  startHttpPort,
} from './http-port.js';
export {
  countHttpCall,
  failResponse,
  guardedHttp,
  HTTP_OPTIONS,
  runGuarded,
} from './http-boundary.js';
export { escapeControl } from '#core/text/safe-text.js';
export { logEvent } from './event-log.js';
export { type Log, Logger, type LoggerOptions } from './logger.js';
export { LostLines } from './lost-lines.js';
export { type BucketReading, Metrics, type MetricValue } from './metrics.js';
export { addReflection, ETCD_FILES, protoDirectory } from './reflection.js';
