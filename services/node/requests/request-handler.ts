/**
 * Routes the requests of clients, proxies and other nodes for `Replica`. Every node serves reads and watches itself
 * (`ReadHandler`). A leader executes the other requests (`Leader`), and a follower sends these requests to the leader
 * (`Forwarding`). Each request that awaits an answer gets exactly one answer, unless its connection is closed.
 *
 * Each request takes the same way: `admit` reserves its memory, its handler decodes it and checks its permissions, and
 * its last reply frees the memory (`open-requests.ts`).
 *
 * An unexpected error ends only its request. That is safe because nothing here changes the replicated state.
 */
import { isLivenessProbe } from '#core/envelope/liveness-probe.js';
import type { ClusterContext } from '#core/kv/index.js';
import { awaitsReply, RequestKind, type Request, type ErrorCode } from '#core/envelope/frames.js';
import { Forwarding } from '#services/follower/forwarding.js';
import type { Leader } from '#services/leader/leader.js';
import { PasswordJobs } from '#services/leader/password-jobs.js';
import { LoginUses, LOGIN_REPORT_ID } from './login-uses.js';
import {
  type ConnectionId,
  type Ports,
  forwarderOf,
  type PasswordResult,
} from '#services/replica/ports.js';
import { ReadHandler } from '#services/follower/reads/read-handler.js';
import { check, checkEqual } from '#core/invariants/checks.js';
import type { Requester } from '#services/replica/open-requests.js';
import { type ReplicaConfig, CLIENT_BOUNDS } from '#services/replica/replica-config.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import type { Sender } from './backlog.js';
import { type WriteSource, Replies } from '#services/replica/replies.js';
import type { RequestContext } from '#services/replica/request-context.js';
import { SessionLimit } from './session-limit.js';

const TIMEOUT_CHECK_INTERVAL_MS = 100;

export type NodeContext = RequestContext<Leader>;

export class RequestHandler {
  readonly replies: Replies;
  readonly reads: ReadHandler;
  readonly passwordJobs: PasswordJobs;
  readonly forwarding: Forwarding;
  readonly logins: LoginUses;
  readonly #sessionLimit: SessionLimit;
  readonly #name: string;
  readonly #ports: Ports;
  readonly #counters: ReplicaCounters;
  /** When the next check for timeouts is due, in ms. Infinity while no read or forwarded request is pending. */
  #timeoutCheckAt = Infinity;

  constructor(
    config: ReplicaConfig,
    ports: Ports,
    counters: ReplicaCounters,
    describeMembers?: ClusterContext['describe'],
  ) {
    this.#name = config.name;
    this.#ports = ports;
    this.#counters = counters;
    this.replies = new Replies(config.nodeId, ports, describeMembers);
    this.reads = new ReadHandler(config, ports, counters, this.replies);
    this.passwordJobs = new PasswordJobs(ports);
    this.forwarding = new Forwarding(config, ports.network, this.replies);
    this.logins = new LoginUses(config.leader, ports, this.reads);
    this.#sessionLimit = new SessionLimit((config.bounds ?? CLIENT_BOUNDS).sessionsPerConnection);
  }

  /** The number of reads and forwarded requests that the node should finish before it stops. */
  get waiting(): number {
    return this.reads.waiting + this.forwarding.size;
  }

  /** When `tick` or `reads.answer` is due, in ms. */
  get deadline(): number {
    const deadline = Math.min(this.#timeoutCheckAt, this.logins.deadline);
    return this.reads.isActive ? Math.min(deadline, this.reads.deadline) : deadline;
  }

  /**
   * Opens the requests that have just arrived, which reserves their memory. Returns the requests for the backlog, and
   * rejects those that get no memory.
   *
   * The other requests are handled at once. A ping is open until its reply, but reserves 0 bytes. Grants, cancellations
   * and login reports get no reply, so they are never opened.
   */
  admit(
    connection: ConnectionId,
    requests: readonly Request[],
    context: NodeContext,
    now: number,
  ): Request[] {
    const { open } = this.replies;
    const admitted: Request[] = [];
    for (const request of requests) {
      const { id, kind } = request;
      if (!awaitsReply(kind) || isLoginReport(connection, request)) {
        this.handle(connection, request, context, now);
        continue;
      }

      // Only the message of a peer can repeat an id. The admission refuses that for clients.
      if (open.has(connection, id)) continue;

      // A request is rejected if its caller has no room for it in the memory pool for clients.
      const hasMemory = open.add(connection, request);
      if (!hasMemory) this.replies.overloaded({ connection, id });
      else if (kind === RequestKind.ping) this.handle(connection, request, context, now);
      else admitted.push(request);
    }
    return admitted;
  }

  /** Handles an admitted request whose turn in the backlog has come. */
  handleFromClient(sender: Sender, request: Request, context: NodeContext, now: number): void {
    const { connection, isProxy = false } = sender;
    // A proxy has the sessions of many clients on one connection, and limits each client itself.
    const limitMessage = isProxy ? null : this.#sessionLimit.check(sender, request, now);
    if (limitMessage === null) this.handle(connection, request, context, now);
    else this.replies.notDone({ connection, id: request.id }, 'too-many-sessions', limitMessage);
  }

  /** Handles an admitted request, or resumes a postponed request. Never throws. */
  handle(connection: ConnectionId, request: Request, context: NodeContext, now: number): void {
    try {
      this.#route(connection, request, context, now);
    } catch (error) {
      if (awaitsReply(request.kind)) this.replies.crashed({ connection, id: request.id }, error);
      else this.#ports.report({ type: 'request-error', error });
    }
  }

  /** Handles the requests that have waited in the leader's throttle, and whose turn has come. */
  resumePostponed(context: NodeContext, now: number): void {
    context.leadership?.resume(context, now, ({ source, request }) =>
      this.handle(source.connection, request, context, now),
    );
  }

  /** Continues the login or the write that waited for its password to be verified or hashed. */
  onPasswordResult(result: PasswordResult, context: NodeContext, now: number): void {
    const job = this.passwordJobs.finish(result, now);
    const write = context.leadership?.onPasswordResult(job, result, now);
    if (write) this.handle(write.connection, write.request, context, now);
  }

  /** Drops the requests of a closed connection. Writes that are proposed still take effect. */
  onConnectionClosed(connection: ConnectionId, leader: Leader | null): void {
    this.#sessionLimit.forget(connection);

    // Every request in the queues below is open (see `checkInvariants`). So the search can be skipped if none was open.
    const hadOpenRequests = this.replies.open.closeAll(connection);
    if (!hadOpenRequests) return;

    this.reads.forget(connection);
    leader?.forget(connection);
    this.forwarding.forget(connection);
  }

  /** Runs the timers that are due: for retries of reads, for timeouts and for logins. */
  tick(context: NodeContext, now: number): void {
    if (this.reads.waiting > 0) this.reads.tick(now);

    if (now >= this.#timeoutCheckAt) {
      this.#timeoutCheckAt = Infinity;
      this.reads.expire(now);
      this.forwarding.expire(now);
    }

    if (now >= this.logins.deadline) this.logins.tick(context, now);
  }

  /** Answers all reads and forwarded requests when this node can no longer write. `reason` is their error message. */
  abandonAll(reason: string): void {
    this.forwarding.abandonAll(reason);
    this.reads.abandonAll(reason);
  }

  /** Sends the replies of this event, and plans the next check for timeouts. */
  endEvent(now: number): void {
    this.replies.events.tick(now);
    if (this.reads.waiting + this.forwarding.size === 0) this.#timeoutCheckAt = Infinity;
    else if (this.#timeoutCheckAt === Infinity)
      this.#timeoutCheckAt = now + TIMEOUT_CHECK_INTERVAL_MS;
    if (this.replies.isEmpty) return;
    const { network } = this.#ports;
    for (const [connection, replies] of this.replies.take()) {
      this.#sessionLimit.onReplies(connection, replies);
      const forwarder = forwarderOf(connection);
      if (forwarder === null) network.reply(connection, replies);
      else {
        for (const reply of replies)
          network.send(forwarder, { type: 'forward-reply', id: reply.id, reply });
      }
    }
  }

  #route(connection: ConnectionId, request: Request, context: NodeContext, now: number): void {
    const { id, kind, session, sequence, caller } = request;
    if (caller?.token !== undefined) {
      if (kind !== RequestKind.login) this.logins.recordUse(caller.token, context, now);
      if (isLoginReport(connection, request)) return;
    }
    // `grant` (flow control) and `cancel` refer to an open range or watch, so even an unhealthy node handles them.
    if (kind === RequestKind.grant) this.reads.grant(connection, id, request.credit);
    else if (kind === RequestKind.cancel) {
      this.replies.open.markCancelled(connection, id);
      this.reads.cancel(connection, id);
    } else this.#serve({ connection, id, session, sequence }, request, context, now);
  }

  #serve(source: WriteSource, request: Request, context: NodeContext, now: number): void {
    const { connection } = source;
    const { kind } = request;
    const { leadership } = context;
    // Only the leader can tell whether an unapplied change of the rights is committed. So a stale read then asks it,
    // and so does a watch, which skips that question only if it has a minimum revision.
    const knowsRights = context.completeness.knowsRights || isLivenessProbe(request);
    const rejection = this.#checkAvailability(kind === RequestKind.staleRead, knowsRights, context);
    if (rejection !== null) {
      this.replies.notDone(source, rejection.code, rejection.message);
    } else if (kind === RequestKind.read || kind === RequestKind.staleRead) {
      this.reads.read(connection, request, kind === RequestKind.read || !knowsRights, context, now);
    } else if (kind === RequestKind.watch) {
      const watch = knowsRights ? request : { ...request, minRevision: 0 };
      this.reads.watch(connection, watch, context, now);
    } else if (kind === RequestKind.ping) {
      const evidence = request.takesEvidence === true ? leadership?.giveEvidence() : undefined;
      if (context.leader !== null) this.replies.done(source, evidence);
      else this.replies.notDone(source, 'no-leader', `${this.#name} knows no leader.`);
    } else if (leadership === null) {
      if (this.forwarding.forward(source, request, context.leader, now)) this.#counters.forwarded++;
    } else if (kind === RequestKind.leaderRead) {
      this.reads.leaderRead(connection, request, now);
    } else {
      leadership.accept(source, request, context, now);
    }
  }

  /**
   * Returns why this node cannot serve the request now, or null. The code tells callers how to react, and only the
   * message has the cause: `stopping` means "use another node", and `no-leader` means "retry soon".
   */
  #checkAvailability(
    isStaleRead: boolean,
    knowsRights: boolean,
    { divergence, completeness, failure, leader, stopping }: NodeContext,
  ): { code: ErrorCode; message: string } | null {
    // The data of this node differs from that of the majority, so even a stale read could be wrong.
    if (divergence) return { code: 'stopping', message: divergence.message };
    if (isStaleRead && completeness.reason !== null) {
      const message = `${this.#name} does not have all data yet: ${completeness.reason}`;
      return { code: 'no-leader', message };
    }
    if (isStaleRead && !knowsRights && (leader === null || failure !== null)) {
      const message = `${this.#name} cannot check your rights: its log changes them, and no leader has confirmed that; start the other nodes.`;
      return { code: 'no-leader', message };
    }
    // A stale read needs no disk, so it is served even after a failure.
    if (isStaleRead && !stopping) return null;
    if (failure !== null) {
      const { code, message } = failure;
      return { code: code === 'disk-full' ? code : 'stopping', message };
    }
    if (!stopping) return null;
    return { code: 'stopping', message: `${this.#name} is stopping; ask another node.` };
  }

  /** Call it after `endEvent`. `backlog` has the requests that are admitted and not handled yet. */
  checkInvariants(context: NodeContext, now: number, backlog: readonly Requester[] = []): void {
    const { reads, forwarding, logins, replies } = this;
    reads.checkInvariants(now);
    this.passwordJobs.checkInvariants(context.leadership !== null);
    forwarding.checkInvariants(context.leader);
    logins.checkInvariants(now);
    this.#sessionLimit.checkInvariants(replies.open);

    check('each event sends its replies', replies.isEmpty && replies.units === 0);
    const reservations = reads.listOpenRanges().map(({ reservation }) => reservation);
    const held = this.#listRequests(context.leadership);
    replies.open.checkInvariants([...backlog, ...held], reservations);
    for (const watch of reads.watches.listRequests())
      check('a cancelled watch ends at once', !replies.open.isCancelled(watch));

    const { deadline } = this;
    const rule = 'a node wakes for the deadlines of its requests';
    check(rule, deadline <= logins.deadline);
    if (reads.waiting > 0 || reads.watches.size > 0) check(rule, deadline <= reads.deadline);
    if (reads.waiting > 0 || forwarding.size > 0)
      check(rule, deadline <= now + TIMEOUT_CHECK_INTERVAL_MS);
  }

  checkAtRest(leader: Leader | null): void {
    checkEqual(
      'only watches stay open at a node',
      this.#listRequests(leader).length,
      this.reads.watches.size,
    );
    this.reads.checkAtRest();
    this.passwordJobs.checkAtRest();
  }

  #listRequests(leader: Leader | null): Requester[] {
    const { reads, passwordJobs, forwarding, replies } = this;
    // These continue after their connection has closed.
    const running = passwordJobs.listRunning();
    return [
      ...reads.listRequests(),
      ...(leader?.listRequests() ?? []),
      ...running.filter(({ connection, id }) => replies.open.has(connection, id)),
      ...forwarding.listRequests(),
    ];
  }
}

/** Whether a follower only reports that a token is in use. There is nothing to execute or answer. */
function isLoginReport(connection: ConnectionId, { id, caller }: Request): boolean {
  return forwarderOf(connection) !== null && id === LOGIN_REPORT_ID && caller?.token !== undefined;
}
