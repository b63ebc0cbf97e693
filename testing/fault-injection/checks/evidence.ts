/** What the checks know about a run. */
import type { History, Status } from '#simulator/cluster/oracle/index.js';
import type { Case } from '../case.js';
import type { FaultEvent } from '../faults/schedule.js';
import type { RecordedCall } from '../load/record.js';
import type { Replica, System } from '../systems/system.js';
import { mergeCalls } from './merged-history.js';

export interface Evidence {
  readonly row: Case;
  /** Its nodes still run. Its proxies and clients have ended. */
  readonly system: System;
  readonly calls: readonly RecordedCall[];
  readonly events: readonly FaultEvent[];
  readonly replicas: readonly Replica[];
  /** What the faults noticed themselves. */
  readonly problems: readonly string[];
  /** The period of the load, on the clock of the calls. */
  readonly startMs: number;
  readonly endMs: number;
  /** From the end of the last fault until the system was ready. */
  readonly recoveredMs: number;
}

/** Returns the violations. */
export type Check = (evidence: Evidence) => readonly string[] | Promise<readonly string[]>;

const histories = new WeakMap<readonly RecordedCall[], History>();

/** The checks share it, because merging a million calls takes seconds. */
export function historyOf(calls: readonly RecordedCall[]): History {
  const history = histories.get(calls) ?? mergeCalls(calls).history;
  histories.set(calls, history);
  return history;
}

/** The keys of the first node. `equal-replicas` compares the other nodes with it. */
export function finalKeys({ replicas }: Pick<Evidence, 'replicas'>): ReadonlyMap<string, Status> {
  return replicas[0]?.keys ?? new Map();
}
