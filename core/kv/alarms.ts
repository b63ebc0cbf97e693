/**
 * etcd's alarms, NOSPACE and CORRUPT, which operators activate with `operations/alarm.ts`. Active alarms are part of
 * the replicated state, and refuse the same writes as in etcd. One further alarm marks a read-only cluster.
 */
import { AlarmType } from '#proto/generated/messages.js';
import { Malformed, readString } from './text/json-readers.js';
import * as text from './text/json-fields.js';
import { refused } from './refusal.js';
import type { Operation, Refused } from './types.js';
import { addsData } from './validation.js';

export interface Alarm {
  /** An unsigned 64-bit integer in decimal. As in etcd, this number need not be the id of a member. */
  readonly member: string;
  /** An `AlarmType`, or any other number of 32 bits. */
  readonly type: number;
}

/**
 * The cluster is read-only while this alarm is active. Its number is "RO" in ASCII. Only the leader enforces it
 * (services/leader/read-only.ts). No list of alarms has it, or `etcdctl alarm disarm` would open the cluster.
 */
export const READ_ONLY_ALARM: Alarm = { member: '0', type: 21_071 };

export const isReadOnlyAlarm = ({ member, type }: Alarm): boolean =>
  type === READ_ONLY_ALARM.type && member === READ_ONLY_ALARM.member;

/** The number of alarms is limited, because the first line of a snapshot lists them all. */
export const ALARMS_MAX = 512;

/** The JSON fields of an alarm, in the log and in a snapshot. */
export const ALARM_FIELDS: text.FieldCodecs<Alarm> = {
  member: {
    write: (member) => `"member":"${member}"`,
    read(json) {
      const member = readString(json, 'member');
      if (/^\d{1,20}$/.test(member) && BigInt(member) < 2n ** 64n) return member;
      throw new Malformed('has a "member" that is not an integer of 64 bits');
    },
  },
  type: text.integer('type'),
};

/** Returns the name in etcd's API, such as NOSPACE, or the number for an unknown type. */
export function alarmName(type: number): string {
  return Object.entries(AlarmType).find(([, each]) => each === type)?.[0] ?? String(type);
}

/** Returns the refusal if an alarm forbids this write, or null. Users, members and alarms can always be changed. */
export function checkAlarms(
  alarms: readonly Alarm[],
  operation: { readonly kind: string },
): Refused | null {
  const { kind } = operation;
  if (alarms.length === 0 || kind === 'auth' || kind === 'alarm' || kind === 'change-member')
    return null;
  const remedy = 'remove its cause, and run: etcdctl alarm disarm';
  if (alarms.some(({ type }) => type === AlarmType.CORRUPT)) {
    return refused('corrupt', `the alarm CORRUPT is active; ${remedy}`);
  }
  const grows = kind === 'grant' || kind === 'modify' || addsData(operation as Operation);
  return grows && alarms.some(({ type }) => type === AlarmType.NOSPACE)
    ? refused('no-space', `the alarm NOSPACE is active; ${remedy}`)
    : null;
}
