/**
 * Decides when a checked write is proposed. It waits in the throttle while background work is behind, or while too many
 * writes are not applied yet. And it follows the deletion of each due key that it would see (`key-expiry.ts`).
 *
 * The requests that wait until a new leader has applied the entries of earlier terms use the same throttle.
 */
import { RequestKind, type Request } from '#core/envelope/frames.js';
import { effectiveTimeoutMs } from '#core/envelope/timeouts.js';
import { check } from '#core/invariants/checks.js';
import type { Write } from '#core/kv/index.js';
import type { LeaderClock } from '#services/replica/clock.js';
import { detachRequest } from '#services/replica/open-requests.js';
import type { ConnectionId } from '#services/replica/ports.js';
import {
  clientUnitsPerEvent,
  memoryOf,
  type ReplicaConfig,
} from '#services/replica/replica-config.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import type { WriteSource, Replies } from '#services/replica/replies.js';
import type { RequestContext } from '#services/replica/request-context.js';
import type { LeaderDuties } from './duties.js';
import { PROPOSAL_OVERHEAD_BYTES, type Proposals } from './proposals.js';
import { WriteThrottle, type WaitingWrite } from './write-throttle.js';

interface WriteDependencies {
  readonly config: ReplicaConfig;
  readonly counters: ReplicaCounters;
  readonly replies: Replies;
  readonly clock: Pick<LeaderClock, 'isInDoubt'>;
  readonly proposals: Proposals;
  readonly duties: Pick<LeaderDuties, 'keys'>;
}

/**
 * The window limits the bytes that are proposed and not applied yet. It is a small part of the log's memory,
 * because such a write is in memory several times: as a request, a command, a text, and a line of the log.
 */
const WINDOW_FRACTION_OF_LOG = 1 / 8;
const WINDOW_FRACTION_OF_FREE_QUOTA = 1 / 4;
/** Even a full store has this window, so that deletes still go out in batches. */
const FULL_STORE_WINDOW_BYTES = 256 * 1024;
/** The work for a request besides decoding it. With this charge, one event resumes no more requests than it accepts. */
const UNITS_PER_RESUMED_REQUEST = 8;

export class Writes {
  readonly throttle = new WriteThrottle();
  readonly #dependencies: WriteDependencies;
  readonly #windowBytes: number;
  /** The write that has just left the throttle, and must not enter it again. See `#giveTurn`. */
  #writeInTurn: WaitingWrite | null = null;
  /** Whether the waiting requests need progress of the log, and not only time. */
  #waitsForLog = false;

  constructor(dependencies: WriteDependencies) {
    this.#dependencies = dependencies;
    this.#windowBytes = memoryOf(dependencies.config).log * WINDOW_FRACTION_OF_LOG;
  }

  /** When `resume` is due, in ms. */
  get deadline(): number {
    const { throttle } = this;
    return Math.min(throttle.timeoutCheckAt, this.#waitsForLog ? Infinity : throttle.nextTurnAt);
  }

  /** Proposes the write, or lets it wait. */
  propose(
    source: WriteSource,
    request: Request,
    write: Write,
    context: RequestContext,
    now: number,
  ): void {
    const { counters, proposals } = this.#dependencies;
    if (this.#mustWait(request, context)) {
      counters.writesThrottled += 1;
      this.postpone(source, request, now);
    } else if (this.#expireKeysFirst(source, request, write, context, now)) {
      proposals.add(write, source, request.caller?.address);
    }
  }

  postpone(source: WriteSource, request: Request, now: number): void {
    this.throttle.add(this.#toWaiting(source, request, now), now);
  }

  /** Drops the waiting requests of a closed connection. */
  forget(connection: ConnectionId): void {
    this.throttle.takeIf(({ source }) => source.connection === connection);
  }

  /** Proposes the deletion of the write's due keys. Returns false if the write now waits for that, or for the time. */
  #expireKeysFirst(
    source: WriteSource,
    request: Request,
    { operation, timeMs }: Write,
    { store }: RequestContext,
    now: number,
  ): boolean {
    if (timeMs === undefined) return true;
    const { proposals, duties, clock } = this.#dependencies;
    const turn = this.#writeInTurn;
    if (clock.isInDoubt) {
      const waits = duties.keys.dependsOnTime(operation, store, proposals.earliestDeadlineMs);
      if (waits) this.throttle.setAside(turn ?? this.#toWaiting(source, request, now), now);
      return !waits;
    }

    const arrivedMs = Math.min(timeMs, turn?.arrivedMs ?? Infinity);
    const times = { timeMs, arrivedMs, proposedDeadlineMs: proposals.earliestDeadlineMs };
    const expiries = duties.keys.prepareWrite(operation, store, times);

    if (expiries === null)
      this.throttle.setAside(
        { ...(turn ?? this.#toWaiting(source, request, now)), arrivedMs },
        now,
      );
    else for (const expiry of expiries) proposals.addOwnCommand(expiry);
    return expiries !== null;
  }

  /**
   * Passes the waiting requests whose turn has come to `handle`, which must route them again, and rejects those that
   * have timed out.
   */
  resume(context: RequestContext, now: number, handle: (write: WaitingWrite) => void): void {
    this.#rejectExpired(now);

    if (!context.hasAppliedOwnTerm) {
      this.#waitsForLog = true;
      this.throttle.pause(now);
      return;
    }

    this.#waitsForLog = false;
    const { config, replies } = this.#dependencies;
    const { store } = context;
    let workLimit = store.workDone + clientUnitsPerEvent(config);
    while (store.workDone < workLimit) {
      const isWindowFull = this.#isWindowFull(context);
      const write = this.throttle.take(now, isWindowFull);
      if (write === null) {
        this.#waitsForLog = isWindowFull;
        return;
      }

      const { connection, id } = write.source;
      workLimit -= UNITS_PER_RESUMED_REQUEST + replies.open.unitsOf(connection, id);
      this.#giveTurn(write, handle);
    }
  }

  #rejectExpired(now: number): void {
    const { config, replies } = this.#dependencies;
    for (const { source } of this.throttle.takeExpired(now)) {
      const message = `${config.name} slows writes down until its background work has caught up, and this request has timed out; write less, or use larger hosts.`;
      replies.notDone(source, 'overloaded', message);
    }
  }

  /**
   * `handle` routes the request like a new one, because the node's health or the user's permissions may have changed
   * during the wait. So the request reaches `#mustWait` again, while the throttle may still be active. Without
   * `#writeInTurn`, it would go back to the end of the queue.
   */
  #giveTurn(write: WaitingWrite, handle: (write: WaitingWrite) => void): void {
    this.#writeInTurn = write;
    handle(write);
    this.#writeInTurn = null;
  }

  #mustWait(request: Request, context: RequestContext): boolean {
    if (request === this.#writeInTurn?.request) return false;
    return this.throttle.isActive || this.#isWindowFull(context);
  }

  /**
   * Whether the writes that are not applied yet fill their part of the memory. Near the quota the window shrinks.
   * Otherwise a burst of overwrites would fill the quota with history, before the leader can compact that history.
   * The window is also shut until the leader knows whether the cluster is read-only (`read-only.ts`).
   */
  #isWindowFull({ store, isDiskBehind }: RequestContext): boolean {
    const { bytes, hasLongCommand, hasReadOnlyChange } = this.#dependencies.proposals;
    if (isDiskBehind === true || hasLongCommand || hasReadOnlyChange) return true;
    if (bytes >= this.#windowBytes) return true;
    if (bytes < FULL_STORE_WINDOW_BYTES) return false;
    return bytes >= (store.quota - store.memory) * WINDOW_FRACTION_OF_FREE_QUOTA;
  }

  #toWaiting(source: WriteSource, request: Request, now: number): WaitingWrite {
    const { kind, payload } = request;
    // The end of a session must not overtake its writes.
    const keepsOrder = kind === RequestKind.write || kind === RequestKind.closeSession;
    const bytes = keepsOrder ? payload.length + PROPOSAL_OVERHEAD_BYTES : 0;
    const expiresAt = now + effectiveTimeoutMs(request, this.#dependencies.config.readTimeoutMs);
    return { source, request: detachRequest(request), bytes, expiresAt };
  }

  checkInvariants(now: number): void {
    this.throttle.checkInvariants(now);
    check('a write passes the throttle only in its turn', this.#writeInTurn === null);
    check('a node wakes for the timeouts of writes', this.deadline <= this.throttle.timeoutCheckAt);
  }

  /** Call it if the node plans no immediate further event. */
  checkNoneIsReady(context: RequestContext): void {
    const rule = 'a node does not sleep while a write can continue';
    if (context.hasAppliedOwnTerm && !this.#isWindowFull(context))
      check(rule, this.deadline <= this.throttle.nextTurnAt);
  }
}
