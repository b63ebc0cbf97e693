/**
 * The write behind etcd's `Alarm` call: it activates or deactivates an alarm. The write passes through the log, because
 * an active alarm refuses writes on all nodes (`../alarms.ts`). `definition.ts` explains the parts of an operation.
 */
import { AlarmAction, AlarmType } from '#proto/generated/messages.js';
import { int64Of } from '../../protobuf/index.js';
import { ALARM_FIELDS, alarmName, ALARMS_MAX, type Alarm } from '../alarms.js';
import * as text from '../text/json-fields.js';
import { refused } from '../refusal.js';
import type { WriteDefinition } from './definition.js';

export interface AlarmChange extends Alarm {
  readonly kind: 'alarm';
  readonly activates: boolean;
}

export interface AlarmResult {
  readonly kind: 'alarm';
  readonly revision: number;
  /**
   * True if the response lists the alarm. As in etcd, the alarm is listed if it is active before or after the change.
   */
  readonly isListed: boolean;
}

export const alarm: WriteDefinition<AlarmChange, AlarmResult, 'ChangeAlarm'> = {
  kind: 'alarm',
  parse: {
    ChangeAlarm({ action, memberID, alarm: type }) {
      const activates = action === AlarmAction.ACTIVATE;
      return activates || action === AlarmAction.DEACTIVATE
        ? { kind: 'alarm', activates, member: String(memberID), type }
        : refused('invalid', `the action is ${action}; send ACTIVATE or DEACTIVATE.`);
    },
  },

  authorize: (_, rights) => rights.requireRoot(),
  isAudited: () => true,
  action: ({ activates }) => (activates ? 'activate alarm' : 'deactivate alarm'),
  subject: ({ type, member }) => `${alarmName(type)} of member ${member}`,

  text: text.operation<AlarmChange>('alarm', { activates: text.flag('active'), ...ALARM_FIELDS }),
  describe: ({ activates, type, member }) =>
    `${activates ? 'activate' : 'deactivate'} the alarm ${alarmName(type)} of member ${member}`,

  *execute({ activates, member, type }, state) {
    const { revision } = state.keyspace;
    const otherAlarms = state.alarms.filter((each) => each.member !== member || each.type !== type);
    const wasActive = otherAlarms.length < state.alarms.length;
    if (!activates) {
      state.alarms = otherAlarms;
      return { kind: 'alarm', revision, isListed: wasActive };
    }
    if (type === AlarmType.NONE) return { kind: 'alarm', revision, isListed: false };
    if (otherAlarms.length >= ALARMS_MAX) {
      return refused('invalid', `${ALARMS_MAX} alarms are active; run: etcdctl alarm disarm`);
    }
    if (!wasActive) state.alarms = [...otherAlarms, { member, type }];
    return { kind: 'alarm', revision, isListed: true };
  },
  // For a retry, the session can store only numbers. So `isListed` becomes 1 or 0.
  remember: ({ revision, isListed }) => ({ revision, value: Number(isListed) }),
  recall: (_, { revision, value }) => ({ kind: 'alarm', revision, isListed: value === 1 }),
  respond: ({ revision, isListed }, change) => ({
    header: { revision },
    alarms: isListed ? [alarmMessage(change)] : [],
  }),
};

export function alarmMessage({ member, type }: Alarm) {
  return { memberID: int64Of(BigInt(member)), alarm: type };
}
