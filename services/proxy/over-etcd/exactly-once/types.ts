/**
 * The types that connect the deduplication protocol to the outside: `Member` makes calls to etcd, and `WriteCodec`
 * builds and reads etcd's messages. They keep the protocol pure, so that the simulator can run it.
 *
 * A *record* is a key of the proxy in etcd. A *guard* is the condition that a record has not changed. A *tag* is the
 * value with which a write marks its record. records.ts explains how they work together.
 */
import type { MethodName } from '#core/api/methods.js';
import type { Int64 } from '#core/protobuf/index.js';

export interface EtcdCall {
  readonly method: MethodName;
  readonly token: string;
  /** The encoded request of this method. */
  readonly message: Uint8Array;
}

/** A call that the protocol makes. */
export interface Step extends Omit<EtcdCall, 'token'> {
  /** With null, the proxy calls with its own rights. */
  readonly token: string | null;
  /**
   * True if a retry could apply this call twice. The protocol then waits for the call's result, even after a failover.
   */
  readonly isUnguarded?: true;
}

/** Why etcd refused a call. With `no-space`, etcd may have applied the call anyway (its `quotaApplierV3`). */
export type Reason = 'no-space' | 'lease-not-found' | 'compacted' | 'other';

/** How a call ended. `error` is only passed on to the client. */
export type CallResult =
  | { readonly type: 'response'; readonly message: Uint8Array }
  | { readonly type: 'refused'; readonly reason: Reason; readonly error: unknown }
  /** etcd may have applied the call, or may apply it at any later time. */
  | { readonly type: 'lost'; readonly error: unknown };

export interface Member {
  /** Makes a call at this member. It calls `done` exactly once, asynchronously. */
  call(step: Step, done: (result: CallResult) => void): void;
}

/** The write may have been applied, or may still be, but at most once. `error` is the cause for the client, or null. */
export interface Unknown {
  readonly type: 'unknown';
  readonly error: unknown;
}

export const UNKNOWN: Unknown = { type: 'unknown', error: null };

/** The final answer to a write. */
export type WriteResult =
  | Exclude<CallResult, { readonly type: 'lost' }>
  | Unknown
  /** The write was not applied, and never will be, because the lease of the records has expired. */
  | { readonly type: 'expired' };

/** Takes the result of one attempt. With `lost`, the write has no result yet, and may be retried. */
export type Reply<Result> = (result: Result | Extract<CallResult, { type: 'lost' }>) => void;

/** Yields one call at a time, and gets its result. After a lost call, it pauses until the router retries. */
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

/** etcd's response to a guarded transaction. `held` tells whether the guard's condition was true. */
export type GuardResult =
  | { readonly held: true; readonly revision: number }
  /** `record` is null if the record does not exist. */
  | { readonly held: false; readonly record: (RecordState & { readonly value: string }) | null };

/** One write of a client, in the form of a transaction. */
export interface Transaction {
  /** A transaction that reads one key of each range to delete, or null. Its response only makes attempts cheaper. */
  readonly sampleRead: Uint8Array | null;
  /** Takes the response to `sampleRead`, which may be out of date. */
  useSamples(response: Uint8Array): void;
  /**
   * Encodes the guarded transaction, which also writes the tag of the executed branch into the record. Unless
   * `alwaysTags` is set, a branch that changes nothing writes no tag, and so does not raise etcd's revision.
   */
  attempt(guard: Guard, computeTag: (branch: Branch) => string, alwaysTags: boolean): Uint8Array;
  readResult(response: Uint8Array): AttemptResult;
  /** Plans to rebuild the response of an attempt applied at `revision`. `laterResponse` supplies the header's ids. */
  planRebuild(branch: Branch, revision: number, laterResponse: Uint8Array): RebuildPlan;
}

export type AttemptResult =
  | Extract<GuardResult, { held: false }>
  | (Extract<GuardResult, { held: true }> & {
      /** Whether the attempt has written its tag, and so has changed the record. */
      readonly isTagged: boolean;
      readonly response: Uint8Array | null;
    });

export interface RebuildPlan {
  /** A transaction that reads the history. It is null if nothing has to be read, or nothing can be read. */
  readonly reads: Uint8Array | null;
  /** Builds the client's response from the response to `reads`, if any. Returns null if that is impossible. */
  response(read: Uint8Array | null): Uint8Array | null;
}

/** Builds and reads etcd's messages for one session. Its methods throw if a message is malformed. */
export interface WriteCodec {
  /** Turns a request into a transaction. Returns null if the request has too many operations to add a guard. */
  transaction(method: MethodName, message: Uint8Array): Transaction | null;
  /** Builds a transaction that creates the record, unless it exists. */
  create(record: number): Uint8Array;
  /** Builds a transaction that tests the guard. With `changesRecord`, it also makes that guard fail from then on. */
  fence(guard: Guard, changesRecord: boolean): Uint8Array;
  /** Reads the response to `create` or `fence`. */
  readResult(response: Uint8Array): GuardResult;
  /** Returns the lease id in a grant or a revocation, or 0 if it has none. */
  readLeaseId(method: MethodName, message: Uint8Array): Int64;
  withLeaseId(grant: Uint8Array, lease: Int64): Uint8Array;
  encodeTimeToLive(lease: Int64): Uint8Array;
  /** Converts a LeaseTimeToLive response to a LeaseGrant response. Returns null if the lease does not exist. */
  toGrantResponse(timeToLive: Uint8Array): Uint8Array | null;
  keepOnlyHeader(response: Uint8Array): Uint8Array;
}

export interface WritePorts {
  readonly codec: WriteCodec;
  /** Returns a tag for this text, which only this session can compute. */
  sign(text: string): string;
  /** Returns a random integer that is at least 0 and less than `bound`. */
  random(bound: number): number;
}
