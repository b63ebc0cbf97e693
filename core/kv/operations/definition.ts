/**
 * The interfaces that each operation implements. One definition has everything about an operation, from its request to
 * its response, so the rest of the node needs no special cases. `table.ts` lists all definitions, and
 * `operations.test.ts` checks each.
 */
import type {
  DescribeMembersResponse,
  MemberDescription,
  TransferLeadershipRequest,
} from '#proto/generated/messages.js';
import type { NewResponse, NodeMethodName, RequestOf } from '../../api/methods.js';
import type { ResultSummary } from '../sessions/stored-answer.js';
import type { RequestLimits } from './limits.js';
import type { FieldCodec } from '../text/json-fields.js';
import type { Rights } from '../auth/rights.js';
import type { State } from '../state.js';
import type { LeaseView, Refused } from '../types.js';
import type { Steps } from '../work.js';

export interface HasKind {
  readonly kind: string;
}

/** A node puts only the revision into the header of a response. The proxy adds the other fields. */
export type Response<Method extends NodeMethodName> = NewResponse<Method> & {
  readonly header: { readonly revision: number };
};

export interface RequestDefinition<Operation extends HasKind, Method extends NodeMethodName> {
  readonly kind: Operation['kind'];
  /**
   * One function for each gRPC method, which converts the request into the operation, or refuses the request. The
   * function must not trust the request. `parseRequest` checks the size.
   */
  readonly parse: {
    readonly [Name in Method]: (
      request: RequestOf<Name>,
      limits: RequestLimits,
    ) => Operation | Refused;
  };
}

/** A request that needs a permission check. */
export interface GuardedDefinition<
  Operation extends HasKind,
  Method extends NodeMethodName,
> extends RequestDefinition<Operation, Method> {
  /**
   * Returns why the user may not do this, or null. This check is skipped for root, and while authentication is
   * disabled.
   */
  authorize(operation: Operation, rights: Rights): Refused | null;
  /** Names the keys, leases or users for the audit log, but never a value. `refused` is null after a success. */
  subject?(operation: Operation, refused: Refused | null): string;
  /** Names the action for the audit log. The default is the kind of the operation. */
  action?(operation: Operation): string;
}

export interface WriteResult extends HasKind {
  /** The revision of the store after the write. */
  readonly revision: number;
  readonly pairsOmitted?: true;
}

/** An operation that can be an entry of the log. */
export interface WriteDefinition<
  Operation extends HasKind,
  Result extends WriteResult,
  Method extends NodeMethodName,
> extends GuardedDefinition<Operation, Method> {
  /** Writes and reads the JSON fields of the operation in the log (`../text/json-fields.ts`). */
  readonly text: FieldCodec<Operation>;
  /** One line for people, such as `put x = 1`, for `relevo inspect`. */
  describe(operation: Operation): string;
  /** Returns whether a success is written to the audit log. A denied permission is always written. */
  isAudited(operation: Operation): boolean;
  /**
   * Runs on every node, so it may use nothing but its arguments. A refusal must come before any change. Change keys
   * with one call of `transact` (`execution.ts`), which checks the quota and makes one revision.
   */
  execute(operation: Operation, state: State, entry: Entry): Steps<Result | Refused>;
  /** Reduces the result to the few numbers that the session stores for a retry. */
  remember(result: Result): ResultSummary;
  /**
   * Rebuilds the result for a retry. This function has no access to the state, so its work depends only on the size of
   * the request. The result omits all pairs (`../sessions/outline.ts`). Returns null if `summary` belongs to another
   * operation.
   */
  recall(operation: Operation, summary: Required<ResultSummary>): Result | null;
  /** Returns an upper bound for the total length of the lists that `remember` returns. The default is 0. */
  detailsMax?(operation: Operation): number;
  respond(result: Result, operation: Operation): Response<Method>;
}

/** A definition without the type of its response, for the code that dispatches all operations. */
export type AnyWriteDefinition<Operation extends HasKind, Result extends WriteResult> = Omit<
  WriteDefinition<Operation, Result, never>,
  'respond'
> & { respond(result: Result, operation: Operation): object };

export type AnyQueryDefinition<Query extends HasKind> = Omit<
  QueryDefinition<Query, never>,
  'answer'
> & {
  answer(query: Query, context: QueryContext): object | null;
};

export interface Entry {
  readonly index: number;
  /** The session of the write, or 0 if it has none. */
  readonly session: number;
  /** The leader's wall clock in ms since 1970, or 0 if it has none. It can be earlier than in the entry before. */
  readonly timeMs: number;
  readonly user: string | undefined;
}

/**
 * A read with a short response. The node answers a query when the node's state is as recent as the gRPC method
 * requires.
 */
export interface QueryDefinition<
  Query extends HasKind,
  Method extends NodeMethodName,
> extends GuardedDefinition<Query, Method> {
  /** True if the query needs no login. */
  readonly isPublic?: true;
  /** Returns the response, or null to make the node retry the query a moment later. */
  answer(query: Query, context: QueryContext): Response<Method> | Refused | null;
}

/** What a query needs from the node, because the replicated state does not have this information. */
export interface NodeContext {
  /** The caller. It is undefined without a login, and while authentication is disabled. */
  readonly user: string | undefined;
  /** The deadlines of the leases. Null unless only the leader answers the method. */
  readonly deadlines: LeaseDeadlines | null;
  /** The node's time in ms since 1970. A simulated node may have no wall clock. */
  readonly wallClockMs?: number | undefined;
  /** The access to Raft. It is absent where a store runs without Raft. */
  readonly cluster?: ClusterContext | undefined;
  audit(): void;
}

/** What only Raft knows, or can do. */
export interface ClusterContext {
  /** Lists the applied members, as etcd's API shows them. */
  describe(): MemberDescription[];
  /** Lists the applied members, or the members in the log. */
  list(which: 'applied' | 'logged'): Omit<DescribeMembersResponse, 'header'>;
  /** Returns null while the transfer runs. Then call this method again. `onBegin` precedes each attempt. */
  transfer(
    request: TransferLeadershipRequest,
    onBegin: () => void,
  ): { leader: number; term: number } | Refused | null;
}

/** `Store.answer` adds the state, which a query must not change. */
export interface QueryContext extends NodeContext {
  readonly state: State;
  readonly header: { readonly revision: number };
  readonly appliedIndex: number;
  /** Whether the next entry is partly applied. */
  readonly isApplying: boolean;
}

/** When the leases end. Only the leader knows this. */
export interface LeaseDeadlines {
  /** Gives the lease its full time to live again. Returns false if the lease's expiry is already in the log. */
  renew(lease: LeaseView): boolean;
  leftMs(lease: LeaseView): number;
}
