/** The reads with which a proxy answers etcd's calls for operators, and its health checks. */
import { AlarmType } from '../../../proto/generated/messages.js';
import { alarmMessage } from './alarm.js';
import type { QueryDefinition, StoreView } from './definition.js';

/** Health checks have no login, and show the alarms. */
export const listAlarms: QueryDefinition<{ readonly kind: 'list-alarms' }, 'ListAlarms'> = {
  kind: 'list-alarms',
  isPublic: true,
  parse: { ListAlarms: () => ({ kind: 'list-alarms' }) },
  authorize: () => null,
  subject: () => '',
  answer: (_, { store }) => ({ header: { revision: store.revision }, alarms: alarmsOf(store) }),
};

export const describeCluster: QueryDefinition<
  { readonly kind: 'describe-cluster' },
  'DescribeCluster'
> = {
  kind: 'describe-cluster',
  parse: { DescribeCluster: () => ({ kind: 'describe-cluster' }) },
  authorize: () => null,
  subject: () => '',
  answer: (_, { store, members }) => ({
    header: { revision: store.revision },
    members: members?.() ?? [],
    alarms: alarmsOf(store),
    compactRevision: store.compactedRevision,
    appliedIndex: store.appliedIndex,
    dataBytes: store.memory,
  }),
};

/** Those that were activated, and NOSPACE while the data is at the quota. */
function alarmsOf({ alarms, fullMember }: StoreView) {
  const full = { member: String(fullMember), type: AlarmType.NOSPACE };
  const isListed = alarms.some(({ member, type }) => member === full.member && type === full.type);
  return (fullMember === null || isListed ? alarms : [...alarms, full]).map(alarmMessage);
}
