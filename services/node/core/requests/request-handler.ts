/**
 * Handles the requests of clients, proxies and other nodes. A write is answered when its entry is applied, a forwarded
 * request when the leader replies; `ReadHandler` answers the reads. Each request gets exactly one answer, unless its
 * connection is closed.
 *
 * An unexpected error while a request is read or answered ends only that request (`Replies.crashed`). Nothing here changes
 * the replicated state. `Applier` does, outside this boundary, and an error there stops the node.
 */
import {
  FIRST_RELEASE_FORMAT,
  isWrite,
  LOGIN_ENDED,
  writeDefinition,
} from '../../../../core/kv/index.js';
import type { Applied, Command, RequestLimits, WriteOperation } from '../../../../core/kv/index.js';
import { Forwarding } from '../../../follower/core/index.js';
import type { LeaderDuties } from '../../../leader/core/index.js';
import type { EntryBody, NodeId } from '../../../../core/raft/index.js';
import {
  ANONYMOUS,
  awaitsReply,
  RequestKind,
  type Caller,
  type Reply,
  type Request,
} from '../../../../core/session/frames.js';
import { admit, misplaced } from './admission.js';
import { auditUnknown, auditWrite } from '../auth/audit.js';
import type { Burst } from './backlog.js';
import type { ConnectionId, Ports, Report } from '../ports.js';
import { forward, type ForwardDependencies } from '../../../follower/core/forward.js';
import { LoginUses, USE_REPORT } from '../auth/login-uses.js';
import { PasswordChecks } from '../../../leader/core/password-checks.js';
import { PostponedWrites } from '../../../leader/core/postponed-writes.js';
import {
  addProposal,
  commandBody,
  endProposal,
  noProposals,
  takeInLog,
  takePending,
  type Origin,
  type Proposed,
} from '../../../leader/core/proposals.js';
import { ReadHandler } from '../reads/read-handler.js';
import type { ReplicaConfig, ReplicaCounters } from '../replica-config.js';
import { NODE_RULES, type NodeRules } from '../rules.js';
import { Replies } from './replies.js';
import { RequestLog } from '../../../../core/diagnostics/request-log.js';
import type { RequestContext } from './request-context.js';
import { userOf } from '../auth/users.js';
import { accessProblem, sumOf } from '../../../leader/core/session-access.js';
import { SessionRequests } from '../../../leader/core/sessions.js';

/** Ids that one process may use for forwarded requests. The first is a random 32-bit seed times this, below 2^53. */
const IDS_PER_INCARNATION = 2 ** 20;
/** How often pending requests are checked for timeouts. */
const EXPIRE_EVERY_MS = 100;

export class RequestHandler {
  readonly #config: ReplicaConfig;
  readonly #limits: RequestLimits;
  readonly #rules: NodeRules;
  readonly #ports: Ports;
  readonly #counters: ReplicaCounters;
  readonly proposals = noProposals();
  readonly reads: ReadHandler;
  readonly replies: Replies;
  readonly passwords: PasswordChecks;
  readonly logins: LoginUses;
  readonly #failedWrites: RequestLog<Extract<Report, { readonly type: 'request' }>>;
  readonly #forwarding: Forwarding<Origin>;
  readonly #forwardDependencies: ForwardDependencies;
  readonly #sessionRequests: SessionRequests;
  readonly #postponed = new PostponedWrites();
  #expireAt = Infinity;

  constructor(config: ReplicaConfig, ports: Ports, counters: ReplicaCounters) {
    this.#config = config;
    // As in etcd: a lease must outlive the wait for an election, or its client would give it up in a failover.
    const leaseTtlMin = Math.ceil((1.5 * config.electionTimeoutMsMin) / 1_000);
    this.#limits = { ...config.limits, leaseTtlMin };
    this.#rules = config.rules?.node ?? NODE_RULES;
    this.#ports = ports;
    this.#counters = counters;
    this.replies = new Replies(config.nodeId, ports);
    this.reads = new ReadHandler(config, ports, counters, this.replies, this.#rules);
    this.logins = new LoginUses(config.leader, ports, () => this.reads.watches.tokens());
    this.passwords = new PasswordChecks({
      ports,
      replies: this.replies,
      limits: config.limits,
      timeoutMs: config.readTimeoutMs,
      propose: (login, origin, address) => this.#propose(login, origin, address),
      request: (...request) => this.request(...request),
      noteRefused: (origin, code) => this.#noteFailed(origin, 'refused', code),
    });
    this.#failedWrites = new RequestLog((report) => ports.report(report));
    this.#sessionRequests = new SessionRequests({
      config,
      rules: this.#rules,
      ports,
      replies: this.replies,
      proposals: this.proposals,
      propose: (command, origin) => this.#propose(command, origin),
      postpone: (origin, request) => this.#postpone(origin, request),
      noteRefused: (origin, code) => this.#noteFailed(origin, 'refused', code),
    });
    this.#forwarding = new Forwarding((config.seed >>> 0) * IDS_PER_INCARNATION + 1);
    this.#forwardDependencies = {
      config,
      ports,
      replies: this.replies,
      forwarding: this.#forwarding,
    };
  }

  get waiting(): number {
    const { bodies, inLog } = this.proposals;
    const own = bodies.length + inLog.size + this.#postponed.size;
    return own + this.reads.shares.reads + this.#forwarding.pending.size;
  }

  get deadline(): number {
    const own = Math.min(this.#expireAt, this.passwords.deadline, this.logins.deadline);
    return this.reads.isActive ? Math.min(own, this.reads.deadline) : own;
  }

  /** Handles a request from a client or a proxy that is connected to this node. */
  clientRequest(
    burst: Pick<Burst, 'connection' | 'isProxy' | 'address'>,
    request: Request,
    context: RequestContext,
    now: number,
  ): void {
    const { connection, isProxy } = burst;
    const excess = isProxy ? null : this.#sessionRequests.excess(burst, request, now);
    if (excess === null) this.request(connection, request, context, now);
    else this.replies.notDone({ connection, id: request.id }, 'too-many-sessions', excess);
  }

  /** `connection`: the negative id of the node that forwarded the request, if one did. */
  request(connection: ConnectionId, request: Request, context: RequestContext, now: number): void {
    try {
      this.#route(connection, request, context, now);
    } catch (error) {
      if (awaitsReply(request.kind)) this.replies.crashed({ connection, id: request.id }, error);
      else this.#ports.report({ type: 'request-error', error });
    }
  }

  #route(connection: ConnectionId, request: Request, context: RequestContext, now: number): void {
    const { id, session, sequence, caller } = request;
    if (caller?.token !== undefined) {
      if (request.kind !== RequestKind.login) this.logins.used(caller.token, context, now);
      if (connection < 0 && id === USE_REPORT) return;
    }
    if (request.kind === RequestKind.grant) {
      this.reads.grant(connection, id, request.credit);
    } else if (request.kind === RequestKind.cancel) {
      this.reads.cancel(connection, id);
    } else if (context.divergence) {
      // With this code, proxies and clients ask another node.
      this.replies.notDone({ connection, id }, 'stopping', context.divergence.message);
    } else if (request.kind === RequestKind.staleRead && context.completeness.reason !== null) {
      const message = `${this.#config.name} does not have all data yet: ${context.completeness.reason}`;
      this.replies.notDone({ connection, id }, 'no-leader', message);
    } else if (request.kind === RequestKind.staleRead && !context.stopping) {
      this.reads.read(connection, request, false, context, now);
    } else if (context.failure !== null) {
      const { code, message } = context.failure;
      this.replies.notDone({ connection, id }, code === 'disk-full' ? code : 'stopping', message);
    } else if (context.stopping) {
      const message = `${this.#config.name} is stopping; ask another node.`;
      this.replies.notDone({ connection, id }, 'stopping', message);
    } else if (request.kind === RequestKind.ping) {
      this.#ping(connection, id, context);
    } else if (request.kind === RequestKind.read) {
      this.reads.read(connection, request, true, context, now);
    } else if (request.kind === RequestKind.watch) {
      this.reads.watch(connection, request, context, now);
    } else if (context.role === 'leader') {
      this.#write({ connection, id, session, sequence }, request, context, now);
    } else if (forward(this.#forwardDependencies, connection, request, context.leader, now)) {
      this.#counters.forwarded++;
    }
  }

  #ping(connection: ConnectionId, id: number, { leader }: RequestContext): void {
    const from = { connection, id };
    if (leader !== null) this.replies.done(from);
    else this.replies.notDone(from, 'no-leader', `${this.#config.name} knows no leader.`);
  }

  /** A new leader has writes that wait until it has caught up. */
  get hasPostponed(): boolean {
    return this.#postponed.size > 0;
  }

  /** Handles the postponed writes, if this leader has caught up. */
  resume(context: RequestContext, now: number): void {
    if (!context.caughtUp || context.role !== 'leader') return;
    for (const { origin, request } of this.#postponed.take()) {
      this.request(origin.connection, request, context, now);
    }
  }

  /** Passes the leader's reply on to the client. */
  forwardReply(from: NodeId, id: number, reply: Reply): void {
    const origin = this.#forwarding.answered(id, from);
    if (origin) this.replies.forwarded(origin, reply);
  }

  connectionClosed(connection: ConnectionId): void {
    this.reads.forget(connection);
    this.passwords.forget(connection);
    this.#sessionRequests.forget(connection);
  }

  /** Proposes an entry of the leader itself. No client waits for it. */
  propose(body: EntryBody): void {
    addProposal(this.proposals, body, null);
  }

  /** The same for a command. One whose text does not read back is dropped. */
  proposeCommand(command: Command): void {
    const body = commandBody(command, this.#ports, this.#counters);
    if ('kind' in body) this.propose(body);
  }

  proposalRefused(reason: string, leader: NodeId | null): void {
    for (const origin of takePending(this.proposals)) {
      this.#counters.proposalsFailed++;
      if (reason === 'too-many-uncommitted') {
        const message = 'too many writes already wait for a majority; send it again in a moment.';
        this.replies.notDone(origin, 'overloaded', message);
      } else {
        const message = `${this.#config.name} is transferring the leadership; send it again.`;
        this.replies.notDone(origin, 'not-leader', message, leader ?? 0);
      }
    }
  }

  /** The entry `index`, which a client has proposed, is applied: answers it. `duties`: null unless this node leads. */
  applied(
    index: number,
    proposed: Proposed,
    result: Applied | null,
    duties: LeaderDuties | null,
    isRepeat = false,
  ): void {
    endProposal(this.proposals, index);
    if (result === null) return;
    try {
      this.#answer(proposed, result, duties, isRepeat);
    } catch (error) {
      this.replies.crashed(proposed, error);
    }
  }

  #answer(
    proposed: Proposed,
    result: Applied,
    duties: LeaderDuties | null,
    isRepeat: boolean,
  ): void {
    const { command } = proposed;
    if (command.kind === 'login') {
      this.passwords.applied(proposed, command, result);
      return;
    }
    if (command.kind === 'close-session') duties?.sessions.ended(command.session);
    const refused = result.kind === 'refused' ? result : null;
    if (refused !== null) this.#noteFailed(proposed, 'refused', refused.code);
    if (command.kind === 'write')
      auditWrite(this.#ports, command, proposed.address, refused, isRepeat);
    this.replies.applied(proposed, command, result);
  }

  tick(now: number): void {
    if (now >= this.#failedWrites.windowEnd) this.#failedWrites.nextWindow(now);
    if (this.reads.shares.reads > 0) this.reads.tick(now);
    if (now < this.#expireAt) return;
    this.#expireAt = Infinity;
    this.reads.expire(now);
    const late = this.#forwarding.take(({ dueAt }) => dueAt <= now);
    this.#unknown(late, 'the leader did not answer in time.');
  }

  /** A stream to or from the peer broke: forwarded requests or their replies may be lost. */
  peerBroken(peer: NodeId): void {
    const why = `the connection to node ${peer} broke before the answer came.`;
    this.#unknown(
      this.#forwarding.take(({ to }) => to === peer),
      why,
    );
  }

  leaderChanged(): void {
    this.#unknown(this.#forwarding.take(), 'the leader changed before the answer came.');
  }

  leadershipLost(): void {
    const message = `${this.#config.name} is no longer the leader; send it again.`;
    for (const origin of this.#takeWaiting()) this.replies.notDone(origin, 'not-leader', message);
    if (!this.#rules.forgetsProposals()) return;
    this.#unknown(this.#takeInLog(), 'this node lost the leadership meanwhile.');
  }

  /** The storage failed: answers all pending requests. */
  failed(message: string): void {
    for (const origin of [...this.#takeWaiting(), ...takePending(this.proposals)]) {
      this.replies.notDone(origin, 'stopping', message);
    }
    this.#unknown(this.#takeInLog(), message);
    this.#unknown(this.#forwarding.take(), message);
    this.reads.abandon(message);
  }

  /** Ends an event: sends the collected replies, and plans the next check for timeouts. */
  endEvent(now: number): void {
    if (this.reads.shares.reads + this.#forwarding.pending.size === 0) this.#expireAt = Infinity;
    else if (this.#expireAt === Infinity) this.#expireAt = now + EXPIRE_EVERY_MS;
    if (this.replies.count > 0) this.#sendReplies();
  }

  /** Removes the requests that are not proposed yet. */
  #takeWaiting(): Origin[] {
    return [...this.#postponed.take().map(({ origin }) => origin), ...this.passwords.takeAll()];
  }

  /** The next leader may still commit these proposals, and it does not know their clients. */
  #takeInLog(): Origin[] {
    const proposals = takeInLog(this.proposals);
    this.#counters.proposalsFailed += proposals.length;
    for (const { command, address } of proposals) auditUnknown(this.#ports, command, address);
    return proposals;
  }

  #sendReplies(): void {
    for (const [connection, replies] of this.replies.take()) {
      this.#sessionRequests.answered(connection, replies);
      if (connection > 0) this.#ports.network.reply(connection, replies);
      else this.#replyToPeer(-connection as NodeId, replies);
    }
  }

  #replyToPeer(peer: NodeId, replies: readonly Reply[]): void {
    for (const reply of replies) {
      this.#ports.network.send(peer, { type: 'forward-reply', id: reply.id, reply });
    }
  }

  /** On the leader: proposes requests that change the state, and renews sessions. */
  #write(origin: Origin, request: Request, context: RequestContext, now: number): void {
    switch (request.kind) {
      case RequestKind.write:
        this.#operation(origin, request, context, now);
        return;
      case RequestKind.openSession:
      case RequestKind.closeSession:
      case RequestKind.keepAlive:
        this.#aboutSession(origin, request, context, now);
        return;
      case RequestKind.leaderRead:
        this.reads.leaderRead(origin.connection, request, now);
        return;
      case RequestKind.login:
        if (context.caughtUp) this.passwords.logIn(origin, request, context.store.auth, now);
        else this.#postpone(origin, request);
        return;
      default:
        this.replies.refused(origin, {
          code: 'unimplemented',
          message:
            `request kind ${request.kind} is not known here (1 to 11 are); ` +
            'is the client newer than this node?',
        });
    }
  }

  #aboutSession(origin: Origin, request: Request, context: RequestContext, now: number): void {
    const user = this.#userOf(request.caller ?? ANONYMOUS, context);
    if (user === null) this.#postpone(origin, request);
    else if (request.kind !== RequestKind.openSession) {
      this.#sessionRequests.keepOrClose(origin, request, user, context, now);
    } else this.#sessionRequests.open(origin, request, user, context);
  }

  #operation(origin: Origin, request: Request, context: RequestContext, now: number): void {
    const admitted = admit(request, this.#limits);
    if (admitted.kind === 'refused' || !(admitted.kind === 'new-password' || isWrite(admitted))) {
      const refusal = misplaced(admitted);
      this.#noteFailed(origin, 'refused', refusal.code);
      this.replies.refused(origin, refusal);
      return;
    }
    const { session, sequence, lowestAwaited, caller = ANONYMOUS } = request;
    if (session !== 0 && sequence === 0) {
      const message = 'a write in a session needs a sequence number from 1 on (session.proto).';
      this.replies.refused(origin, { code: 'malformed', message });
      return;
    }
    const user = this.#userOf(caller, context);
    if (user === null) {
      this.#postpone(origin, request);
      return;
    }
    const password = admitted.kind === 'new-password' ? admitted.password : null;
    const operation =
      admitted.kind === 'new-password'
        ? {
            ...admitted.change,
            verifier: this.passwords.verifierOf(request) ?? admitted.change.verifier,
          }
        : admitted;
    if (!this.#isReadableEverywhere(origin, request, operation, context)) return;
    const command = {
      kind: 'write',
      session,
      // Without a session they have no meaning, and no text in the log.
      sequence: session === 0 ? 0 : sequence,
      lowestAwaited: session === 0 ? 0 : lowestAwaited,
      operation,
      sum: session === 0 ? undefined : sumOf(operation, request),
    } as const;
    const write = user === undefined ? command : Object.assign(command, { user });
    const { store } = context;
    const foreign = session === 0 ? null : accessProblem(request, user, store, this.#ports);
    if (foreign === null) this.#sessionRequests.renew(session, context, now);
    // While entries are left to apply, one of them may change the rights, or be this write itself. But a password is never
    // hashed without the right: it may wait for minutes, and meanwhile the session of a proxy runs out of numbers.
    const isChecked = context.unapplied === 0 || password !== null;
    const denied = foreign ?? (isChecked ? store.denialOf(write) : null);
    if (denied !== null) {
      auditWrite(this.#ports, write, caller.address, denied);
      this.replies.refused(origin, denied);
    } else if (password !== null && this.passwords.verifierOf(request) === undefined) {
      this.passwords.hash(origin, request, password, store.auth, now);
    } else this.#propose(write, origin, caller.address);
  }

  /** The user of the request; undefined: nobody. Null: the entries that are left may have the login, or its end. */
  #userOf(caller: Caller, context: RequestContext): string | undefined | null {
    const { store, caughtUp, completeness } = context;
    const { enabled } = store.auth;
    if (caller.token === undefined && !enabled && completeness.knowsRights) return undefined;
    if (!caughtUp) return null;
    const ended = enabled && caller.token !== undefined ? LOGIN_ENDED : undefined;
    return userOf(caller, store.auth, this.#ports) ?? ended;
  }

  /** Whether all nodes can read the operation in the log. Otherwise the request is answered or postponed. */
  #isReadableEverywhere(
    origin: Origin,
    request: Request,
    operation: WriteOperation,
    { store, caughtUp }: RequestContext,
  ): boolean {
    const { formatLevel } = writeDefinition(operation);
    if (formatLevel <= FIRST_RELEASE_FORMAT || formatLevel <= store.formatLevel) return true;
    const message = `${operation.kind} needs format level ${formatLevel}, and the cluster has ${store.formatLevel}; upgrade all nodes.`;
    // A new leader knows the level only when it has caught up.
    if (caughtUp) this.replies.refused(origin, { code: 'unimplemented', message });
    else this.#postpone(origin, request);
    return false;
  }

  #postpone(origin: Origin, request: Request): void {
    if (this.#postponed.add({ origin, request })) return;
    const message = 'the new leader is still applying what was committed before it; send it again.';
    // With this code, proxies and clients send it again by themselves.
    this.replies.notDone(origin, 'leader-changed', message);
  }

  #propose(
    command: Command,
    { connection, id, session, sequence }: Origin,
    address?: string,
  ): void {
    // Without `...`, for speed: in V8 each copy made with it has its own hidden class, which slows down property access.
    const proposed = { connection, id, session, sequence, command, address };
    const body = commandBody(command, this.#ports, this.#counters);
    if ('kind' in body) addProposal(this.proposals, body, proposed);
    else this.replies.refused(proposed, body);
  }

  #unknown(origins: readonly Origin[], why: string): void {
    const message =
      `${why} It may or may not have happened; sent again with the same session and sequence ` +
      'it happens once at most.';
    for (const origin of origins) {
      this.#noteFailed(origin, 'unknown', 'leader-changed');
      this.replies.unknown(origin, 'leader-changed', message);
    }
  }

  #noteFailed({ session, sequence }: Origin, outcome: 'refused' | 'unknown', code: string): void {
    this.#failedWrites.add({ type: 'request', outcome, session, sequence, code });
  }
}
