/** What the protocol for writes in front of etcd uses of the world: the members of etcd, and etcd's messages. */
import type { MethodName } from '../../../../../../core/api/methods.js';
import type { Int64 } from '../../../../../../core/protobuf/index.js';

/** A call of etcd's API. */
export interface EtcdCall {
  readonly method: MethodName;
  /** The login of the user who calls. */
  readonly token: string;
  /** The encoded request of this method. */
  readonly message: Uint8Array;
}

/** A call that the protocol makes. */
export interface Step extends Omit<EtcdCall, 'token'> {
  /** Null: the proxy calls as itself. */
  readonly token: string | null;
  /** Nothing protects it against a second application, so the protocol waits for its end. */
  readonly isUnguarded?: true;
}

/** Why etcd refused a call. With `no-space`, etcd may have applied the call all the same (its `quotaApplierV3`). */
export type Reason = 'no-space' | 'lease-not-found' | 'compacted' | 'other';

/** How a call ended. `error` is only passed on to the client. */
export type CallResult =
  | { readonly type: 'response'; readonly message: Uint8Array }
  | { readonly type: 'refused'; readonly reason: Reason; readonly error: unknown }
  /** etcd may have applied the call, or may apply it at any later time. */
  | { readonly type: 'lost'; readonly error: unknown };

export interface Member {
  /** Calls `done` once, and not before it has returned. */
  call(step: Step, done: (result: CallResult) => void): void;
}

/** The write was applied at most once, or will be. `error`: null, or the cause, if the client should see it. */
export interface Unknown {
  readonly type: 'unknown';
  readonly error: unknown;
}

export const UNKNOWN: Unknown = { type: 'unknown', error: null };

/** The final answer to a write. */
export type WriteResult =
  | Exclude<CallResult, { readonly type: 'lost' }>
  | Unknown
  /** It was not applied, and never will be: the lease of the records has ended. */
  | { readonly type: 'expired' };

/** `lost`: there is no answer yet, and the write may be sent again. */
export type Reply<Result> = (result: Result | Extract<CallResult, { type: 'lost' }>) => void;

/** One call after the other. After a lost call, the next one waits until the write is sent again. */
export type Protocol<Result> = Generator<Step, Result, CallResult>;

/** A record as etcd has it. etcd counts these numbers itself, so no client can set them. */
export interface RecordState {
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}

/** The condition of a transaction: this record has not changed since this revision. */
export interface Guard {
  /** The number of the record in its session. */
  readonly record: number;
  readonly modRevision: number;
}

export type Branch = 'success' | 'failure';

/** etcd's response to a transaction with a guard. */
export type GuardResult =
  | { readonly held: true; readonly revision: number }
  /** `record` null: it does not exist. */
  | { readonly held: false; readonly record: (RecordState & { readonly value: string }) | null };

/** One write of a client, in the form of a transaction. */
export interface Transaction {
  /**
   * The transaction with a guard. It also puts the tag of the branch that it takes into the record. Unless `alwaysTags`, it
   * does so only if the branch changes something, so that it uses a revision only if etcd would.
   */
  attempt(guard: Guard, tagOf: (branch: Branch) => string, alwaysTags: boolean): Uint8Array;
  /** Reads the response to an attempt. */
  resultOf(response: Uint8Array): AttemptResult;
  /** Plans how to rebuild the responses of an attempt that was applied at `revision`. `seen`: any later response. */
  recall(branch: Branch, revision: number, seen: Uint8Array): Recall;
}

export type AttemptResult =
  | Extract<GuardResult, { held: false }>
  | (Extract<GuardResult, { held: true }> & {
      readonly isTagged: boolean;
      readonly response: Uint8Array | null;
    });

export interface Recall {
  /** A transaction that reads the history; null: nothing has to be read, or can be. */
  readonly reads: Uint8Array | null;
  /**
   * Builds the client's response from the response to `reads`, if any. Returns null if that is impossible.
   */
  response(read: Uint8Array | null): Uint8Array | null;
}

/** etcd's messages for the records of one session. It throws if a message is malformed. */
export interface WriteCodec {
  /** Turns a request into a transaction. Returns null if it has too many operations to add a guard. */
  transaction(method: MethodName, message: Uint8Array): Transaction | null;
  /** A transaction that holds if the record does not exist, and then creates it. */
  create(record: number): Uint8Array;
  /** A transaction with only this guard. If `changesRecord`, no attempt with this guard can be applied after it. */
  fence(guard: Guard, changesRecord: boolean): Uint8Array;
  /** Reads the response to `create` or `fence`. */
  resultOf(response: Uint8Array): GuardResult;
  /** The id in a request that grants or revokes a lease; 0: it has none. */
  leaseIn(method: MethodName, message: Uint8Array): Int64;
  /** The same grant with this id. */
  grantOf(grant: Uint8Array, lease: Int64): Uint8Array;
  timeToLive(lease: Int64): Uint8Array;
  /** The response to a grant, from the response to `timeToLive`; null: there is no such lease. */
  granted(timeToLive: Uint8Array): Uint8Array | null;
  /** A response that has only the header of this one. */
  headerOf(response: Uint8Array): Uint8Array;
}

export interface OncePorts {
  readonly codec: WriteCodec;
  /** A tag for this text that only this session can compute. */
  sign(text: string): string;
  /** A random integer from 0 up to `bound`, without `bound`. */
  random(bound: number): number;
}
