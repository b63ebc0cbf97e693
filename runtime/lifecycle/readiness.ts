/**
 * Turns the readiness of a process into notifications. /readyz computes the readiness on each request,
 * but gRPC's health service and systemd must be informed of each change.
 */
import { startPolling } from './polling.js';

const POLL_MS = 500;

/**
 * Polls `notReady`, which returns why the process is not ready, or null. Calls `onChange` at once,
 * and whenever the result changes. Returns a function that stops the polling.
 */
export function watchReadiness(
  notReady: () => string | null,
  onChange: (reason: string | null) => void,
): () => void {
  let lastReason = notReady();
  onChange(lastReason);
  return startPolling(POLL_MS, () => {
    const reason = notReady();
    if (reason === lastReason) return;
    lastReason = reason;
    onChange(reason);
  });
}
