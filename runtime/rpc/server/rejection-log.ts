/**
 * Logs the connections and callers that a port rejects. `Logger` limits the lines of a flood, and counts the omitted
 * lines.
 */
import type { Log } from '../../telemetry/logger.js';
import { hostOf } from '../../text/addresses.js';

/** `address` is the caller's `host` or `host:port`. */
export type RejectionListener = (address: string, why: string) => void;

/** Returns a listener that logs each rejection as a warning, which begins with the words of `event`. */
export function logRejections(log: Log, event: string, port?: number): RejectionListener {
  const what = event.replaceAll('-', ' ') + (port === undefined ? '' : ` at port ${port}`);
  return (address, why) => {
    // Each retry of a caller has another port. The message omits that port, so that the logger sees that the sentence
    // repeats.
    const message = `${what} (from ${hostOf(address)}): ${why}`;
    log('warn', event, { message, port, address });
  };
}
