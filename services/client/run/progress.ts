/** Tells from the records of a rollout whether the store's settings have arrived. `relevo rollout` prints that. */
import {
  failureOf,
  goesFirst,
  hasChangedSince,
  isBehind,
  type MemberRecord,
  type Records,
  type Turn,
} from './records.js';
import type { Version } from './version.js';

/** The settings of all members' prefixes, at the revision of the records. */
export type Store = Pick<Version, 'tags' | 'writtenAt'>;

export interface MemberProgress {
  readonly id: string;
  readonly name: string;
  readonly state: MemberRecord['state'];
  /** `unseen`: it has not read the store's settings yet. `trial`: it runs them, but they are not good yet. */
  readonly step: 'unseen' | 'waiting' | 'turn' | 'trial' | 'done';
  /** Whether healthy members wait for it. */
  readonly isBlocking: boolean;
}

export interface Progress {
  readonly members: readonly MemberProgress[];
  /** The failure that stops the rollout. */
  readonly failed: (Turn & { readonly failure: string }) | null;
  /** It is true without members. */
  readonly isDone: boolean;
}

export function judgeProgress(records: Records, store: Store): Progress {
  const turn = records.turn.value;
  const failure = turn && failureOf(turn, records);
  const failed =
    turn && failure !== null && !hasChangedSince(turn, store) ? { ...turn, failure } : null;
  const all = Array.from(records.members, ([id, { value }]) => ({ id, record: value }));
  const healthy = all.filter(({ record }) => record.state === 'healthy');
  const isHeldUp = turn === null && healthy.some(({ record }) => isBehind(record, store.tags));

  const members = all.map(({ id, record }): MemberProgress => {
    const { name, state } = record;
    const hasTurn = turn?.member === id && failure === null;
    const hasSeen = !isBehind({ ...record, running: record.newest }, store.tags);
    // An unhealthy member that has seen the change is about to take its turn.
    const isBlocking = goesFirst(record, store.tags) ? !hasSeen : healthy.length === 1;
    const step = hasTurn ? 'turn' : stepOf(record, hasSeen, store);
    return { id, name, state, step, isBlocking: isHeldUp && state === 'unhealthy' && isBlocking };
  });
  return {
    members,
    failed,
    isDone: failed === null && members.every(({ step }) => step === 'done'),
  };
}

function stepOf(record: MemberRecord, hasSeen: boolean, store: Store): MemberProgress['step'] {
  if (isBehind(record, store.tags)) return hasSeen ? 'waiting' : 'unseen';
  return record.isGood ? 'done' : 'trial';
}
