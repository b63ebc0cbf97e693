/** Mutants of the proxy and the client: repeated requests, and the matching of answers. */
import { hasLeader } from '#core/identity/seen-clusters.js';
import type { Mutant } from '../mutant.js';
import { courseOf, LATE_ANSWERS, RESENT, SENT_AND_GIVEN_UP } from './courses.js';
import { worldRules } from './mutation.js';

function lowestFree(isFree: (id: number) => boolean): number {
  let id = 1;
  while (!isFree(id)) id += 1;
  return id;
}

export const EDGE_BUGS: readonly Mutant[] = [
  {
    name: 'everybody-let-in',
    what: 'A node accepts every request of its clients, until its memory is full.',
    rule: 'node admits',
    source: 'CWE-770, allocation of resources without limits or throttling',
    symptom: 'bounded load',
    hunt: {
      by: 'simulator',
      rules: worldRules({ node: { admits: () => true } }),
      // A smaller flood seldom exceeds the limit on reads.
      course: courseOf(['flood'], { faultsMs: 1_500, floodScale: 1 }),
    },
  },
  {
    name: 'resent-under-a-new-number',
    what: 'A client that lost its connection sends its writes again under new numbers.',
    rule: 'client keepsNumberWhenResent',
    source: 'requirements, "replaying queued requests doubles them"; dissertation, 6.3',
    symptom: 'history',
    hunt: {
      by: 'simulator',
      rules: worldRules({ session: { keepsNumberWhenResent: () => false } }),
      course: RESENT,
    },
  },
  {
    name: 'everything-confirmed',
    what: 'A client confirms the answers to all its earlier writes, even those that it still awaits.',
    rule: 'client confirms',
    source: 'dissertation, 6.3 (the lowest sequence number awaited)',
    symptom: 'exactly once',
    hunt: {
      by: 'simulator',
      rules: worldRules({ session: { confirms: (_, own) => own } }),
      course: RESENT,
    },
  },
  {
    name: 'answer-of-another-request',
    what: 'The proxy reuses the ids of its requests to a node, so a late answer is matched to the wrong request.',
    rule: 'router nextAttemptId',
    source: 'etcd/raft 63903dd (ids reused by retries); grpc and HTTP/1.1 pipelining mix-ups',
    symptom: 'acknowledged means committed',
    hunt: {
      by: 'simulator',
      rules: worldRules({
        router: { nextAttemptId: (_, isFree) => lowestFree(isFree) },
      }),
      course: LATE_ANSWERS,
    },
  },
  {
    name: 'done-and-told-undone',
    what: 'A client calls a write "not done" because its last attempt failed, although an earlier one may have succeeded.',
    rule: 'client staysUnknownOnceSent',
    source: 'Jepsen, "indeterminate operations"; design, "Errors tell three things apart"',
    symptom: 'history',
    hunt: {
      by: 'simulator',
      rules: worldRules({ session: { staysUnknownOnceSent: () => false } }),
      course: SENT_AND_GIVEN_UP,
    },
  },
  {
    name: 'moved-after-expiry',
    what: 'A write that an expired session refused is sent in a new session, although the old one may have applied it.',
    rule: 'client movesOnlyIfNeverDone',
    source: 'reliability, faults ("expired session: error, never re-apply"); dissertation, 6.3',
    symptom: 'history',
    hunt: {
      by: 'simulator',
      rules: worldRules({ session: { movesOnlyIfNeverDone: () => true } }),
      course: courseOf(['partition', 'crash-proxy', 'break-streams'], {
        sessionTimeoutMs: 500,
        callTimeoutMs: 10_000,
        diskMsMean: 20,
        callersPerClient: 4,
        thinkMs: 30,
      }),
    },
  },
  {
    name: 'held-reads-left',
    what: 'The proxy leaves reads with a node that will not answer them.',
    rule: 'router reasonToRetryReads',
    source:
      'found here: a node whose disk hangs followed a new leader, and half of all reads waited there',
    symptom: 'no write was answered',
    hunt: {
      by: 'one fault',
      rules: worldRules({ router: { reasonToRetryReads: () => null } }),
      fault: 'a follower does not hear the proxy',
    },
  },
  {
    name: 'writes-to-the-leader-alone',
    what: 'The proxy sends writes only directly to the leader, never through a follower.',
    rule: 'router writesThroughFollower',
    source: 'found here: all writes stopped while the leader was cut off from the proxy alone',
    symptom: 'calls failed',
    hunt: {
      by: 'one fault',
      rules: worldRules({ router: { writesThroughFollower: () => false } }),
      fault: 'the leader and the proxy are cut off',
    },
  },
  {
    name: 'first-cluster-with-a-leader',
    what: 'A starting proxy serves the first cluster in which a node knows a leader.',
    rule: 'identity chooseCluster',
    source: 'found here: lost hosts returned after a recovery, and a restart of the proxy undid it',
    symptom: 'serves the old cluster',
    hunt: {
      by: 'recovery',
      rules: worldRules({
        identity: { chooseCluster: (candidates) => candidates.find(hasLeader) },
      }),
    },
  },
];
