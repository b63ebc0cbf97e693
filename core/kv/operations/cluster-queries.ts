/**
 * The queries about the cluster as a whole: its members, leader, alarms and size. A proxy sends these queries to answer
 * health checks, and etcd's calls for operators. `definition.ts` explains the parts of a query.
 */
import { AlarmType, type TransferLeadershipRequest } from '#proto/generated/messages.js';
import { isReadOnlyAlarm } from '../alarms.js';
import { alarmMessage } from './alarm.js';
import type { QueryDefinition } from './definition.js';
import { estimateMemory, type State } from '../state.js';

/** This query is public, because health checks report the alarms and have no login. */
export const listAlarms: QueryDefinition<{ readonly kind: 'list-alarms' }, 'ListAlarms'> = {
  kind: 'list-alarms',
  isPublic: true,
  parse: { ListAlarms: () => ({ kind: 'list-alarms' }) },
  authorize: () => null,
  answer: (_, { header, state }) => ({ header, alarms: listActiveAlarms(state) }),
};

export const describeCluster: QueryDefinition<
  { readonly kind: 'describe-cluster' },
  'DescribeCluster'
> = {
  kind: 'describe-cluster',
  parse: { DescribeCluster: () => ({ kind: 'describe-cluster' }) },
  authorize: () => null,
  answer: (_, { header, state, appliedIndex, cluster }) => ({
    header,
    members: cluster?.describe() ?? [],
    alarms: listActiveAlarms(state),
    compactRevision: state.keyspace.compacted,
    appliedIndex,
    dataBytes: estimateMemory(state),
    isReadOnly: state.alarms.some(isReadOnlyAlarm),
  }),
};

/** This query is public, like the same list at each node, which a joining node reads without a login. */
export const describeMembers: QueryDefinition<
  { readonly kind: 'describe-members' },
  'DescribeMembers'
> = {
  kind: 'describe-members',
  isPublic: true,
  parse: { DescribeMembers: () => ({ kind: 'describe-members' }) },
  authorize: () => null,
  answer: (_, { header, cluster }) => ({ header, ...cluster?.list('applied') }),
};

/**
 * A transfer changes no replicated state. As a query, the request is answered only by a leader that a majority has
 * confirmed.
 */
export const transferLeadership: QueryDefinition<
  TransferLeadershipRequest & { readonly kind: 'transfer' },
  'TransferLeadership'
> = {
  kind: 'transfer',
  parse: { TransferLeadership: (request) => ({ kind: 'transfer', ...request }) },
  authorize: (_, rights) => rights.requireRoot(),
  action: () => 'transfer leadership',
  subject: ({ to }) => (to === 0 ? '' : `to node ${to}`),
  answer(request, context) {
    if (context.cluster === undefined) return { header: context.header };
    const result = context.cluster.transfer(request, () => context.audit());
    return result === null || 'kind' in result ? result : { header: context.header, ...result };
  },
};

/** Lists the alarms that operators have activated. At the quota, the list also has NOSPACE for the smallest member. */
function listActiveAlarms(state: State) {
  const { members, quota } = state;
  const alarms = state.alarms.filter((alarm) => !isReadOnlyAlarm(alarm));
  if (estimateMemory(state) < quota) return alarms.map(alarmMessage);
  const smallest = [...members].filter(([, { capacity }]) => capacity === quota).map(([id]) => id);
  const full = { member: String(Math.min(...smallest)), type: AlarmType.NOSPACE };
  const isListed = alarms.some(({ member, type }) => member === full.member && type === full.type);
  return (isListed ? alarms : [...alarms, full]).map(alarmMessage);
}
