import type { RefusalCode } from '../api/errors.js';
import type { Int64 } from '../protobuf/index.js';

/**
 * The types of the replicated state. A byte-string has one character for each byte, with codes 0 to 255. So `<`
 * compares by bytes, and a million small values use little memory.
 */
export type ByteString = string;

/**
 * A range of keys. If `end` is null, it is the single key. If `end` is '\0', it is all keys from `key` on. Otherwise
 * `end` is the first key after the range.
 */
export interface KeyRange {
  readonly key: ByteString;
  readonly end: ByteString | null;
}

/** Any 64 bits, with a sign, as in etcd; 0: no lease. */
export type LeaseId = Int64;

export interface Pair {
  readonly key: ByteString;
  readonly value: ByteString;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** 0 if the pair has no lease. */
  readonly lease: LeaseId;
}

export type Put = {
  readonly kind: 'put';
  readonly key: ByteString;
  readonly value: ByteString;
  /** 0: none, so a key that has a lease is detached from it. */
  readonly lease: LeaseId;
  readonly prevKv: boolean;
  /** The key keeps the value, or the lease, that it has. The put is refused if there is no such key. */
  readonly ignoreValue?: true;
  readonly ignoreLease?: true;
};
export type Range = KeyRange & {
  readonly kind: 'range';
  /** Maximum number of pairs; 0 for no limit. */
  readonly limit: number;
  /** Read the state at this revision; 0 for the newest. */
  readonly revision: number;
  /** In a transaction: the request had this revision below 0. It reads the newest, unless etcd would take it for compacted. */
  readonly negativeRevision?: number;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  /** Absent: etcd's NONE. */
  readonly sortOrder?: 'ascend' | 'descend';
  /** Absent: by key. */
  readonly sortTarget?: 'version' | 'create' | 'mod' | 'value';
  /** Pairs outside these bounds are left out, but `count` has them. A bound is never 0. */
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
  /** It may read a compacted revision that is still in memory. Never in the log, because replicas differ in that. */
  readonly isHeld?: true;
  /** Set if another node has sent the first part of the answer: what it sent. */
  readonly progress?: RangeProgress;
  /** The state must have this in its history. */
  readonly seen?: SeenRevision | undefined;
};
/** How far a long range was sent. Any node that still has the revision can continue from here. */
export interface RangeProgress {
  /** The revision of the store when the range began. */
  readonly revision: number;
  /** The key to continue with. With an order or filters: the key of the last pair that was sent, if there is one. */
  readonly nextKey: ByteString;
  /** The number of messages that were sent. */
  readonly messages: number;
  /** The number of pairs that were sent. */
  readonly sent: number;
  /** The number of keys that were counted; more than `sent` if `limit` or `countOnly` leaves pairs out. */
  readonly counted: number;
  /** The number of keys in the whole range; null if it is not known before the end. */
  readonly count: number | null;
}
export type Delete = KeyRange & { readonly kind: 'delete'; readonly prevKv: boolean };
export type Compare = KeyRange & {
  readonly result: 'equal' | 'greater' | 'less' | 'not-equal';
} & (
    | { readonly target: 'version' | 'create' | 'mod' | 'lease'; readonly number: Int64 }
    | { readonly target: 'value'; readonly value: ByteString }
  );
export type Txn = {
  readonly kind: 'txn';
  readonly compares: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
};
/** What a transaction may contain. */
export type Operation = Put | Range | Delete | Txn;

/** In the order of etcd's enum. */
export const ACCESSES = ['read', 'write', 'read-write'] as const;
export type Access = (typeof ACCESSES)[number];
export interface Permission extends KeyRange {
  readonly access: Access;
}

export const AUTH_CHANGES = [
  'enable',
  'disable',
  'add-user',
  'remove-user',
  'set-password',
  'grant-role',
  'revoke-role',
  'add-role',
  'remove-role',
  'grant-permission',
  'revoke-permission',
] as const;

/** Changes users and roles (`auth.ts`). Members that the change does not need are empty. */
export interface AuthChange {
  readonly kind: 'auth';
  readonly change: (typeof AUTH_CHANGES)[number];
  readonly user: string;
  readonly role: string;
  /** The bcrypt hash of the new password; empty: the user can't log in with one. */
  readonly verifier: string;
  /** For `revoke-permission`, only its range counts. */
  readonly permission: Permission | null;
}

/** Begins a login. Only the leader proposes it, after it has checked the password. */
export interface LogIn {
  readonly kind: 'login';
  readonly user: string;
  /** The digest of the token. */
  readonly digest: string;
  /** The revision of the users when the password was checked. The login is refused if the password is newer. */
  readonly checkedAt: number;
}

/** Users and roles, as far as the one who asks may see them; sorted by name. */
export interface AuthView {
  readonly enabled: boolean;
  readonly revision: number;
  /** It contains all users and roles: whoever asks has the role root, or authentication is not enabled. */
  readonly all: boolean;
  readonly users: readonly {
    readonly name: string;
    readonly roles: readonly string[];
    readonly hasPassword: boolean;
    /** Empty unless it was asked for, for a backup. */
    readonly verifier: string;
  }[];
  readonly roles: readonly {
    readonly name: string;
    readonly permissions: readonly Permission[];
  }[];
}

export interface LeaseView {
  readonly lease: LeaseId;
  /** The time to live, in seconds. */
  readonly ttl: number;
  /**
   * The index of the log entry that granted it. After an end and another grant, the same id has another index. It is 1
   * for leases of a backup.
   */
  readonly granted: number;
}

/**
 * `readGone` is set if data that the write has read is missing in the answer, because it is too large, or because it
 * was compacted before the write was repeated.
 */
type Recalled = { readonly readGone?: true };

export type PutResult = Recalled & {
  readonly kind: 'put';
  readonly revision: number;
  readonly previous: Pair | null;
};
export type RangeResult = Recalled & {
  readonly kind: 'range';
  /** The revision of the store at the time of the read. */
  readonly revision: number;
  readonly pairs: readonly Pair[];
  readonly more: boolean;
  readonly count: number;
};
export type DeleteResult = Recalled & {
  readonly kind: 'delete';
  readonly revision: number;
  readonly deleted: number;
  readonly previous: readonly Pair[];
};
export type TxnResult = Recalled & {
  readonly kind: 'txn';
  readonly revision: number;
  readonly succeeded: boolean;
  readonly results: readonly OperationResult[];
};
export type OperationResult = PutResult | RangeResult | DeleteResult | TxnResult;
export type { RefusalCode };

export interface Refused {
  readonly kind: 'refused';
  readonly code: RefusalCode;
  /** Names the thing, the value, and what to do next. */
  readonly message: string;
}

export interface SessionView {
  readonly session: number;
  /** The index of the entry that opened it. */
  readonly opened: number;
  /** The index of its last write in the log, or of its opening. */
  readonly lastActivity: number;
  /** Its only user, such as `user:ada` or `proxy`; absent: it was opened without a user. */
  readonly owner?: string | undefined;
}

/** What a watch sends: the changes of these keys. */
export type Watch = KeyRange & {
  readonly kind: 'watch';
  /** The first change to send; null: the next one that happens. */
  readonly from: HistoryPosition | null;
  /** Another node has begun the watch, and served it up to `from`. */
  readonly isResumed: boolean;
  /** The state must have this in its history. */
  readonly seen?: SeenRevision | undefined;
  readonly puts: boolean;
  readonly deletes: boolean;
  /** Send the pairs before the changes as well. */
  readonly previous: boolean;
};

/** One message of a watch. */
export interface WatchResult {
  readonly kind: 'watch';
  /** All changes up to this revision were sent, or all but some of this revision (`isPartial`). */
  readonly revision: number;
  readonly changes: readonly Change[];
  /** The next message has more changes of `revision`. */
  readonly isPartial: boolean;
  /** Not 0: the watch has ended, because its next change is compacted. This is the oldest revision that it could start at. */
  readonly oldest: number;
}

/** One change of the history, as a watch receives it. */
export interface Change {
  /** The pair after the change. A deletion has version 0, and only its key and its revision have a meaning. */
  readonly pair: Pair;
  /** The pair before the change; null if there was none, or if it is compacted. */
  readonly previous: Pair | null;
}

/**
 * A place in the history: before the change of `key` at `revision` and `sub`, or before the first change after that. The history is
 * ordered by these three, so the changes of a transaction have the order of its operations.
 */
export interface HistoryPosition {
  readonly revision: number;
  /** The sub-revision: how many changes the earlier operations of the transaction have made. */
  readonly sub: number;
  /** Empty: before all changes of the sub-revision. */
  readonly key: ByteString;
}

export interface HistoryChange extends Change {
  readonly sub: number;
}

export interface ChangesRead {
  /** In the order of the history. */
  readonly changes: readonly HistoryChange[];
  /** Where to go on. After the last change, this is the start of the next revision. */
  readonly next: HistoryPosition;
}

/** A revision that a client has seen, and the epoch in which it was made (`epoch.ts`); epoch 0: unknown. */
export interface SeenRevision {
  readonly seenRevision: number;
  readonly seenEpoch: number;
}
