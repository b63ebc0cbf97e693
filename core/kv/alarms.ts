/** The alarms that operators have activated. They are part of the replicated state, and refuse the same writes as in etcd. */
import { AlarmType } from '../../proto/generated/messages.js';
import { Malformed, textMember } from './text/json-members.js';
import * as text from './text/json-fields.js';
import { refused } from './refusal.js';
import type { Operation, Refused } from './types.js';
import { addsData } from './validation.js';

export interface Alarm {
  /** Any number of 64 bits without a sign, in decimal. As in etcd, it need not be the id of a member. */
  readonly member: string;
  /** An `AlarmType`, or any other number of 32 bits. */
  readonly type: number;
}

/** All alarms are in the first line of a snapshot. */
export const ALARMS_MAX = 512;

export const ALARM_FIELDS: text.TextFields<Alarm> = {
  member: {
    write: (member) => `"member":"${member}"`,
    read(members) {
      const member = textMember(members, 'member');
      if (/^\d{1,20}$/.test(member) && BigInt(member) < 2n ** 64n) return member;
      throw new Malformed('has a "member" that is no integer of 64 bits');
    },
  },
  type: text.integer('type'),
};

export const ALARMS_TEXT = text.list('alarms', text.record(ALARM_FIELDS));

/** The name in etcd's API, such as NOSPACE; the number if it has none. */
export function alarmName(type: number): string {
  return Object.entries(AlarmType).find(([, each]) => each === type)?.[0] ?? String(type);
}

/** Why an alarm refuses this write, or null. Users, roles and alarms can always be changed. */
export function alarmProblem(
  alarms: readonly Alarm[],
  operation: { readonly kind: string },
): Refused | null {
  const { kind } = operation;
  if (alarms.length === 0 || kind === 'auth' || kind === 'alarm') return null;
  const remedy = 'remove its cause, and run: etcdctl alarm disarm';
  if (alarms.some(({ type }) => type === AlarmType.CORRUPT)) {
    return refused('corrupt', `the alarm CORRUPT is active; ${remedy}`);
  }
  const grows = kind === 'grant' || addsData(operation as Operation);
  return grows && alarms.some(({ type }) => type === AlarmType.NOSPACE)
    ? refused('no-space', `the alarm NOSPACE is active; ${remedy}`)
    : null;
}
