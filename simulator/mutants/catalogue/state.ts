/** Mutants of the replicated state, its sessions and its snapshots: rules 25 to 27, 32 to 35, 39. */
import { NODE_RULES } from '#services/node/replica.js';
import type { Mutant } from '../mutant.js';
import {
  courseOf,
  CUT_OFF,
  CUT_OFF_BEHIND_SNAPSHOT,
  EXPIRING_KEYS,
  LATE_KEEP_ALIVES,
  LEASES,
  RESENT,
  RESTARTS,
  WRONG_CLOCKS,
} from './courses.js';
import { worldRules } from './mutation.js';

export const STATE_BUGS: readonly Mutant[] = [
  {
    name: 'duplicates-done-again',
    what: 'A write that is sent again is applied again.',
    rule: 'kv recognisesDuplicates (rule 39)',
    source: 'requirements, "replaying queued requests doubles them"; dissertation, 6.3',
    symptom: 'history',
    hunt: {
      by: 'simulator',
      rules: worldRules({ state: { recognisesDuplicates: () => false } }),
      course: RESENT,
    },
  },
  {
    name: 'confirmed-write-done-again',
    what: 'A write whose stored answer was confirmed and dropped is applied again if it arrives again.',
    rule: 'kv refusesConfirmedWrites (rule 39)',
    source: 'dissertation, 6.3',
    symptom: 'history',
    hunt: {
      by: 'simulator',
      rules: worldRules({ state: { refusesConfirmedWrites: () => false } }),
      course: courseOf(['late-requests'], { thinkMs: 30, diskMsMean: 5, sessionTimeoutMs: 60_000 }),
    },
  },
  {
    name: 'sessions-not-in-snapshot',
    what: 'A state that is restored from a snapshot has lost its sessions and their answers.',
    rule: 'kv restoresSessions (rule 33)',
    source: 'reliability 15 bugs, no. 10; dissertation, 6.3',
    symptom: 'equal state',
    hunt: {
      by: 'simulator',
      rules: worldRules({ state: { restoresSessions: () => false } }),
      course: RESTARTS,
    },
  },
  {
    name: 'applied-index-ahead-of-data',
    what: 'The applied index that comes with a snapshot is one more than its data.',
    rule: 'kv appliedBySnapshot (rule 25)',
    source: 'reliability 15 bugs, no. 11; etcd 3.5 post-mortem',
    symptom: 'equal state',
    hunt: {
      by: 'simulator',
      rules: worldRules({ state: { appliedBySnapshot: (index) => index + 1 } }),
      course: RESTARTS,
    },
  },
  {
    name: 'snapshot-known-by-index',
    what: 'A log with any entry at a snapshot’s index counts as matching that snapshot.',
    rule: 'raft holdsSnapshot (rule 34)',
    source: 'reliability, "snapshot keeps conflicting suffix"; hashicorp/raft #697',
    symptom: 'state machine safety',
    hunt: {
      by: 'simulator',
      rules: worldRules({ core: { holdsSnapshot: (mine) => mine !== null } }),
      course: CUT_OFF_BEHIND_SNAPSHOT,
    },
  },
  {
    name: 'answers-who-asked-before',
    what: 'A deposed leader answers its callers with the results of the entries that replaced theirs.',
    rule: 'node forgetsProposals (R29)',
    source: 'dissertation, 6.3; etcd, "apply wait by index"',
    symptom: 'acknowledged means committed',
    hunt: {
      by: 'simulator',
      rules: worldRules({ node: { forgetsProposals: () => false } }),
      course: CUT_OFF,
    },
  },
  {
    name: 'quota-of-its-own',
    what: 'A node refuses writes by its own limit of the data, and not by that of the cluster.',
    rule: 'kv hasSpace',
    source: 'etcd, the NOSPACE alarm, which is replicated',
    symptom: 'equal state',
    hunt: {
      by: 'simulator',
      rules: { stateOf: (own) => ({ hasSpace: (memory) => own === 0 || memory < own }) },
      course: courseOf([], { capacity: 5_000, thinkMs: 20 }),
    },
  },
  {
    name: 'all-keys-in-one-event',
    what: 'An operation on many keys is done in one event, and the node handles no messages meanwhile.',
    rule: 'kv sliceOf',
    source: 'etcd, "apply request took too long"',
    symptom: 'bounded work',
    hunt: {
      by: 'simulator',
      rules: worldRules({ state: { sliceOf: () => Infinity } }),
      course: courseOf([], { large: true, sliceUnits: 10, faultsMs: 1_500 }),
    },
  },
];

/** Leases and the deadlines of keys: core/raft/README.md has no numbers for them. */
export const LEASE_BUGS: readonly Mutant[] = [
  {
    name: 'expiry-by-own-clock',
    what: 'Each node deletes the keys that are due by its own wall clock.',
    rule: 'kv isDue',
    source: 'Redis, "How Redis replication deals with expires on keys"',
    symptom: 'equal state',
    hunt: {
      by: 'simulator',
      rules: { stateOf: (_, clock) => ({ isDue: (deadlineMs) => deadlineMs <= clock.ms }) },
      course: WRONG_CLOCKS,
    },
  },
  {
    name: 'expiry-in-whole-seconds',
    what: 'A key ends at the beginning of the second that has its deadline.',
    rule: 'kv isDue',
    source: 'Redis, EXPIRE, "Expire accuracy"',
    symptom: 'before its time',
    hunt: {
      by: 'simulator',
      rules: worldRules({
        state: { isDue: (deadlineMs, timeMs) => deadlineMs - (deadlineMs % 1_000) <= timeMs },
      }),
      course: EXPIRING_KEYS,
    },
  },
  {
    name: 'expiry-falls-behind',
    what: 'A key ends two seconds after its deadline.',
    rule: 'kv isDue',
    source: 'etcd-io/etcd #12105',
    symptom: 'was revived',
    hunt: {
      by: 'simulator',
      rules: worldRules({ state: { isDue: (deadlineMs, timeMs) => deadlineMs + 2_000 <= timeMs } }),
      course: EXPIRING_KEYS,
    },
  },
  {
    name: 'lease-by-wall-clock',
    what: 'A lease ends at a date, so a leader whose wall clock is ahead ends it early.',
    rule: 'node leaseTermMs',
    source: 'Kleppmann, "How to do distributed locking"',
    symptom: 'before the time that its client was promised',
    hunt: {
      by: 'simulator',
      rules: {
        nodeOf: (clock) => ({ ...NODE_RULES, leaseTermMs: (ttlMs) => ttlMs - clock.errorMs }),
      },
      course: WRONG_CLOCKS,
    },
  },
  {
    name: 'old-lease-deadlines',
    what: 'A new leader counts the time from before its election, when it knew of no keep-alive.',
    rule: 'node leaseTermMs',
    source: 'etcd, "lessor: extend leases on promote"',
    symptom: 'before the time that its client was promised',
    hunt: {
      by: 'simulator',
      rules: worldRules({ node: { leaseTermMs: (ttlMs, isOld) => (isOld ? 0 : ttlMs) } }),
      course: LEASES,
    },
  },
  {
    name: 'late-keep-alive-ignored',
    what: 'A keep-alive is answered although the end of its lease is already in the log.',
    rule: 'node mayRenewLease',
    source: 'etcd, lessor.Renew waits for a revoke in progress',
    symptom: 'before the time that its client was promised',
    hunt: {
      by: 'simulator',
      rules: worldRules({ node: { mayRenewLease: () => true } }),
      course: LATE_KEEP_ALIVES,
    },
  },
];
