/**
 * The records of a rollout, which are ordinary keys below its prefix, and what they mean. The members and `relevo
 * rollout` share these rules. No record has a value or its hash, because values may be secrets.
 */
import type { ProgramState } from './supervisor.js';
import { haveSameTags, withTagsOf, type Label, type Tags, type Version } from './version.js';

/** It has the member's lease. */
export interface MemberRecord {
  /** For people. The id in the record's key is new for each process. */
  readonly name: string;
  readonly state: ProgramState;
  readonly running: Tags;
  /** Whether `running` has passed its trial here. */
  readonly isGood: boolean;
  /** The newest settings that the member has seen. */
  readonly newest: Tags;
}

/** It is written before the turn begins, and has no lease. So it is still there if the change has killed the host. */
export interface Turn extends Label {
  /** The id of the member. */
  readonly member: string;
  readonly name: string;
  readonly lastGood: Label | null;
  /** If the member was not healthy before, its failure may have a cause of its own. */
  readonly wasHealthy: boolean;
  /** What has happened to the member, such as `has failed with status 1`. It is null while the turn runs. */
  readonly failure: string | null;
}

export interface Stored<Value> {
  readonly value: Value;
  /** The revision of its last change, or 0 if the key does not exist. */
  readonly revision: number;
}

/** All records at one revision. */
export interface Records {
  readonly revision: number;
  readonly members: ReadonlyMap<string, Stored<MemberRecord>>;
  /** A turn that has ended well is overwritten by null. A deleted key would look like one that no turn has used. */
  readonly turn: Stored<Turn | null>;
  /** The last version that a member has proved, for each way of turning keys into variables. */
  readonly proofs: ReadonlyMap<string, Stored<Label | null>>;
}

/** Why the turn has failed, or null if it runs. A turn whose member is gone has ended without good settings. */
export function failureOf(turn: Turn, { members }: Records): string | null {
  return turn.failure ?? (members.has(turn.member) ? null : 'has vanished during its turn');
}

/**
 * Whether these settings have changed since the turn. They must have been read together with it. A member may have
 * other prefixes than the turn, and then has only the revisions of its keys.
 */
export function hasChangedSince(turn: Turn, now: Pick<Version, 'tags' | 'writtenAt'>): boolean {
  return now.writtenAt > turn.revision || !haveSameTags(turn.tags, withTagsOf(turn.tags, now.tags));
}

/** Whether the member runs other settings than the store has. `store` need not have each of its prefixes. */
export function isBehind({ running, newest }: MemberRecord, store: Tags): boolean {
  return !haveSameTags(running, withTagsOf(newest, store));
}

/** The change may be the repair of an unhealthy member, and its restart costs nothing. */
export const goesFirst = (member: MemberRecord, store: Tags): boolean =>
  member.state === 'unhealthy' && isBehind(member, store);
