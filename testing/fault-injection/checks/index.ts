/** The checks, by the names that cases use. Each returns what is wrong, for people. */
import { exactlyOnceViolation } from '#simulator/cluster/oracle/exactly-once.js';
import { verifyLinearizability } from '#simulator/cluster/oracle/index.js';
import { sessionOrderViolation } from '#simulator/cluster/oracle/session-order.js';
import {
  everyClientWrote,
  failedCalls,
  failedFirstCalls,
  followersRead,
  leaderChanges,
  longPauses,
  unservedCalls,
} from './availability.js';
import { compareWithEtcdHistory } from './etcd-history.js';
import { finalKeys, historyOf, type Check, type Evidence } from './evidence.js';
import { httpViolations } from './http-history.js';
import { compareWithCommittedLog, differentReplicas, otherKeys } from './replicas.js';

export type { Evidence };

export const CHECKS = {
  /** For each key, a search finds an order of the calls. It uses only values and versions. */
  linearizable: ({ calls }) => {
    const { objection, undecided } = verifyLinearizability(historyOf(calls));
    return listOf(objection ?? (undecided > 0 ? `the search gave up for ${undecided} keys` : null));
  },
  /** For a system that is known to be wrong. */
  'not-linearizable': ({ calls }) => {
    const { objection } = verifyLinearizability(historyOf(calls));
    console.error(objection ?? '');
    return objection === null ? ['no stale read was found; try more seconds'] : [];
  },
  /** Keys that were written once have version 1, counters have the right value, and refused writes had no effect. */
  'exactly-once': (evidence) =>
    listOf(exactlyOnceViolation(historyOf(evidence.calls).bySubject(), finalKeys(evidence))),
  /** Revisions follow real time, and no two writes have the same. */
  revisions: ({ calls }) => listOf(sessionOrderViolation(historyOf(calls).calls)),
  'equal-replicas': differentReplicas,
  'no-other-keys': otherKeys,
  'committed-log': compareWithCommittedLog,
  'etcd-history': compareWithEtcdHistory,
  'no-failed-call': failedCalls,
  'first-faults-unnoticed': failedFirstCalls,
  'always-served': unservedCalls,
  /** Each process ran in its control group, and the kernel killed none, also no command of the operator. */
  'within-limits': ({ system }) =>
    [...system.hardware.groups].flatMap(([name, { kills, throttledShare }]) => {
      if (Number.isNaN(throttledShare)) return [`${name} did not run in its control group`];
      return kills > 0 ? [`${name} was killed for memory`] : [];
    }),
  'short-pauses': longPauses,
  'steady-leader': leaderChanges,
  'followers-read': followersRead,
  /**
   * The load reaches two thirds of its rate before each fault. The schedule measures that, and reports it as a problem.
   */
  rate: () => [],
} satisfies Record<string, Check>;

export type CheckName = keyof typeof CHECKS;

/** Runs the checks of the case, and those that apply to every case. */
export async function violationsOf(
  evidence: Evidence,
  checks: readonly CheckName[],
): Promise<string[]> {
  const { system, problems, events } = evidence;
  const violations = [...problems, ...everyClientWrote(evidence)];
  if (events.length === 0) violations.push('no fault occurred');
  violations.push(...httpViolations(evidence).slice(0, 5));
  for (const name of checks) {
    const found: readonly string[] = await CHECKS[name](evidence);
    violations.push(...found.slice(0, 5).map((text) => `${name}: ${text}`));
  }
  return [...violations, ...system.deaths()];
}

function listOf(objection: string | null): string[] {
  return objection === null ? [] : [objection];
}
