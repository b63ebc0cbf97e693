/**
 * The library's public types. Keys and values are passed as text (UTF-8) or bytes. They are returned as Buffers,
 * and also as text. Failures are `RelevoError`.
 */

import type { RelevoError } from './error.js';
import type { Addresses } from './session/addresses.js';

/** Text is encoded as UTF-8. */
export type Data = string | Uint8Array;

/** A value to write. A number is written as its decimal text. */
export type Value = Data | number;

/**
 * The id of a lease: a signed 64-bit integer, as in etcd. The library returns a number if that is exact, and otherwise
 * a bigint. So `===` compares the ids that it returns.
 */
export type LeaseId = number | bigint;

/**
 * The PEM files of this client: a directory (made by `relevo certs`, or a Kubernetes secret), or single files. Changed
 * files are reloaded while the client runs.
 */
export type TlsFiles =
  | { readonly directory: string }
  | {
      /** The CA certificates that verify the proxies. Default: the root CAs of Node.js. */
      readonly authority?: string | null | undefined;
      /** The certificate of this client, followed by its intermediates. Default: none. */
      readonly certificate?: string | null | undefined;
      /** Default: the key in `certificate`. */
      readonly key?: string | null | undefined;
    };

/** The options of `new Relevo`. */
export interface ClientOptions {
  /** The default timeout of a call, in milliseconds. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  /** Identifies this client in the logs of the server. Default: `relevo client`. */
  readonly name?: string | undefined;
  /** The id or the name of the cluster that must answer. If it is left out, any cluster may answer. */
  readonly clusterId?: string | undefined;
  /** The files for TLS. Without this option, only endpoints with `https://` are encrypted. */
  readonly tls?: TlsFiles | undefined;
  /**
   * Allows connections without TLS to other machines. Anyone on the network path can then read and change the data.
   * Default: false.
   */
  readonly plaintext?: boolean | undefined;
  /** The user of all requests. Needed if the cluster has authentication enabled. */
  readonly user?: User | undefined;
  /**
   * Keeps the client with its proxies. By default, it uses a node while all of them are gone, silent, stopping or cut
   * off. Default: false.
   */
  readonly proxyOnly?: boolean | undefined;
  /**
   * The `host:port` of nodes, as the last resort until a proxy has named its own.
   *
   * @internal
   */
  readonly nodes?: readonly string[] | undefined;
  /**
   * What the caller knows about the cluster. It replaces `proxyOnly` and `nodes`, and the client adds to it.
   *
   * @internal
   */
  readonly knownAddresses?: Addresses | undefined;
}

/** The options of {@link Relevo.connect}. */
export interface ConnectOptions extends ClientOptions {
  /** Cancels the wait for the connection and the login. It has no effect once `connect` has returned. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * A `linearizable` read (the default) sees every write that was acknowledged before it. A `stale` read gets the state
 * of the node that answers. That state may be old, even older than in the previous read, but it is available without a
 * leader.
 */
export type Consistency = 'linearizable' | 'stale';

/** The name and the password with which a client logs in. */
export interface User {
  readonly name: string;
  readonly password: string;
}

/** Limits how long a call may take. */
export interface CallOptions {
  /**
   * The call fails after this many milliseconds. The outcome of the error says whether the call may have taken effect.
   * Default: the client's `timeoutMs`, which is 30,000 unless you set it. It must be above 0, and at most 24 days.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Ends the call like a timeout, with the code `cancelled`. If the signal is aborted before the call, nothing is sent.
   */
  readonly signal?: AbortSignal | undefined;
}

/** Chooses which state a read sees. */
export interface ReadOptions extends CallOptions {
  /** Default: `linearizable`. */
  readonly consistency?: Consistency | undefined;
  /**
   * The answer comes from at least this revision. With `stale`, a client then reads its own writes also at
   * another proxy or node.
   */
  readonly minRevision?: number | undefined;
  /** Reads the state at this revision. The default, 0, is the current state. */
  readonly revision?: number | undefined;
}

/** Controls how a write is retried. */
export interface WriteOptions extends CallOptions {
  /**
   * The id of a write whose outcome was unknown; see `RelevoError.requestId`. The call repeats
   * this write, which happens at most once, and returns its answer. The operation must be the same.
   */
  readonly requestId?: string | undefined;
  /**
   * Sends the write without a session. If the connection breaks, the outcome is unknown, and no retry is safe. Default:
   * false.
   */
  readonly once?: boolean | undefined;
}

/** The options of a write that a lock can guard. */
export interface GuardedOptions extends WriteOptions {
  /** Writes only while this lock is held. Otherwise the call rejects with the code `not-owner`. */
  readonly lock?: { readonly isOwner: Compare } | undefined;
}

/**
 * With neither `ttl` nor `lease`, `put` makes the key permanent. All other writes keep its lease,
 * and so its remaining time.
 */
export interface ModifyOptions extends GuardedOptions {
  /** Deletes the key after this many seconds, such as 2.5. `increment` sets it only if the key does not expire yet. */
  readonly ttl?: number | undefined;
  /** Attaches the key to this lease: the key is deleted when the lease ends. */
  readonly lease?: LeaseId | undefined;
}

/** The options of {@link Relevo.put}. Without `ttl`, `lease` or `keepLease`, the key becomes permanent. */
export interface PutOptions extends ModifyOptions {
  /** The key keeps the lease that it has. The call is refused if the key does not exist. Default: false. */
  readonly keepLease?: boolean | undefined;
  /** Return the previous pair. Default: false. */
  readonly returnPrevious?: boolean | undefined;
}

/**
 * The timeout and the signal apply to the whole update, with all its attempts.
 *
 * @interface
 */
export type UpdateOptions = Omit<ModifyOptions, 'requestId' | 'once'>;

/** The options of {@link Relevo.delete}. */
export interface DeleteOptions extends GuardedOptions {
  /** Return the deleted pairs. Default: false. */
  readonly returnPrevious?: boolean | undefined;
}

/**
 * Selects one key; the keys from `key` up to, but not including, `end`; the keys with a prefix; or all keys. The end
 * `'\0'` means up to the last key of the store, or of the namespace.
 */
export type KeySelector =
  | { readonly key: Data; readonly end?: Data }
  | { readonly prefix: Data }
  | { readonly all: true };

/** Chooses which pairs a range returns, and their order. */
export interface RangeView {
  /** The maximum number of pairs. The default, 0, means no limit. */
  readonly limit?: number | undefined;
  /** Leaves out the values. Default: false. */
  readonly keysOnly?: boolean | undefined;
  /** Returns `count`, but no pairs. Default: false. */
  readonly countOnly?: boolean | undefined;
  /** The default is `key`. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value' | undefined;
  /** Reverses the order. Default: false. */
  readonly descending?: boolean | undefined;
  /** Leaves out the keys that were created after this revision. `count` still includes them. */
  readonly maxCreateRevision?: number | undefined;
}

/** The options of {@link Relevo.range}. */
export interface RangeOptions extends ReadOptions, RangeView {
  /**
   * Gets the pairs in parts as they arrive, so that a range of any size needs little memory. The result then has no
   * pairs. If the function returns a promise, the next part waits for that promise, and the node reads no further. An
   * error ends the call.
   */
  readonly onPart?: ((part: RangePart) => void | Promise<void>) | undefined;
}

/** The options of {@link Relevo.watch}. */
export interface WatchOptions {
  /**
   * The first revision whose changes you want; the default is the next revision. With the revision of a read plus 1,
   * you miss no change after that read.
   */
  readonly from?: number | undefined;
  /** Also return the pairs before the changes. Default: false. */
  readonly previous?: boolean | undefined;
  /** Returns only this kind of change. Default: both kinds. */
  readonly only?: 'puts' | 'deletes' | undefined;
  /** Ends the watch. */
  readonly signal?: AbortSignal | undefined;
}

/** A batch of changes of the watched keys, in order. */
export interface Changes {
  /** You have all changes up to this revision. To resume after a restart, watch from the next revision. */
  readonly revision: number;
  /** The list is empty in the first message, and in the progress messages of an idle watch (every few seconds). */
  readonly changes: readonly Change[];
  /** True if more changes of the same revision follow. That happens only after a large deletion. */
  readonly isPartial: boolean;
}

/** One change of one key. It prints like a `Pair`. */
export type Change = {
  readonly key: Buffer;
  /** The key as text. Bytes that are not UTF-8 become U+FFFD, so use `key` for a binary key. */
  readonly keyText: string;
  /** The revision of this change. */
  readonly revision: number;
  /** The pair before this change, or null for a new key. A watch sets it only with the option `previous`. */
  readonly previous: Pair | null;
  /** The kind and the key, such as `put jobs/1`. */
  toString(): string;
} & (
  | { readonly kind: 'put'; readonly pair: Pair; readonly text: string }
  | { readonly kind: 'delete'; readonly text?: undefined }
);

/** The options of {@link Relevo.history}. */
export interface HistoryOptions extends CallOptions {
  /** The first revision whose changes you want. Default: as far back as possible. */
  readonly from?: number | undefined;
  /** Return only the newest changes, at most this many. Default 1,000. */
  readonly limit?: number | undefined;
}

/** What happened to one key. */
export interface KeyHistory {
  /** The history is complete up to this revision. For later changes, read the history `from` the next revision. */
  readonly revision: number;
  /**
   * The history is complete from this revision on. If this revision is later than you wanted, older changes are
   * compacted. `changes` then begins with the last put before this revision, if the key existed.
   */
  readonly from: number;
  /** The changes in order, the newest last. `previous` is always null. */
  readonly changes: readonly Change[];
  /** The number of older changes that `limit` left out. */
  readonly omitted: number;
}

/** Names a revision for `describeRevisions`. A `Change` has these fields. */
export interface RevisionKey {
  readonly revision: number;
  /**
   * A key that the revision has changed, with the prefix of its namespace.
   * You learn the user only with such a key, and only if you may read that key.
   */
  readonly key?: Data;
}

/** When a revision was written, and by whom. */
export interface RevisionStamp {
  readonly revision: number;
  /** The time by the leader's clock. Null if the time is unknown, as for a compacted revision. */
  readonly time: Date | null;
  /**
   * The user who wrote the revision. Null if authentication was disabled, or if a lease's expiry caused the revision.
   */
  readonly user: string | null;
}

/** The result of {@link Relevo.describeRevisions}. */
export interface RevisionStamps {
  /** The newest revision. */
  readonly revision: number;
  /** The oldest revision that can be read. */
  readonly oldest: number;
  /** One stamp for each requested revision, in the order of the request. */
  readonly stamps: readonly RevisionStamp[];
}

/** Some pairs of a range, in order. All parts have the same revision. */
export interface RangePart {
  readonly pairs: readonly Pair[];
  readonly revision: number;
  /** The number of keys in the whole range. It is exact in the last part, and may be too low in earlier parts. */
  readonly count: number;
  /** True if the answer starts, or starts again because its node was lost. All earlier parts must be discarded. */
  readonly isFirst: boolean;
}

/**
 * A key-value pair at one revision. `key` and `value` are bytes, so compare `keyText` and `text` with a string.
 * `console.log` shows these two, or the bytes if they are not UTF-8.
 *
 * `JSON.stringify` writes `key` and `value` as text. It writes bytes that are not UTF-8 in base64, as `key64` and
 * `value64`.
 */
export interface Pair {
  readonly key: Buffer;
  /** The value is empty if the range was read with `keysOnly`. */
  readonly value: Buffer;
  /** The key as text. Bytes that are not UTF-8 become U+FFFD, so use `key` for a binary key. */
  readonly keyText: string;
  /** The value as text, like `keyText`. Decoded on each access. */
  readonly text: string;
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The revision that last changed the key. */
  readonly modRevision: number;
  /** The number of changes since the key was created; 1 for a new key. */
  readonly version: number;
  /** The lease of the key, or 0 if it is permanent. With a `ttl`, this id stands for the deadline. */
  readonly lease: LeaseId;
  /**
   * When the key's `ttl` ends, by the leader's clock. It is null without a `ttl`, for a `ttl` in front of etcd, and
   * in a range with `keysOnly`.
   */
  readonly expiresAt: Date | null;
  /** Parses the value. Throws a `SyntaxError` that names the key. */
  json(): unknown;
  /** The same as `value.toString()`. */
  toString(): string;
}

/** How a call was answered. */
export interface Served {
  /** The revision of the store when the call was carried out, also if the call has read an older `revision`. */
  readonly revision: number;
  /** The id of the node that answered. */
  readonly servedBy: number;
  /** False for a stale read. */
  readonly linearizable: boolean;
}

/** The fields that the result of every write has. */
export interface Written extends Served {
  /** The request id (`session:sequence`); empty for a read-only transaction. */
  readonly requestId: string;
  /**
   * True if the write was done, but the pairs that it read (previous pairs, ranges of a transaction) are missing. After
   * a retry, or for a large response, the library reads these pairs separately. That read has failed, for example by a
   * timeout, or the pairs were compacted. An empty range in such a result does not mean that its keys do not exist.
   */
  readonly pairsOmitted?: true;
}

/** The result of {@link Relevo.put}. */
export interface PutResult extends Written {
  /** The pair before the write. It is set only with `returnPrevious`, and only if the key existed. */
  readonly previous?: Pair;
}

/** A lease, with its id. */
export interface Lease {
  readonly lease: LeaseId;
  /** The granted time to live, in seconds. */
  readonly ttl: number;
}

/** The options of {@link Leases.grant}. */
export interface GrantOptions extends WriteOptions {
  /** The id of the new lease. With the default, 0, the cluster chooses the id. */
  readonly lease?: LeaseId | undefined;
}

/** `ttl` may be longer than requested, because a lease must outlive an election. */
export interface LeaseGranted extends Written, Lease {}

/** The result of {@link Leases.timeToLive}. */
export interface LeaseStatus {
  readonly lease: LeaseId;
  /** The seconds that are left. */
  readonly ttl: number;
  /** The time to live with which the lease was granted, in seconds. */
  readonly grantedTtl: number;
  /** The keys of the lease. The list is empty without the option `keys`. */
  readonly keys: readonly Buffer[];
}

/** A lease that this client keeps alive. */
export interface KeptAlive extends Disposable {
  /** Stops the keep-alives. The lease then lives for the rest of its time. */
  stop(): void;
  /**
   * Resolves with null after `stop`, and with an error if the lease is lost: the lease has ended, or its time to live
   * passed without an answer to a keep-alive. The promise never rejects.
   */
  readonly ended: Promise<RelevoError | null>;
}

/** The result of {@link Relevo.range}. */
export interface RangeResult extends Served {
  readonly pairs: readonly Pair[];
  /** Whether there are more pairs than `limit`. */
  readonly more: boolean;
  /** The number of keys in the range, whatever the limit. */
  readonly count: number;
}

/** The result of {@link Relevo.delete}. */
export interface DeleteResult extends Written {
  /** The number of deleted keys. */
  readonly deleted: number;
  /** The deleted pairs. The list is empty without `returnPrevious`. */
  readonly previous: readonly Pair[];
}

/** The result of {@link Relevo.txn}. */
export interface TxnResult extends Written {
  /** Whether all compares held. */
  readonly succeeded: boolean;
  /** The results of the branch that ran (`success` or `failure`), in its order. */
  readonly results: readonly TxnOperationResult[];
}

/** The changes of a watch. `return`, `break` and `await using` end the watch. */
export interface Watcher extends AsyncIterableIterator<Changes, undefined>, AsyncDisposable {
  /** Ends the watch, and drops the changes that you have not read. It never rejects. */
  return(): Promise<IteratorResult<Changes, undefined>>;
}

/** The basic methods of a client and of a namespace. */
export interface Keys {
  /** Writes one key. {@link Relevo.put} has the defaults and the errors. */
  put(key: Data, value: Value, options?: PutOptions): Promise<PutResult>;
  /** Reads one key. {@link Relevo.get} has the defaults and the errors. */
  get(key: Data, options?: ReadOptions): Promise<Pair | null>;
  /** Reads one key, and the revision of the store. {@link Relevo.getWithMeta} has the defaults and the errors. */
  getWithMeta(key: Data, options?: ReadOptions): Promise<GetResult>;
  /** Lists keys. {@link Relevo.range} has the defaults and the errors. */
  range(selector: KeySelector, options?: RangeOptions): Promise<RangeResult>;
  /** Deletes keys. {@link Relevo.delete} has the defaults and the errors. */
  delete(selector: Data | KeySelector, options?: DeleteOptions): Promise<DeleteResult>;
  /** Runs a transaction. {@link Relevo.txn} has the defaults and the errors. */
  txn(txn: Txn, options?: TxnOptions): Promise<TxnResult>;
  /** Streams changes. {@link Relevo.watch} has the defaults and the errors. */
  watch(selector: Data | KeySelector, options?: WatchOptions): Watcher;
  /** Reads the changes of one key. {@link Relevo.history} has the defaults and the errors. */
  history(key: Data, options?: HistoryOptions): Promise<KeyHistory>;
}

/** The result of {@link Relevo.getWithMeta}. */
export interface GetResult extends Served {
  /** The pair is null if the key does not exist, which is not the same as an empty value. */
  readonly pair: Pair | null;
}

/**
 * Compares the field `target` of each selected pair with `value`. Values are compared as bytes, so '10' is less than
 * '9'. If a key does not exist, its numbers are 0, and it equals no value.
 */
export type Compare = KeySelector & {
  readonly result: 'equal' | 'not-equal' | 'greater' | 'less';
} & (
    | {
        readonly target: 'version' | 'createRevision' | 'modRevision' | 'lease';
        readonly value: number;
      }
    | { readonly target: 'lease'; readonly value: LeaseId }
    | { readonly target: 'value'; readonly value: Data }
  );

/** One step of a transaction. Its fields mean the same as in `put`, `range`, `delete` and `txn`. */
export type TxnOperation =
  | {
      readonly kind: 'put';
      readonly key: Data;
      readonly value: Value;
      readonly returnPrevious?: boolean | undefined;
      readonly lease?: LeaseId | undefined;
      readonly keepLease?: boolean | undefined;
    }
  | (KeySelector & RangeView & { readonly kind: 'range'; readonly revision?: number | undefined })
  | (KeySelector & { readonly kind: 'delete'; readonly returnPrevious?: boolean | undefined })
  | ({ readonly kind: 'txn' } & Txn);

/** If all compares hold, `success` is carried out, else `failure`. All operations have the same revision. */
export interface Txn {
  /** The conditions. Default: none, so `success` runs. */
  readonly compares?: readonly Compare[] | undefined;
  /** The operations that run if all compares hold. Default: none. */
  readonly success?: readonly TxnOperation[] | undefined;
  /** The operations that run otherwise. Default: none. */
  readonly failure?: readonly TxnOperation[] | undefined;
}

/** The result of one step of a transaction, with the `kind` of that step. */
export type TxnOperationResult =
  | { readonly kind: 'put'; readonly previous?: Pair }
  | ({ readonly kind: 'range' } & Omit<RangeResult, keyof Served>)
  | ({ readonly kind: 'delete' } & Omit<DeleteResult, keyof Written>)
  | ({ readonly kind: 'txn' } & Omit<TxnResult, keyof Written>);

/** `consistency` and `minRevision` apply only to a read-only transaction. */
export interface TxnOptions extends WriteOptions {
  /** Default: `linearizable`. */
  readonly consistency?: Consistency | undefined;
  /** See {@link ReadOptions.minRevision}. */
  readonly minRevision?: number | undefined;
}

/** The other side of the connection: a proxy (`nodeId` 0) or a node. */
export interface Peer {
  /** The address that the client has dialled, as `host:port`. */
  readonly endpoint: string;
  readonly name: string;
  readonly nodeId: number;
  readonly clusterId: string;
}

/** What a permission allows. */
export type Access = 'read' | 'write' | 'read-write';

/**
 * Access to the keys from `key` up to, but not including, `end`. If `end` is null, the permission covers only `key`.
 */
export interface Permission {
  readonly key: Buffer;
  readonly end: Buffer | null;
  readonly access: Access;
}

/** The options of {@link Auth.status}. */
export interface AuthOptions extends CallOptions {
  /** Default: `linearizable`. */
  readonly consistency?: Consistency | undefined;
  /** Also returns the password hashes, for a backup. This needs the role root. Default: false. */
  readonly secrets?: boolean | undefined;
}

/** The result of {@link Auth.status}. */
export interface AuthStatus {
  readonly enabled: boolean;
  /** Each change of the users or roles increases this number. */
  readonly revision: number;
  /** Whether the lists are complete. Only users with the role root see all users and roles. */
  readonly all: boolean;
  readonly users: readonly {
    readonly name: string;
    readonly roles: readonly string[];
    /** True if the user has a password. Always true in front of etcd, which does not report this. */
    readonly hasPassword: boolean;
    /** The bcrypt hash of the password, for a backup; empty unless you ask for `secrets`. */
    readonly verifier: string;
  }[];
  readonly roles: readonly { readonly name: string; readonly permissions: readonly Permission[] }[];
}
