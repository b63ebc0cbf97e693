/** What the file of an operation must define. `table.ts` lists all of them, and `operations.test.ts` checks each. */
import type { MemberDescription } from '../../../proto/generated/messages.js';
import type { NewResponse, NodeMethodName, RequestOf } from '../../api/methods.js';
import type { Alarm } from '../alarms.js';
import type { Auth } from '../auth/auth.js';
import type { Remembered } from '../sessions/stored-answer.js';
import type { RequestLimits } from './limits.js';
import type { TextForm } from '../text/json-fields.js';
import type { Rights } from '../auth/rights.js';
import type { State } from '../state.js';
import type { ByteString, LeaseId, LeaseView, Refused } from '../types.js';
import type { Steps } from '../work.js';

export interface Kinded {
  readonly kind: string;
}

/** The proxy completes the header. */
export type Response<Method extends NodeMethodName> = NewResponse<Method> & {
  readonly header: { readonly revision: number };
};

/** A request that a node understands. */
export interface RequestDefinition<Operation extends Kinded, Method extends NodeMethodName> {
  readonly kind: Operation['kind'];
  /**
   * For each of its methods: turns the request into the operation, or refuses it. The request is hostile. Its size is
   * checked for you.
   */
  readonly parse: {
    readonly [Name in Method]: (
      request: RequestOf<Name>,
      limits: RequestLimits,
    ) => Operation | Refused;
  };
}

/** A request that the rights of its user apply to. */
export interface GuardedDefinition<
  Operation extends Kinded,
  Method extends NodeMethodName,
> extends RequestDefinition<Operation, Method> {
  /** Why the user may not do this, or null. It is not called for root, or while authentication is off. */
  authorize(operation: Operation, rights: Rights): Refused | null;
  /** For the audit log: the keys, leases or users that it is about. Never a value. `refused`: null if it was done. */
  subject(operation: Operation, refused: Refused | null): string;
  /** Its name in the audit log. Absent: its kind. */
  act?(operation: Operation): string;
}

export interface WriteResult extends Kinded {
  /** The revision of the store after the write. */
  readonly revision: number;
  /** Data that the write has read is missing. */
  readonly readGone?: true;
}

/** An operation that can be an entry of the log. */
export interface WriteDefinition<
  Operation extends Kinded,
  Result extends WriteResult,
  Method extends NodeMethodName,
> extends GuardedDefinition<Operation, Method> {
  /**
   * The leader refuses it until all nodes can read this level. Until the first release, a new operation has
   * `FIRST_RELEASE_FORMAT`. After it, it needs a new level (docs/releases.md).
   */
  readonly formatLevel: number;
  /** Its text in the log (`log-text.ts`). */
  readonly text: TextForm<Operation>;
  /** One line for people, such as `put x = 1`, for `relevo inspect`. */
  describe(operation: Operation): string;
  /** Whether the audit log has it when it succeeds. A refusal for lack of a right is always there. */
  isAudited(operation: Operation): boolean;
  /**
   * Runs on every node, so it may use nothing but its arguments. A refusal must come before any change. Change keys with one
   * call of `transact` (`execution.ts`), which checks the quota and makes one revision.
   */
  execute(operation: Operation, state: State, entry: Entry): Steps<Result | Refused>;
  /** What the session keeps of the result, in case the write is sent again. */
  remember(result: Result): Remembered;
  /**
   * The result for a write that is sent again. It has no access to the state, so its work depends only on the size of the request.
   * If the write has read pairs, the result has `readGone`, and the caller reads them (`outline.ts`). Null: `remembered` can't be
   * the result of this operation.
   */
  recall(operation: Operation, remembered: Required<Remembered>): Result | null;
  /** The most `counts` and `branches` that `remember` may return. Absent: it has none. */
  detailsMax?(operation: Operation): number;
  respond(result: Result, operation: Operation): Response<Method>;
}

/** A definition as the code that serves all operations sees it. */
export type AnyWriteDefinition<Operation extends Kinded, Result extends WriteResult> = Omit<
  WriteDefinition<Operation, Result, never>,
  'respond'
> & { respond(result: Result, operation: Operation): object };

export type AnyQueryDefinition<Query extends Kinded> = Omit<
  QueryDefinition<Query, never>,
  'answer'
> & {
  answer(query: Query, context: QueryContext): object | null;
};

/** The log entry of a write. */
export interface Entry {
  readonly index: number;
  /** 0: it has none. */
  readonly session: number;
  readonly user: string | undefined;
}

/** A read with a short response. The node calls it when its state is new enough for the route of the method. */
export interface QueryDefinition<
  Query extends Kinded,
  Method extends NodeMethodName,
> extends GuardedDefinition<Query, Method> {
  /** A caller without a login may ask. */
  readonly isPublic?: true;
  /** Null: it can't be answered now, and the node asks again in a moment. */
  answer(query: Query, context: QueryContext): Response<Method> | Refused | null;
}

export interface QueryContext {
  readonly store: StoreView;
  /** Undefined: nobody, or authentication is off. */
  readonly user: string | undefined;
  /** Null unless the route is `leaderRead`. */
  readonly deadlines: LeaseDeadlines | null;
  /** The state does not know who votes, so the node gives this. */
  readonly members?: (() => MemberDescription[]) | undefined;
  /** Writes this query to the audit log. */
  audit(): void;
}

/** What queries use of `Store`. */
export interface StoreView {
  readonly revision: number;
  readonly auth: Auth;
  readonly isUnderway: boolean;
  readonly compactedRevision: number;
  readonly appliedIndex: number;
  readonly memory: number;
  readonly alarms: readonly Alarm[];
  readonly fullMember: number | null;
  leaseOf(lease: LeaseId): LeaseView | undefined;
  leases(after: Pick<LeaseView, 'granted' | 'lease'> | undefined, max: number): LeaseView[];
  keysOf(lease: LeaseId, after?: ByteString): { keys: ByteString[]; more: boolean };
  mayReadAttached(user: string): boolean;
}

/** When the leases end. Only the leader knows this. */
export interface LeaseDeadlines {
  /** Gives the lease its full time. False: its end is already in the log. */
  renew(lease: LeaseView): boolean;
  leftMs(lease: LeaseView): number;
}
