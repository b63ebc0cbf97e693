/**
 * The write behind etcd's `Alarm` call: it activates or deactivates an alarm. The write passes through the log, because
 * an active alarm refuses writes on all nodes (`../alarms.ts`). `SetReadOnly` is the same write, for one fixed alarm.
 * `definition.ts` explains the parts of an operation.
 */
import { AlarmAction, AlarmType } from '#proto/generated/messages.js';
import { int64Of } from '../../protobuf/index.js';
import {
  ALARM_FIELDS,
  alarmName,
  ALARMS_MAX,
  isReadOnlyAlarm,
  READ_ONLY_ALARM,
  type Alarm,
} from '../alarms.js';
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

export const alarm: WriteDefinition<AlarmChange, AlarmResult, 'ChangeAlarm' | 'SetReadOnly'> = {
  kind: 'alarm',
  parse: {
    ChangeAlarm({ action, memberID, alarm: type }) {
      const activates = action === AlarmAction.ACTIVATE;
      return activates || action === AlarmAction.DEACTIVATE
        ? { kind: 'alarm', activates, member: String(memberID), type }
        : refused('invalid', `the action is ${action}; send ACTIVATE or DEACTIVATE.`);
    },
    SetReadOnly: ({ isReadOnly }) => ({ kind: 'alarm', activates: isReadOnly, ...READ_ONLY_ALARM }),
  },

  authorize: (_, rights) => rights.requireRoot(),
  isAudited: () => true,
  action(change) {
    if (isReadOnlyAlarm(change)) return describeReadOnly(change);
    return change.activates ? 'activate alarm' : 'deactivate alarm';
  },
  subject: (change) => (isReadOnlyAlarm(change) ? '' : describeAlarm(change)),

  text: text.operation<AlarmChange>('alarm', { activates: text.flag('active'), ...ALARM_FIELDS }),
  describe: (change) =>
    isReadOnlyAlarm(change)
      ? describeReadOnly(change)
      : `${change.activates ? 'activate' : 'deactivate'} the alarm ${describeAlarm(change)}`,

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

/** Whether the operation closes the cluster for writes, or opens it. */
export function isReadOnlyChange(operation: { readonly kind: string }): operation is AlarmChange {
  return operation.kind === 'alarm' && isReadOnlyAlarm(operation as AlarmChange);
}

function describeAlarm({ type, member }: Alarm): string {
  return `${alarmName(type)} of member ${member}`;
}

function describeReadOnly({ activates }: AlarmChange): string {
  return `read-only ${activates ? 'on' : 'off'}`;
}

export function alarmMessage({ member, type }: Alarm) {
  return { memberID: int64Of(BigInt(member)), alarm: type };
}
