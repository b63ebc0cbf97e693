/**
 * The write path of the leader. `RequestHandler` passes it every request that may change the state, from a
 * client, a proxy or a follower.
 *
 * 1. `accept` validates the write, checks its user's permissions, and proposes it (`proposals.ts`).
 * 2. Raft replicates the entry, and commits it when a majority has it on disk (`core/raft/`).
 * 3. The node applies the entry, and only then `onApplied` answers the client (Raft paper, section 5.3).
 *
 * A new leader has caught up when it has applied the entries of earlier terms. These may begin or end a login or a
 * session. So it postpones the requests that depend on them until then.
 */
import {
  FIRST_RELEASE_FORMAT,
  isWrite,
  LOGIN_ENDED,
  writeDefinition,
  type Applied,
  type RequestLimits,
  type Write,
  type WriteOperation,
} from '../../../core/kv/index.js';
import type { NodeId } from '../../../core/raft/index.js';
import {
  ANONYMOUS,
  RequestKind,
  countedRequestBytes,
  type Request,
} from '../../../core/session/frames.js';
import { auditWrite } from '../../node/core/auth/audit.js';
import { findUser } from '../../node/core/auth/users.js';
import type { Ports } from '../../node/core/ports.js';
import type { ReplicaConfig } from '../../node/core/replica-config.js';
import type { ReplicaCounters } from '../../node/core/replica-counters.js';
import { validateRequest, wrongKindRefusal } from '../../node/core/requests/validation.js';
import type { Origin, Replies } from '../../node/core/requests/replies.js';
import type { RequestContext } from '../../node/core/requests/request-context.js';
import { NODE_RULES } from '../../node/core/rules.js';
import type { LeaderDuties } from './duties.js';
import { PasswordChecks } from './password-checks.js';
import { Proposals } from './proposals.js';
import { checkSessionAccess, computeChecksum } from './session-access.js';
import { Sessions } from './sessions.js';

interface PostponedRequest {
  readonly origin: Origin;
  readonly request: Request;
}

const NO_SESSION = 0;
const POSTPONED_BYTES_MAX = 16 * 1024 * 1024;
/** Added to the size of each postponed request. This limits their number, because all are resumed at once. */
const POSTPONED_OVERHEAD_BYTES = 4 * 1024;
/** As in etcd, a lease lasts at least this many election timeouts. A shorter one would not survive a failover. */
const LEASE_ELECTION_TIMEOUTS_MIN = 1.5;

export class Writes {
  readonly proposals: Proposals;
  readonly passwords: PasswordChecks;
  readonly #sessions: Sessions;
  readonly #config: ReplicaConfig;
  readonly #limits: RequestLimits;
  readonly #ports: Ports;
  readonly #counters: ReplicaCounters;
  readonly #replies: Replies;
  readonly #postponed: PostponedRequest[] = [];
  #postponedBytes = 0;

  constructor(config: ReplicaConfig, ports: Ports, counters: ReplicaCounters, replies: Replies) {
    const leaseMsMin = LEASE_ELECTION_TIMEOUTS_MIN * config.electionTimeoutMsMin;
    this.#limits = { ...config.limits, leaseTtlMin: Math.ceil(leaseMsMin / 1_000) };
    this.#config = config;
    this.#ports = ports;
    this.#counters = counters;
    this.#replies = replies;
    const proposals = new Proposals(ports, counters, replies);
    this.proposals = proposals;
    this.passwords = new PasswordChecks({ config, ports, replies, proposals });
    this.#sessions = new Sessions({ config, ports, replies, proposals });
  }

  /** The number of writes that are postponed, or proposed and not applied yet. */
  get size(): number {
    return this.#postponed.length + this.proposals.queued.length + this.proposals.countInLog;
  }

  get hasPostponed(): boolean {
    return this.#postponed.length > 0;
  }

  /** Handles a write, a login, or a request about a session. This node must be the leader. */
  accept(origin: Origin, request: Request, context: RequestContext, now: number): void {
    switch (request.kind) {
      case RequestKind.write:
        this.#acceptWrite(origin, request, context, now);
        return;
      case RequestKind.openSession:
      case RequestKind.closeSession:
      case RequestKind.keepAlive: {
        const user = this.#identifyUser(request, context);
        const isHandled =
          user !== null && this.#sessions.handle(origin, request, user, context, now);
        if (!isHandled) this.#postpone(origin, request);
        return;
      }
      case RequestKind.login:
        if (context.caughtUp) this.passwords.logIn(origin, request, context.store.auth, now);
        else this.#postpone(origin, request);
        return;
      default: {
        const message = `request kind ${request.kind} is not known here; is the client newer than this node?`;
        this.#replies.refused(origin, { code: 'unimplemented', message });
      }
    }
  }

  /**
   * Answers the client that waits for the entry at `index`, which is now applied. `isRepeat` says that the write was
   * deduplicated: `result` is the stored result of an earlier attempt.
   */
  onApplied(
    index: number,
    result: Applied | null,
    duties: LeaderDuties | null,
    isRepeat: boolean,
  ): void {
    const proposal = this.proposals.take(index);
    if (proposal === undefined || result === null) return;
    const { command, address } = proposal;
    try {
      if (command.kind === 'login') {
        this.passwords.answerLogin(proposal, command, result);
        return;
      }
      if (command.kind === 'close-session') duties?.sessions.remove(command.session);
      const refusal = result.kind === 'refused' ? result : null;
      if (refusal !== null) this.#replies.logRefusal(proposal, refusal.code);
      if (command.kind === 'write') auditWrite(this.#ports, command, address, refusal, isRepeat);
      this.#replies.applied(proposal, command, result);
    } catch (error) {
      this.#replies.crashed(proposal, error);
    }
  }

  /** Rejects the queued proposals, because Raft did not append them. `leader` is the node to try instead. */
  onProposalsRefused(reason: string, leader: NodeId | null): void {
    for (const origin of this.proposals.takeQueued()) {
      this.#counters.proposalsFailed++;
      if (reason === 'too-many-uncommitted') {
        const message = 'too many writes already wait for a majority; send it again in a moment.';
        this.#replies.notDone(origin, 'overloaded', message);
      } else {
        const message = `${this.#config.name} is transferring the leadership; send it again.`;
        this.#replies.notDone(origin, 'not-leader', message, leader ?? 0);
      }
    }
  }

  /** Answers the waiting clients when this node steps down, so that they retry at the next leader. */
  onLeadershipLost(): void {
    const message = `${this.#config.name} is no longer the leader; send it again.`;
    for (const origin of this.#takeUnproposed())
      this.#replies.notDone(origin, 'not-leader', message);
    if ((this.#config.rules?.node ?? NODE_RULES).forgetsProposals()) {
      this.proposals.abandonInLog('this node lost the leadership meanwhile.');
    }
  }

  /** Answers all waiting clients when this node can no longer write. `reason` is their error message. */
  abandonAll(reason: string): void {
    for (const origin of [...this.#takeUnproposed(), ...this.proposals.takeQueued()]) {
      this.#replies.notDone(origin, 'stopping', reason);
    }
    this.proposals.abandonInLog(reason);
  }

  /** Removes the postponed requests, and returns them in their order. The caller must handle them again. */
  takePostponed(): PostponedRequest[] {
    this.#postponedBytes = 0;
    return this.#postponed.splice(0);
  }

  #acceptWrite(origin: Origin, request: Request, context: RequestContext, now: number): void {
    const parsed = validateRequest(request, this.#limits);
    if (parsed.kind === 'refused' || !(parsed.kind === 'new-password' || isWrite(parsed))) {
      const refusal = wrongKindRefusal(parsed);
      this.#replies.logRefusal(origin, refusal.code);
      this.#replies.refused(origin, refusal);
      return;
    }
    if (request.session !== NO_SESSION && request.sequence === 0) {
      const message = 'a write in a session needs a sequence number from 1 on (session.proto).';
      this.#replies.refused(origin, { code: 'malformed', message });
      return;
    }
    const user = this.#identifyUser(request, context);
    if (user === null) {
      this.#postpone(origin, request);
      return;
    }
    // A write with a new password passes here twice: before and after the password is hashed.
    const password = parsed.kind === 'new-password' ? parsed.password : null;
    const hash = password === null ? undefined : this.passwords.verifierOf(request);
    const operation =
      parsed.kind === 'new-password'
        ? { ...parsed.change, verifier: hash ?? parsed.change.verifier }
        : parsed;
    if (!this.#enforceFormatLevel(origin, request, operation, context)) return;

    const { store } = context;
    const { session, caller } = request;
    const write = createCommand(request, operation, user);
    let refusal =
      session === NO_SESSION ? null : checkSessionAccess(request, user, store, this.#ports);
    if (refusal === null) this.#sessions.renew(session, context, now);
    // The store checks permissions when it applies the write, so this early check only saves a log entry. It is skipped
    // while unapplied entries may change the permissions, or contain an earlier attempt of this write. A new password
    // is always checked early: it may wait minutes for its hash, and block the session of a proxy meanwhile.
    if (context.unapplied === 0 || password !== null) refusal ??= store.authorizeWrite(write);
    if (refusal !== null) {
      auditWrite(this.#ports, write, caller?.address, refusal);
      this.#replies.refused(origin, refusal);
    } else if (password !== null && hash === undefined) {
      this.passwords.hash(origin, request, password, store.auth, now);
    } else this.proposals.add(write, origin, caller?.address);
  }

  /**
   * Returns the name of the request's user, undefined for an anonymous caller, or `LOGIN_ENDED` for an invalid token.
   * Returns null if this leader cannot know the user before it has caught up.
   */
  #identifyUser(
    { caller = ANONYMOUS }: Request,
    context: RequestContext,
  ): string | undefined | null {
    const { auth } = context.store;
    const hasToken = caller.token !== undefined;
    if (!hasToken && !auth.enabled && context.completeness.knowsRights) return undefined;
    if (!context.caughtUp) return null;
    return (
      findUser(caller, auth, this.#ports) ?? (auth.enabled && hasToken ? LOGIN_ENDED : undefined)
    );
  }

  /** Returns true if the releases of all nodes can read the operation. Otherwise it refuses or postpones the request. */
  #enforceFormatLevel(
    origin: Origin,
    request: Request,
    operation: WriteOperation,
    { store, caughtUp }: RequestContext,
  ): boolean {
    const { formatLevel } = writeDefinition(operation);
    if (formatLevel <= FIRST_RELEASE_FORMAT || formatLevel <= store.formatLevel) return true;
    const message = `${operation.kind} needs format level ${formatLevel}, and the cluster has ${store.formatLevel}; upgrade all nodes.`;
    if (caughtUp) this.#replies.refused(origin, { code: 'unimplemented', message });
    else this.#postpone(origin, request);
    return false;
  }

  #postpone(origin: Origin, request: Request): void {
    const bytes = this.#postponedBytes + countedRequestBytes(request) + POSTPONED_OVERHEAD_BYTES;
    // The first request is accepted whatever its size.
    if (bytes <= POSTPONED_BYTES_MAX || !this.hasPostponed) {
      this.#postponedBytes = bytes;
      this.#postponed.push({ origin, request });
      return;
    }
    const message = 'the new leader is still applying what was committed before it; send it again.';
    // With this code, proxies and clients retry by themselves.
    this.#replies.notDone(origin, 'leader-changed', message);
  }

  #takeUnproposed(): Origin[] {
    return [...this.takePostponed().map(({ origin }) => origin), ...this.passwords.takeAll()];
  }
}

/** The log omits the sequence numbers of a write without a session. They are 0 here, as followers decode them. */
function createCommand(
  request: Request,
  operation: WriteOperation,
  user: string | undefined,
): Write {
  const { session, sequence, lowestAwaited } = request;
  const write = {
    kind: 'write',
    session,
    sequence: session === NO_SESSION ? 0 : sequence,
    lowestAwaited: session === NO_SESSION ? 0 : lowestAwaited,
    operation,
    sum: session === NO_SESSION ? undefined : computeChecksum(operation, request),
  } as const;
  return user === undefined ? write : Object.assign(write, { user });
}
