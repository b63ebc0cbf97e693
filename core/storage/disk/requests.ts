/** The requests that the disk has not completed, and the purpose of each one. */
import type { LogIndex, Vote } from '../../raft/index.js';
import type { Disk, DiskLane, DiskOperation, Identity } from '../types.js';

/** What a request is for. It decides what happens when the request is completed. */
export type Purpose =
  /** One operation of several. Only its failure matters. */
  | { readonly for: 'step' }
  | { readonly for: 'vote'; readonly vote: Vote }
  | { readonly for: 'identity'; readonly identity: Identity }
  /** The last operation of the write to the log. */
  | { readonly for: 'log-write' }
  | { readonly for: 'snapshot-write'; readonly index: number }
  | { readonly for: 'snapshot-rename'; readonly index: number }
  | { readonly for: 'snapshot-clean'; readonly index: number }
  | { readonly for: 'incoming-write'; readonly index: number; readonly offset: number }
  | { readonly for: 'incoming-rename'; readonly index: number }
  | {
      readonly for: 'read';
      readonly index: LogIndex;
      readonly offset: number;
      readonly token: number;
    };

const step: Purpose = Object.freeze({ for: 'step' });

export interface Requests {
  readonly disk: Disk;
  /** The id of the next request. */
  next: number;
  /** By id, the oldest first. */
  readonly waiting: Map<number, Purpose>;
  /** True after a failure. Then nothing more is written. */
  stopped: boolean;
}

export function submit(
  requests: Requests,
  lane: DiskLane,
  operation: DiskOperation,
  purpose: Purpose = step,
): void {
  if (requests.stopped) return;
  const id = requests.next++;
  requests.waiting.set(id, purpose);
  requests.disk.submit({ id, lane, ...operation });
}

/** Submits the operations in order. Only the last one gets the purpose. */
export function submitAll(
  requests: Requests,
  lane: DiskLane,
  operations: readonly DiskOperation[],
  purpose: Purpose = step,
): void {
  const last = operations.length - 1;
  operations.forEach((operation, at) => {
    submit(requests, lane, operation, at === last ? purpose : step);
  });
}
