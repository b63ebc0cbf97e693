/** Changes the members and the leader, and closes the cluster, for the command and the tools. It is no public API. */
import type {
  DescribeMembersResponse,
  TransferLeadershipRequest,
} from '#proto/generated/messages.js';
import { asOneCall, callMethod } from './call-method.js';
import type { Calls } from './calls.js';
import { hasCode, RelevoError } from './error.js';
import type { CallOptions, WriteOptions } from './types.js';

/** A transfer goes on in the next term if another node wins an election, but only this many times. */
const TERMS_MAX = 3;

/** See `MemberChange` in extensions.proto. */
export interface MemberChange {
  readonly action: 'add' | 'promote' | 'remove' | 'update';
  readonly id: number;
  readonly address?: string;
  readonly name?: string;
}

export interface Transfer {
  readonly leader: number;
  /** The id of the leader before the transfer. It equals `leader` if no transfer was necessary. */
  readonly previous: number;
  readonly term: number;
  readonly tookMs: number;
}

export interface ReadOnlyState {
  readonly isReadOnly: boolean;
  /** The revision at that moment. It stays while the cluster is read-only. */
  readonly revision: number;
}

export class ClusterCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Why the client uses a node instead of its endpoints, or null if it does not. */
  get proxyProblem(): string | null {
    return this.#calls.proxyProblem;
  }

  /** Reads the committed members of Relevo's nodes, linearizably. */
  async members(options: CallOptions = {}): Promise<Omit<DescribeMembersResponse, 'header'>> {
    return (await callMethod(this.#calls, 'DescribeMembers', {}, options)).response;
  }

  /** Resolves with the id of the member when the change is applied. */
  async changeMember(change: MemberChange, options: CallOptions = {}): Promise<number> {
    // An id has 32 bits. The encoder would truncate a larger number to the id of another member.
    if (change.id >>> 0 !== change.id)
      throw new RelevoError('invalid', 'refused', `${change.id} is too large for the id of a node`);
    const send = (each: WriteOptions) => callMethod(this.#calls, 'ChangeMember', change, each);
    try {
      return (await this.#writeAsOperator(send, options)).response.id;
    } catch (error) {
      throw isUnknown(error) ? this.#calls.explainTimeout(asUnknown(error)) : error;
    }
  }

  /** Reads linearizably whether the cluster is closed for writes. It needs Relevo's nodes. */
  async readOnly(options: CallOptions = {}): Promise<ReadOnlyState> {
    const { response } = await callMethod(this.#calls, 'DescribeCluster', {}, options);
    return { isReadOnly: response.isReadOnly, revision: response.header?.revision ?? 0 };
  }

  /** Closes the cluster for writes, or opens it. */
  async setReadOnly(isReadOnly: boolean, options: CallOptions = {}): Promise<ReadOnlyState> {
    const send = (each: WriteOptions) =>
      callMethod(this.#calls, 'SetReadOnly', { isReadOnly }, each);
    const { response } = await this.#writeAsOperator(send, options);
    return { isReadOnly, revision: response.header?.revision ?? 0 };
  }

  /** Clients that take all sessions must not lock the operator out. `once` needs no session. */
  #writeAsOperator<Result>(
    send: (options: WriteOptions) => Promise<Result>,
    options: CallOptions,
  ): Promise<Result> {
    const shared = asOneCall(this.#calls, options);
    return send({ ...shared, once: false }).catch((error: unknown) => {
      const lacksSession = hasCode(error, 'too-many-sessions') || hasCode(error, 'no-space');
      if (lacksSession && error.outcome !== 'unknown') return send({ ...shared, once: true });
      throw error;
    });
  }

  /**
   * Resolves when the node `to` leads. With 0, the leader chooses its successor. See `transferLeadership` for `from`.
   */
  transfer(to: number, options: CallOptions = {}, from?: number): Promise<Transfer> {
    const shared = asOneCall(this.#calls, options);
    return transferLeadership({ to, from }, async (request) => {
      return (await callMethod(this.#calls, 'TransferLeadership', request, shared)).response;
    }).catch((error: unknown) => {
      throw isUnknown(error) ? this.#calls.explainTimeout(error) : error;
    });
  }
}

/**
 * Reads the term, and asks its leader to hand over. With `from`, nothing happens if another node leads.
 * `send` calls the method `TransferLeadership`.
 */
export async function transferLeadership(
  { to, from }: { readonly to: number; readonly from?: number | undefined },
  send: (request: TransferLeadershipRequest) => Promise<Pick<Transfer, 'leader' | 'term'>>,
): Promise<Transfer> {
  // No leader has the id 0, so this request changes nothing, and returns the current leader.
  const readLeader = () => send({ to: 0, from: 0, term: 0 });
  const { leader: previous, term: firstTerm } = await readLeader();
  if (previous === to || (from !== undefined && previous !== from))
    return { leader: previous, previous, term: firstTerm, tookMs: 0 };
  const startedAt = performance.now();
  for (let attempt = 1; ; attempt++) {
    try {
      const termToEnd = attempt === 1 ? firstTerm : (await readLeader()).term;
      const { leader, term } = await send({ to, from: previous, term: termToEnd });
      return { leader, previous, term, tookMs: Math.round(performance.now() - startedAt) };
    } catch (error) {
      // The request travels as a read, whose errors say that nothing has happened.
      if (error instanceof RelevoError && error.outcome !== 'refused') throw asUnknown(error);
      if (!hasCode(error, 'other-leader') || attempt === TERMS_MAX) throw error;
    }
  }
}

const isUnknown = (error: unknown): error is RelevoError =>
  error instanceof RelevoError && error.outcome === 'unknown';

/** Replaces the advice, which is meant for reads and writes of keys. */
function asUnknown({ code, reason }: RelevoError): RelevoError {
  const advice =
    'it is unknown whether it was done: check the leader and the members before you retry';
  return new RelevoError(code, 'unknown', `${reason}; ${advice}`);
}
