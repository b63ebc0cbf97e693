import { METHODS } from '../api/methods.js';
import { RequestKind, type Request } from './frames.js';

/**
 * Whether this is the request with which `/livez` probes a node: a stale read of the alarms, which need no login. If it
 * fails, a supervisor restarts the proxy. So it passes where a restart would not help, or would do harm.
 */
export function isLivenessProbe({ kind, method }: Request): boolean {
  return kind === RequestKind.staleRead && method === METHODS.ListAlarms.number;
}
