/**
 * Judges the entries that a leader proposes by itself. Times are on the node's clock.
 * `LeaseTerms` and `KeyDeadlines` judge the expiries of leases and keys.
 */
import { Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import { sumOf } from '#core/invariants/checks.js';
import { decodeCommand } from '#core/kv/index.js';
import type { Entry, LogIndex, NodeId } from '#core/raft/index.js';
import { utf8Length } from '#core/collections/utf8-length.js';
import { LOGIN_REPORT_ID } from '#services/node/requests/login-uses.js';
import {
  connectionOfForwarder,
  type ConnectionId,
  type ReplicaEvent,
} from '#services/replica/ports.js';
import type { Replica, ReplicaConfig } from '../../state-machines.js';
import { Arrivals } from './arrivals.js';
import { hasReached, justify } from './justify.js';

export interface DutyOutput {
  readonly replies: [ConnectionId, Reply][];
}

/** The state on which a leader decides. The same event may apply more entries afterwards. */
interface Basis {
  readonly lastIndex: LogIndex;
  /** It includes an entry that is partly applied. */
  readonly begunIndex: number;
  readonly hasAppliedOwnTerm: boolean;
  readonly revision: number;
  readonly isHistoryLarge: boolean;
  /** The learners that were not added as future voters. */
  readonly plainLearners: readonly NodeId[];
}

export class DutyDecisions {
  private readonly arrivals = new Arrivals<ConnectionId>();
  /** For each session and login token: the arrival of its newest request that has succeeded at this leader. */
  private readonly usedAt = new Map<number | string, number>();
  private electedAt = Infinity;
  private applied = { index: 0, at: -Infinity };
  private previousMarkerIndex = 0;
  /** The newest proposals of this leader. A handover refuses proposals, so they may be repeated after it. */
  private markerIndex = 0;
  private compactedRevision = 0;

  constructor(
    private readonly config: ReplicaConfig,
    private readonly replica: Replica,
    private readonly committed: readonly Entry[],
  ) {}

  /** Returns null if this event performs no duties. */
  before(event: ReplicaEvent, now: number): Basis | null {
    this.recordRequests(event, now);
    const { raft, store } = this.replica;
    if (event.type !== 'tick' || raft.role !== 'leader') return null;

    const { historyBytes, compactedBytes } = store.sizes;
    const outgrowsFreeMemory = historyBytes + 2 * compactedBytes >= store.quota - store.memory;
    return {
      lastIndex: raft.lastIndex,
      begunIndex: store.appliedIndex + (store.isApplying ? 1 : 0),
      hasAppliedOwnTerm: this.replica.hasAppliedOwnTerm,
      revision: store.revision,
      isHistoryLarge: outgrowsFreeMemory || historyBytes > this.config.leader.history.bytesMax,
      plainLearners: raft.membership.learners.filter(
        (id) => store.memberOf(id)?.becomesVoter !== true,
      ),
    };
  }

  after(basis: Basis | null, { replies }: DutyOutput, now: number): void {
    const { raft, store } = this.replica;
    if (basis !== null && raft.lastIndex > basis.lastIndex) {
      for (const entry of raft.entriesBetween(basis.lastIndex, raft.lastIndex))
        this.judgeEntry(entry, basis, now);
    }
    for (const [connection, reply] of replies) this.recordReply(connection, reply);

    const isLeader = raft.role === 'leader';
    this.electedAt = isLeader ? Math.min(this.electedAt, now) : Infinity;
    if (store.appliedIndex !== this.applied.index)
      this.applied = { index: store.appliedIndex, at: now };
    if (!isLeader || raft.transferTarget !== null) {
      this.markerIndex = 0;
      this.compactedRevision = 0;
    }
  }

  private recordRequests(event: ReplicaEvent, now: number): void {
    if (event.type === 'requests') this.arrivals.add(event.connection, event.requests, now);
    if (event.type === 'connection-closed') this.arrivals.close(event.connection);
    if (event.type !== 'peer') return;

    for (const message of event.messages) {
      if (message.type !== 'forward-request') continue;
      const request = { ...message.request, id: message.id };
      if (message.id === LOGIN_REPORT_ID) this.recordUse(request.caller?.token, now);
      else this.arrivals.add(connectionOfForwarder(event.from), [request], now);
    }
  }

  private recordReply(connection: ConnectionId, reply: Reply): void {
    const arrival = this.arrivals.take(connection, reply);
    if (arrival === undefined || reply.outcome !== Outcome.ok) return;
    if (this.replica.raft.role !== 'leader') return;

    const { request, at } = arrival;
    const { kind } = request;
    if (kind === RequestKind.openSession) this.recordUse(reply.session, at);
    if (kind === RequestKind.write || kind === RequestKind.keepAlive)
      this.recordUse(request.session, at);
    if (kind !== RequestKind.login) this.recordUse(request.caller?.token, at);
  }

  private recordUse(id: number | string | undefined, at: number): void {
    if (id !== undefined) this.usedAt.set(id, Math.max(at, this.usedAt.get(id) ?? at));
  }

  /** A new leader gives each session and login its whole timeout again. */
  private isIdle(id: number | string, timeoutMs: number, now: number): boolean {
    const idleSince = Math.max(this.electedAt, this.usedAt.get(id) ?? -Infinity);
    return hasReached(idleSince + timeoutMs, now);
  }

  private judgeEntry({ index, body }: Entry, basis: Basis, now: number): void {
    if (body.kind === 'snapshot') this.judgeMarker(index, basis, now);
    // The change of an operator has a text.
    if (body.kind === 'membership' && body.text === undefined) {
      const areKept = basis.plainLearners.every((id) => body.membership.learners.includes(id));
      this.justify('a leader promotes only a learner that was added as a voter', areKept);
    }
    if (body.kind !== 'command') return;

    const command = decodeCommand(body.text);
    if (command.kind === 'expire-session') {
      const isIdle = this.isIdle(command.session, this.config.leader.sessionTimeoutMs, now);
      this.justify('a session expires only after a whole timeout without use', isIdle);
    } else if (command.kind === 'expire-login') {
      // In the simulator, a token is its own digest.
      const token = this.replica.store.auth.logins.findByIndex(command.login)?.digest ?? '';
      const isIdle = this.isIdle(token, this.config.leader.loginTimeoutMs ?? 0, now);
      this.justify('a login expires only after a whole timeout without use', isIdle);
    } else if (command.kind === 'write' && command.operation.kind === 'compact') {
      if (command.operation.auto === true) this.judgeCompaction(command.operation.revision, basis);
    }
  }

  private judgeCompaction(target: number, { revision, isHistoryLarge }: Basis): void {
    const keepsEnough = revision - target >= this.config.leader.history.revisions;
    this.justify(
      'a compaction keeps the configured revisions if they fit',
      keepsEnough || isHistoryLarge,
    );

    this.justify('a leader proposes each compaction once', target > this.compactedRevision);
    this.compactedRevision = target;
  }

  private judgeMarker(index: number, { begunIndex, hasAppliedOwnTerm }: Basis, now: number): void {
    const { entriesMax, bytesMax, quietMs } = this.config.leader.snapshot;
    const log = this.committed.slice(0, begunIndex);
    const sinceMarker = log.slice(log.findLastIndex(({ body }) => body.kind === 'snapshot') + 1);
    const commands = sinceMarker.filter(({ body }) => body.kind === 'command');

    const bytes = sumOf(commands, ({ body }) =>
      body.kind === 'command' ? utf8Length(body.text) : 0,
    );
    const hasGrown = commands.length >= entriesMax || bytes >= bytesMax;
    const isQuiet = quietMs === 'auto' || hasReached(this.applied.at + quietMs, now);
    const isDue = commands.length > 0 && (hasGrown || isQuiet);
    this.justify('a snapshot follows many commands, or a pause after some', isDue);

    this.justify('a leader proposes one snapshot at a time', this.markerIndex <= begunIndex);
    // A new leader may take the marker of an earlier term for its own. It then stays one marker ahead for a while.
    if (hasAppliedOwnTerm && this.previousMarkerIndex <= begunIndex) this.markerIndex = index;
    this.previousMarkerIndex = index;
  }

  private justify(rule: string, holds: boolean): void {
    justify(this.config.name, rule, holds);
  }
}
