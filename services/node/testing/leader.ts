/** A leader without peers and disk: it commits what it proposes at once. */
import { encodeCommand, Store, type AuthChange } from '#core/kv/index.js';
import { nodeId } from '#core/raft/index.js';
import { emptyRequest, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import type { Leader } from '#services/leader/leader.js';
import type { LeaderParts } from '#services/leader/parts.js';
import { createLeader } from '#services/leader/testing/leader.js';
import type { LeaderConfig } from '#services/replica/leader-config.js';
import type { AuditRecord, Ports, Report } from '#services/replica/ports.js';
import { CLIENT_BOUNDS } from '#services/replica/replica-config.js';
import { ReplicaCounters } from '#services/replica/replica-counters.js';
import { replicaConfig } from '#services/replica/testing/config.js';
import { RequestHandler, type NodeContext } from '../requests/request-handler.js';

export const WHOLE_HISTORY = {
  revisions: Infinity,
  exemptFromCountMs: 0,
  bytesMax: Infinity,
  exemptFromSizeMs: 0,
};
const LEADER = { sessionTimeoutMs: 60_000, history: WHOLE_HISTORY } as LeaderConfig;
const LIMITS = { requestBytesMax: 999, txnOperationsMax: 9 };

export class LoneLeader {
  readonly store = new Store();
  readonly leader: Leader;
  readonly parts: LeaderParts;
  readonly reports: Report[] = [];
  readonly audited: AuditRecord[] = [];
  /** The texts of the committed commands. */
  readonly log: string[] = [];
  unreadBytes = 0;
  readonly handler: RequestHandler;
  #context: NodeContext;
  #replies: Reply[] = [];
  #lastId = 0;
  #now = 0;

  constructor(sessionsMax = 100, otherPorts: Partial<Ports> = {}, unapplied = 0, limits = LIMITS) {
    const ports: Ports = {
      digest: (token) => token,
      disk: { submit: () => undefined },
      secret: () => 1_000_000 + this.#lastId,
      network: {
        send: () => true,
        reply: (_, replies) => void this.#replies.push(...replies),
        unread: () => this.unreadBytes,
        publish: () => undefined,
      },
      report: (report) => void this.reports.push(report),
      audit: (record) => void this.audited.push(record),
      ...otherPorts,
    };
    const config = replicaConfig({
      seed: 5,
      readTimeoutMs: 30_000,
      leader: LEADER,
      bounds: { ...CLIENT_BOUNDS, sessionsMax },
      limits,
      partKeys: 2,
    });
    const counters = new ReplicaCounters();
    this.handler = new RequestHandler(config, ports, counters);
    const { replies, passwordJobs } = this.handler;
    ({ leader: this.leader, parts: this.parts } = createLeader(
      { config, ports, counters, replies, passwordJobs },
      this.store,
    ));
    this.#context = {
      role: 'leader',
      leader: nodeId(1),
      store: this.store,
      leadership: this.leader,
      term: 1,
      hasAppliedOwnTerm: true,
      completeness: { reason: null, knowsRights: true },
      unapplied,
      stopping: false,
      failure: null,
    };
  }

  /** Enables authentication. Each of these users may write all keys, and is known by its certificate. */
  addUsers(...names: string[]): void {
    this.changeAuth({ change: 'add-role', role: 'root' });
    for (const user of ['root', ...names]) {
      this.changeAuth({ change: 'add-user', user });
      this.changeAuth({ change: 'grant-role', user, role: 'root' });
    }
    this.changeAuth({ change: 'enable' });
  }

  changeAuth(change: Partial<AuthChange>): void {
    const blank = {
      kind: 'auth',
      user: '',
      role: '',
      verifier: '',
      permission: null,
    };
    const operation = { ...blank, ...change } as AuthChange;
    const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;
    const text = encodeCommand({ ...write, operation, user: 'root' });
    this.store.apply(this.store.appliedIndex + 1, text);
  }

  /** Handles a request of a proxy, and returns all replies that follow. */
  askAll(kind: number, more: Partial<Request> = {}): Reply[] {
    this.send(kind, more);
    return this.settle();
  }

  /** Handles a request of a proxy, but commits and confirms nothing yet. */
  send(kind: number, more: Partial<Request> = {}): void {
    const request = { ...emptyRequest(++this.#lastId, kind), ...more };
    const connection = { connection: 1, isProxy: true };
    for (const admitted of this.handler.admit(1, [request], this.#context, this.#now))
      this.handler.handleFromClient(connection, admitted, this.#context, this.#now);
  }

  /** Commits the writes, confirms the reads, and returns the replies of the next ten events. */
  settle(): Reply[] {
    this.#commit();
    const question = this.handler.reads.closeBatch();
    if (question !== null) this.handler.reads.confirmBatch(question, this.store.appliedIndex, 0);
    for (let turn = 0; turn < 10; turn++) {
      this.#now += 10;
      this.handler.reads.answer(this.#context, this.#now);
      this.handler.endEvent(this.#now);
    }
    this.#checkInvariants();
    return this.#replies.splice(0);
  }

  /** Changes what the node knows about itself, such as the state of its disk. */
  assume(facts: Partial<NodeContext>): void {
    this.#context = { ...this.#context, ...facts };
    if (this.#context.role !== 'leader') this.#context = { ...this.#context, leadership: null };
  }

  /** The node can no longer write. */
  fail(message: string): void {
    this.leader.end({ type: 'failed', message });
    this.assume({ leadership: null });
    this.handler.abandonAll(message);
  }

  /** Ends the event, and then wakes only at its deadlines, as a node does. It commits and confirms nothing. */
  pass(ms: number): Reply[] {
    const { handler } = this;
    const { writes, passwords } = this.#context.leadership === null ? {} : this.parts;
    const deadline = () =>
      Math.min(handler.deadline, writes?.deadline ?? Infinity, passwords?.deadline ?? Infinity);
    const end = this.#now + ms;
    for (; this.#now <= end; this.#now = Math.max(this.#now + 1, deadline())) {
      handler.tick(this.#context, this.#now);
      if (passwords && this.#now >= passwords.deadline) passwords.tick(this.store.auth, this.#now);
      if (writes && writes.throttle.size > 0) handler.resumePostponed(this.#context, this.#now);
      if (handler.reads.isActive) handler.reads.answer(this.#context, this.#now);
      handler.endEvent(this.#now);
    }
    this.#now = end;
    this.#checkInvariants();
    return this.#replies.splice(0);
  }

  /** Like `askAll`, for a request with one reply. */
  ask(kind: number, more: Partial<Request> = {}): Reply {
    const [reply, ...others] = this.askAll(kind, more);
    if (reply === undefined || others.length > 0) throw new Error('there is not exactly one reply');
    return reply;
  }

  /** Opens a session, and returns its id. */
  open(more: Partial<Request> = {}): number {
    return this.ask(RequestKind.openSession, more).session;
  }

  #checkInvariants(): void {
    const { proposals, writes, passwords } = this.parts;
    this.handler.checkInvariants(this.#context, this.#now);
    proposals.checkInvariants(this.store.appliedIndex);
    for (const part of [writes, passwords]) part.checkInvariants(this.#now);
  }

  #commit(): void {
    const { proposals } = this.parts;
    if (proposals.isHeld) return;
    const bodies = proposals.queued;
    proposals.onAppended(this.store.appliedIndex + 1);
    for (const body of bodies) {
      const index = this.store.appliedIndex + 1;
      const proposed = proposals.get(index);
      if (body.kind !== 'command' || proposed === undefined)
        throw new Error('no client proposed it');
      this.log.push(body.text);
      const result = this.store.apply(index, body.text);
      this.leader.onApplied(index, result, this.store.isDuplicate);
    }
  }
}
