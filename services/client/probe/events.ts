/**
 * Defines the events that `relevo probe` reports while it runs. With `--output ndjson`, each event is one line with
 * exactly these fields. Times are in milliseconds.
 */

/** `name` is empty until the node has reported it. */
export interface NodeName {
  readonly name: string;
  readonly address: string;
}

export type ClusterEvent =
  | (NodeName & { readonly event: 'leader'; readonly term: number; readonly afterHandover?: true })
  | (NodeName & {
      readonly event: 'node-down';
      readonly wasLeader: boolean;
      readonly hasShutDown?: true;
    })
  | (NodeName & { readonly event: 'node-problem'; readonly problem: string })
  | (NodeName & { readonly event: 'node-back' | 'node-added' | 'node-removed' })
  | { readonly event: 'no-majority'; readonly answering: number; readonly voters: number }
  | { readonly event: 'proxy-back' }
  | { readonly event: 'no-status' | 'no-proxy'; readonly reason: string };

/** A difference between the stored data and the answers that the client got. It affects `count` writes. */
export interface Violation {
  readonly event: 'lost' | 'applied-twice' | 'applied-after-refusal';
  readonly key: string;
  readonly count: number;
  readonly expected: KeyState;
  readonly found: KeyState;
}

/** A key that does not exist has the version 0 and the value null. */
export interface KeyState {
  readonly version: number;
  readonly value: string | null;
}

export type ProbeEvent =
  | ClusterEvent
  | Violation
  | { readonly event: 'pause'; readonly ms: number }
  | {
      readonly event: 'write-failed';
      readonly write: number;
      readonly outcome: FailedOutcome;
      readonly reason: string;
    }
  /** A write with an unknown outcome was found in the store. */
  | { readonly event: 'write-found'; readonly key: string }
  | { readonly event: 'read-failed'; readonly reason: string };

/** How a write failed. With `unknown`, the write may have been applied, or may still be. */
export type FailedOutcome = 'not-done' | 'refused' | 'unknown';
