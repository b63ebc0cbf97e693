/**
 * The queries about the cluster as a whole: its members, alarms and size. A proxy sends them to a node to answer health
 * checks, and etcd's calls for operators. `definition.ts` explains the parts of a query.
 */
import { AlarmType } from '../../../proto/generated/messages.js';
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
  answer: (_, { header, state, appliedIndex, members }) => ({
    header,
    members: members?.() ?? [],
    alarms: listActiveAlarms(state),
    compactRevision: state.keyspace.compacted,
    appliedIndex,
    dataBytes: estimateMemory(state),
  }),
};

/** Lists the alarms that operators have activated. At the quota, it adds NOSPACE for the smallest member. */
function listActiveAlarms(state: State) {
  const { alarms, members, quota } = state;
  if (estimateMemory(state) < quota) return alarms.map(alarmMessage);
  const smallest = [...members].filter(([, { capacity }]) => capacity === quota).map(([id]) => id);
  const full = { member: String(Math.min(...smallest)), type: AlarmType.NOSPACE };
  const isListed = alarms.some(({ member, type }) => member === full.member && type === full.type);
  return (isListed ? alarms : [...alarms, full]).map(alarmMessage);
}
