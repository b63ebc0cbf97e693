/**
 * The durability rules of the storage, as named functions. Production always uses `RULES`. A test or a lesson replaces
 * one rule with a mutant, to show why the rule is needed. The numbers refer to core/raft/README.md.
 */
import type { DiskFailure, DiskResult } from './types.js';

export interface StorageRules {
  /** Rule 41: an invalid line in place of entry `expected` is damage if the log records this entry as synced. */
  isDamage(expected: number, confirmed: number): boolean;
  /** Rules 19 and 20: entries are synced before they are reported durable. */
  syncsBeforeReporting(): boolean;
  /** Rule 32: a new file is synced before it is renamed to the name of the old file. */
  syncsBeforeRename(): boolean;
  /** Rule 32: after a file is renamed, created or removed, the directory is synced too. */
  syncsDirectory(): boolean;
  /** The truncation of conflicting entries is synced before new bytes are written. */
  syncsTruncation(): boolean;
  /** A file on disk announces each truncation in advance, because a crash may leave the truncation half done. */
  announcesCut(): boolean;
  /** Rule 23: returns the last index that a write in progress may report, without entries truncated meanwhile. */
  reportsAfterCut(writing: number, cutFrom: number): number;
  /**
   * Returns the failure of a request, which stops the node. A failed sync is never retried, because the kernel may have
   * dropped the data (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020).
   */
  failureOf(result: DiskResult): DiskFailure | null;
  /**
   * Recovery writes the last segment to a new file. After a failed sync, Linux keeps the bytes in its cache as if they
   * were on the disk, and neither a sync nor a write in place brings them there.
   */
  copiesLastSegment(): boolean;
  /** Rule 34: a snapshot replaces the log if the log does not have the snapshot's last entry. */
  snapshotReplacesLog(termInLog: number | null, termOfSnapshot: number): boolean;
  /** Rule 35: a snapshot that is not newer than the committed state of this node is not installed. */
  isOlderSnapshot(index: number, committed: number): boolean;
}

export const RULES = Object.freeze<StorageRules>({
  isDamage: (expected, confirmed) => expected <= confirmed,
  syncsBeforeReporting: () => true,
  syncsBeforeRename: () => true,
  syncsDirectory: () => true,
  syncsTruncation: () => true,
  announcesCut: () => true,
  reportsAfterCut: (writing, cutFrom) => Math.min(writing, cutFrom - 1),
  failureOf: (result) => (result.ok ? null : result),
  copiesLastSegment: () => true,
  snapshotReplacesLog: (termInLog, termOfSnapshot) => termInLog !== termOfSnapshot,
  isOlderSnapshot: (index, committed) => index <= committed,
});
