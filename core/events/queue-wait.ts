/** How long a write has waited in the proxy during a failover, in the words of `kill leader` and `terminate-leader`. */

export type QueueWait =
  /** `waitedMs` is the time from the arrival at the proxy until the proxy sent the write to the new leader. */
  | { readonly kind: 'held' | 'retried'; readonly waitedMs: number }
  | { readonly kind: 'no-wait' }
  /** The proxy gave up, so no single line has the whole wait. */
  | { readonly kind: 'sent-again' };

export function describeQueueWait(wait: QueueWait, leader: string): string {
  switch (wait.kind) {
    case 'held':
      return `that write waited ${wait.waitedMs} ms in the proxy's queue, and then went to ${leader}`;
    case 'retried':
      return `that write waited ${wait.waitedMs} ms in the proxy, which then retried it at ${leader}`;
    case 'no-wait':
      return "that write did not have to wait in the proxy's queue";
    case 'sent-again':
      return 'that write waited in the proxy until QUEUE_TIMEOUT, and was sent again';
  }
}
