/** Mutants that break a promise about watches, reads, leases or members, while the keys stay linearizable. */
import { COURSES } from '#simulator/cluster/etcd-api/courses.js';
import type { PlanOverrides } from '#simulator/cluster/index.js';
import type { Edit } from './edit.js';

/** A single node without faults, with one writer and these other clients. */
function courseOf(fixed: PlanOverrides['fixed']): PlanOverrides {
  return { nodes: 1, kinds: [], fixed: { ...COURSES.locks.fixed, etcdClients: {}, ...fixed } };
}

const WATCHES = courseOf({ watchers: 6, faultsMs: 12_000, thinkMs: 200 });
const COMPACTIONS = courseOf({
  watchers: 6,
  historyRevisions: 1,
  callersPerClient: 5,
  thinkMs: 20,
  lossChance: 0.3,
  batchBytesMax: 262_144,
  sliceUnits: 1_000,
});
const INQUIRIES = courseOf({ etcdClients: { inquirers: 3 }, sliceUnits: 10, thinkMs: 20 });
const COUNTERS = courseOf({ counterClients: 12 });
const LEASES = courseOf({ etcdClients: { inquirers: 1 }, leaseHolders: 4, counterClients: 0 });
const MEMBERS = courseOf({ etcdClients: { inquirers: 2 }, hasUsers: true, maintainers: 1 });

export const PROMISE_EDITS: readonly Edit[] = [
  {
    name: 'a watch gets one message too many',
    file: 'services/follower/watches/watches.ts',
    right: 'credit: credit - 1,',
    wrong: 'credit,',
    symptom: 'without credit',
    course: WATCHES,
  },
  {
    name: 'idle watches get their position too seldom',
    file: 'services/follower/watches/watches.ts',
    right: 'PROGRESS_EVERY_MS = 5_000',
    wrong: 'PROGRESS_EVERY_MS = 50_000',
    symptom: 'owes a watch its progress',
    course: WATCHES,
  },
  {
    name: 'a resumed watch keeps its old position',
    file: 'services/follower/watches/watches.ts',
    right: 'owesProgress: isResumed,',
    wrong: 'owesProgress: false,',
    symptom: 'owes a watch its progress',
    course: { ...WATCHES, kinds: ['crash-node'] },
  },
  {
    name: 'a node frees the changes that its watches need',
    file: 'services/follower/watches/watches.ts',
    right: 'Math.min(recent, this.#liveFeed.at.revision)',
    wrong: 'recent',
    symptom: 'a watch that has kept up',
    course: { ...COMPACTIONS, nodes: 3 },
  },
  {
    name: 'a watch gets previous pairs that it does not want',
    file: 'services/follower/watches/watch-feed.ts',
    right: 'filter.previous && revision',
    wrong: 'revision',
    symptom: 'wrong previous pair',
    course: WATCHES,
  },
  {
    name: 'a stream never finds its watches idle',
    file: 'services/proxy/api/watches/watch-progress.ts',
    right: 'watch.isProgressDue = watch.isIdle;',
    wrong: '',
    symptom: 'no progress notification',
    course: courseOf({ etcdClients: { watchers: 2 } }),
  },
  {
    name: 'a waiting read times out at once',
    file: 'services/follower/reads/read-handler.ts',
    right: 'dueAt = now +',
    wrong: 'dueAt = now -',
    symptom: 'before its timeout',
    course: { ...courseOf({ readersPerNode: 4, readerThinkMs: 2, faultsMs: 1_500 }), nodes: 3 },
  },
  {
    name: 'a complete range in parts says that there is more',
    file: 'core/kv/ranges/range-cursor.ts',
    right: 'count > this.#sent',
    wrong: 'count > pairs.length',
    symptom: 'the range {',
    course: INQUIRIES,
  },
  {
    name: 'a range calls a kept revision compacted',
    file: 'core/kv/execution.ts',
    right: '(isHeld ? oldestHeld : compacted)',
    wrong: '(isHeld ? oldestHeld : 2 * compacted)',
    symptom: 'revision-compacted',
    course: { ...INQUIRIES, fixed: { ...INQUIRIES.fixed, historyRevisions: 10 } },
  },
  {
    name: 'a request for progress is ignored',
    file: 'services/follower/watches/watches.ts',
    right: 'watch.owesProgress ||= credit === 0;',
    wrong: '',
    symptom: 'owes a watch its progress',
    course: courseOf({ etcdClients: { watchers: 2 } }),
  },
  {
    name: 'a keep-alive gives twice the time',
    file: 'services/leader/duties.ts',
    right: 'renew(lease, ttl * 1_000,',
    wrong: 'renew(lease, ttl * 2_000,',
    symptom: 'outlives its time',
    course: courseOf({ leaseHolders: 6, counterClients: 0 }),
  },
  {
    name: 'a keep-alive reports too little time',
    file: 'core/kv/operations/lease-queries.ts',
    right: '? lease.ttl : null',
    wrong: '? 1 : null',
    symptom: 'not the granted time',
    course: LEASES,
  },
  {
    name: 'keys stay after their lease',
    file: 'core/kv/execution.ts',
    right: 'yield* execution.deleteKeys(contents.leases.keysOf(lease));',
    wrong: '',
    symptom: 'outlives its lease',
    course: LEASES,
  },
  {
    name: 'a write overwrites a due key that was not deleted',
    file: 'services/leader/key-expiry.ts',
    right: 'timeMs >= unknownFromMs || store.isKeyDue(key, timeMs)',
    wrong: 'timeMs >= unknownFromMs',
    symptom: 'has expired without a deletion',
    course: COUNTERS,
  },
  {
    name: 'a key is deleted before its time, because a write follows',
    file: 'core/kv/commands/expire-keys.ts',
    right: 'pair !== undefined && rules.isDue(deadlineOf(pair.lease), timeMs);',
    wrong: 'pair !== undefined && rules.isDue(deadlineOf(pair.lease), timeMs + 200);',
    symptom: 'before its deadline',
    course: COUNTERS,
  },
  {
    name: 'the leader deletes due keys too late',
    file: 'services/leader/key-expiry.ts',
    right: "kind: 'expire-keys', timeMs,",
    wrong: "kind: 'expire-keys', timeMs: timeMs - 2_000,",
    symptom: 'after its deadline',
    course: COUNTERS,
  },
  {
    name: 'a lease has no time left',
    file: 'services/leader/expiry.ts',
    right: 'Math.max(0, entry.item',
    wrong: 'Math.min(0, entry.item',
    symptom: 's left, and not',
    course: LEASES,
  },
  {
    name: 'the list of leases lacks the first one',
    file: 'core/kv/operations/lease-queries.ts',
    right: 'found.slice(0, ',
    wrong: 'found.slice(1, ',
    symptom: 'ListLeases gave',
    course: LEASES,
  },
  {
    name: 'the list of members shows learners as voters',
    file: 'services/node/cluster-context.ts',
    right: 'membership.learners.includes(id)',
    wrong: 'false',
    symptom: 'DescribeMembers gave',
    course: MEMBERS,
  },
  {
    name: 'the id of a removed member is used again',
    file: 'services/node/cluster-context.ts',
    right: 'store.highestMember, ',
    wrong: '',
    symptom: 'is not new',
    course: MEMBERS,
  },
  {
    name: 'a learner cannot be removed',
    file: 'services/leader/member-changes.ts',
    right: '!isMember(raft.membership, node)',
    wrong: '!raft.membership.voters.includes(node)',
    symptom: 'a reason that is not true',
    course: MEMBERS,
  },
];
