/**
 * The types that the whole store shares: key-value pairs, operations, their results, and the changes that watches
 * receive. They follow etcd's messages (proto/etcd/rpc.proto), after `operations/` has parsed and checked those
 * messages.
 */
import type { RefusalCode } from '../api/errors.js';
import type { Int64 } from '../protobuf/index.js';

/** A string with one character for each byte, with codes 0 to 255. So `<` compares keys in the order of their bytes. */
export type ByteString = string;

/**
 * A range of keys. If `end` is null, the range is the single key. If `end` is '\0', the range is all keys from `key`
 * on. Otherwise `end` is the first key after the range.
 */
export interface KeyRange {
  readonly key: ByteString;
  readonly end: ByteString | null;
}

/** A signed 64-bit integer, as in etcd. */
export type LeaseId = Int64;
export const NO_LEASE = 0;

/** A key with its value: etcd's KeyValue. */
export interface Pair {
  readonly key: ByteString;
  readonly value: ByteString;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: LeaseId;
}

export type Put = {
  readonly kind: 'put';
  readonly key: ByteString;
  readonly value: ByteString;
  /** With `NO_LEASE`, the put detaches the key from its lease. */
  readonly lease: LeaseId;
  readonly prevKv: boolean;
  /**
   * With these flags, the key keeps its current value or its current lease. The put is refused if there is no such key.
   */
  readonly ignoreValue?: true;
  readonly ignoreLease?: true;
};
export type Range = KeyRange & {
  readonly kind: 'range';
  /** The maximum number of pairs, or 0 for no limit. */
  readonly limit: number;
  /** The revision to read, or 0 for the newest. */
  readonly revision: number;
  /**
   * The negative revision of a range in a transaction. As in etcd, the range reads the newest state, or is refused as
   * compacted.
   */
  readonly negativeRevision?: number;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  /** If this is absent, the order is etcd's NONE. */
  readonly sortOrder?: 'ascend' | 'descend';
  /** If this is absent, the pairs are sorted by key. */
  readonly sortTarget?: 'version' | 'create' | 'mod' | 'value';
  /** Pairs outside these bounds are left out, but `count` includes them. An unset bound is absent, not 0. */
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
  /**
   * True if the range may read a compacted revision that is still in memory (`history.ts`). This flag never enters the
   * log.
   */
  readonly isHeld?: true;
  /** After a failover, this says how much of the response another node has already sent. */
  readonly progress?: RangeProgress;
  /** The node serves the range only if this revision is part of its history. */
  readonly seen?: SeenRevision | undefined;
};
/** How far a long range was sent. Any node that still has the revision can continue from here. */
export interface RangeProgress {
  /** The revision of the store when the range began. */
  readonly revision: number;
  /** The key to continue with. For a sorted or filtered range, this is the last key that was sent, if any. */
  readonly nextKey: ByteString;
  readonly messages: number;
  /** The number of pairs that were sent. */
  readonly sent: number;
  /** The number of keys that were counted; more than `sent` if `limit` or `countOnly` leaves pairs out. */
  readonly counted: number;
  /** The number of keys in the whole range, or null if that number is not known before the end. */
  readonly count: number | null;
}
export type Delete = KeyRange & { readonly kind: 'delete'; readonly prevKv: boolean };
export type Compare = KeyRange & {
  readonly result: 'equal' | 'greater' | 'less' | 'not-equal';
} & (
    | { readonly target: keyof typeof TARGET_FIELDS; readonly number: Int64 }
    | { readonly target: 'value'; readonly value: ByteString }
  );
/** For each numeric target of a compare or a sort, the name of its field in a pair and in etcd's message Compare. */
export const TARGET_FIELDS = {
  version: 'version',
  create: 'createRevision',
  mod: 'modRevision',
  lease: 'lease',
} as const;
export type Txn = {
  readonly kind: 'txn';
  readonly compares: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
};
/** What a transaction may contain. */
export type Operation = Put | Range | Delete | Txn;

/** The position in this list is the number in etcd's enum Permission.Type. */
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

/** A change of users or roles (`auth/auth.ts`). Fields that the change does not need are empty. */
export interface AuthChange {
  readonly kind: 'auth';
  readonly change: (typeof AUTH_CHANGES)[number];
  readonly user: string;
  readonly role: string;
  /** The bcrypt hash of the new password. If the hash is empty, the user can't log in with a password. */
  readonly verifier: string;
  /** For `revoke-permission`, only the permission's range counts. */
  readonly permission: Permission | null;
}

/** Begins a login. Only the leader proposes this command, after checking the password. */
export interface LogIn {
  readonly kind: 'login';
  readonly user: string;
  /** The digest of the token. */
  readonly digest: string;
  /**
   * The auth revision, which counts changes of users and roles, when the password was checked. The login is refused if
   * the password is newer.
   */
  readonly checkedAt: number;
}

export interface LeaseView {
  readonly lease: LeaseId;
  /** The time to live, in seconds. */
  readonly ttl: number;
  /** The log index of the grant, or 1 for a lease from a backup. This index distinguishes two grants of the same id. */
  readonly granted: number;
}

/** A result omits its pairs if they are too large, or if the result answers a retry (`sessions/outline.ts`). */
type MayOmitPairs = { readonly pairsOmitted?: true };

export type PutResult = MayOmitPairs & {
  readonly kind: 'put';
  readonly revision: number;
  readonly previous: Pair | null;
};
export type RangeResult = MayOmitPairs & {
  readonly kind: 'range';
  /** The revision of the store at the time of the read. */
  readonly revision: number;
  readonly pairs: readonly Pair[];
  readonly more: boolean;
  readonly count: number;
};
export type DeleteResult = MayOmitPairs & {
  readonly kind: 'delete';
  readonly revision: number;
  readonly deleted: number;
  readonly previous: readonly Pair[];
};
export type TxnResult = MayOmitPairs & {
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
  /** The index of the entry that opened the session. */
  readonly opened: number;
  /** The log index of the session's last write, or of the entry that opened the session. */
  readonly lastActivity: number;
  /** The only caller that may use the session, such as `user:ada` or `proxy`. A session without a user has no owner. */
  readonly owner?: string | undefined;
}

export type Watch = KeyRange & {
  readonly kind: 'watch';
  /** The position of the first change to send, or null to start with the next change. */
  readonly from: HistoryPosition | null;
  /** True if another node has begun the watch, and served it up to `from`. */
  readonly isResumed: boolean;
  /** The node serves the watch only if this revision is part of its history. */
  readonly seen?: SeenRevision | undefined;
  /** Whether to send puts, and whether to send deletions. */
  readonly puts: boolean;
  readonly deletes: boolean;
  /** True if each change is sent with the previous pair. */
  readonly previous: boolean;
};

/** One message of a watch. */
export interface WatchResult {
  readonly kind: 'watch';
  /** All changes up to this revision were sent. With `isPartial`, some changes of this revision still follow. */
  readonly revision: number;
  readonly changes: readonly Change[];
  /** True if the next message has more changes of `revision`. */
  readonly isPartial: boolean;
  /** If a compaction has ended the watch: the oldest revision at which a watch can start. Otherwise 0. */
  readonly oldest: number;
}

/** One change of the history, as a watch receives it. */
export interface Change {
  /** The pair after the change. A deletion has version 0, and only its key and its revision have a meaning. */
  readonly pair: Pair;
  /** The pair before the change, or null if the key did not exist, or if that pair is compacted. */
  readonly previous: Pair | null;
}

/**
 * A position in the history, directly before the change of `key` at `revision` and `sub`. That change need not exist.
 * The history is ordered by revision, sub-revision and key, so the changes of a transaction have the order of its
 * operations.
 */
export interface HistoryPosition {
  readonly revision: number;
  /** The sub-revision: how many changes the earlier operations of the transaction have made. */
  readonly sub: number;
  /** The empty key stands before all changes of the sub-revision. */
  readonly key: ByteString;
}

export interface HistoryChange extends Change {
  readonly sub: number;
}

export interface ChangesRead {
  readonly changes: readonly HistoryChange[];
  /**
   * The position at which the next read continues. After the last change, this position is the start of the next
   * revision.
   */
  readonly next: HistoryPosition;
}

/**
 * A revision that a client has seen, and the id of the leadership that made this revision (`epoch.ts`), or 0 if
 * unknown.
 */
export interface SeenRevision {
  readonly seenRevision: number;
  readonly seenEpoch: number;
}
