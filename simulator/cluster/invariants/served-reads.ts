/**
 * The promises of a node about the flow of its reads and watches (envelope.proto, services/follower/watches/).
 * A client cannot tell their violation from a slow network, so this check sees the frames at the node.
 *
 * - A call gets no more messages than its credit allows.
 * - A read times out only after its time, or when it has stalled.
 * - A watch with credit gets its new position: regularly, on request, and after it was resumed.
 * - A compaction ends no watch that has kept up.
 */
import { Outcome, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import type { Store } from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import { Position } from '#proto/generated/messages.js';
import type { Replica } from '../state-machines.js';
import { PropertyBroken } from './broken.js';

const READ_KINDS: readonly RequestKind[] = [
  RequestKind.read,
  RequestKind.staleRead,
  RequestKind.watch,
];
/** The documented times. They are not imported, so that a wrong constant shows. */
const PROGRESS_EVERY_MS = 5_000;
const STALLED_MS = 15_000;
/** The time for work that is due. */
const SOON_MS = 500;

interface Call {
  readonly request: Request;
  readonly arrivedAt: number;
  /** It is null before the first message. Until then, a node ignores grants. */
  lastMessageAt: number | null;
  credit: number;
  /** It is null for a read, and before the first message of a watch. */
  watch: Watch | null;
}

interface Watch {
  /** The client knows that it has all changes before this revision. */
  readonly nextRevision: number;
  /** The store at whose newest revision it began. Null if it began in the past, or has had to wait for its client. */
  keptUpWith: Store | null;
  /** How long the node may still run before it must send a message. */
  leftMs: number;
}

/** For one run of a node. Times are on the node's own clock. */
export class ServedReads {
  private readonly connections = new Map<number, Map<number, Call>>();

  constructor(
    private readonly name: string,
    private readonly replica: Replica,
  ) {}

  received(connection: number, requests: readonly Request[], clock: number): void {
    const calls = this.connections.get(connection) ?? new Map<number, Call>();
    this.connections.set(connection, calls);

    for (const request of requests) {
      const { id, kind } = request;
      const call = calls.get(id);
      if (READ_KINDS.includes(kind)) {
        const credit = request.credit === 0 ? Infinity : request.credit;
        calls.set(id, { request, arrivedAt: clock, lastMessageAt: null, credit, watch: null });
      } else if (kind === RequestKind.grant && call !== undefined && call.lastMessageAt !== null) {
        call.credit += request.credit;
        if (request.credit === 0 && call.watch !== null) expectMessage(call.watch, SOON_MS);
      }
    }
  }

  closed(connection: number): void {
    this.connections.delete(connection);
  }

  replied(connection: number, replies: readonly Reply[], clock: number): void {
    const calls = this.connections.get(connection);
    for (const reply of replies) {
      const call = calls?.get(reply.id);
      if (call === undefined) continue;
      if (reply.more) this.takeMessage(call, reply, clock);
      else {
        this.checkEnd(call, reply, clock);
        calls?.delete(reply.id);
      }
    }
  }

  /** The send buffers are full, so each watch may have to wait. */
  blocked(): void {
    for (const calls of this.connections.values()) {
      for (const call of calls.values())
        call.watch &&= { ...call.watch, keptUpWith: null, leftMs: Infinity };
    }
  }

  /** The node has run for this time. */
  ran(ms: number): void {
    const { revision } = this.replica.store;
    for (const calls of this.connections.values()) {
      for (const { watch, credit } of calls.values()) {
        if (watch === null || credit === 0) continue;
        if (watch.nextRevision <= revision) expectMessage(watch, PROGRESS_EVERY_MS + SOON_MS);
        watch.leftMs -= ms;
        if (watch.leftMs >= 0) continue;
        this.broken(`owes a watch its progress from ${watch.nextRevision - 1} to ${revision}`);
      }
    }
  }

  private takeMessage(call: Call, { number, position }: Reply, clock: number): void {
    if (call.credit === 0) this.broken('sends a message without credit');
    call.credit -= 1;
    call.lastMessageAt = clock;
    if (call.request.kind !== RequestKind.watch) return;

    const { store } = this.replica;
    const nextRevision = decode(Position, position).revision;
    const isResumed = call.watch === null && number > 0;
    const beginsUpToDate = call.watch === null && nextRevision > store.revision;
    const keptUpWith = beginsUpToDate ? store : (call.watch?.keptUpWith ?? null);
    call.watch = { nextRevision, keptUpWith, leftMs: isResumed ? SOON_MS : Infinity };
    if (call.credit === 0) call.watch.keptUpWith = null;
  }

  private checkEnd(call: Call, { code, outcome }: Reply, clock: number): void {
    const { request, arrivedAt, lastMessageAt, watch } = call;
    const dueAt = Math.min(arrivedAt + request.timeoutMs, (lastMessageAt ?? Infinity) + STALLED_MS);
    if (code === 'timeout' && clock < dueAt)
      this.broken(`ends a read ${(dueAt - clock).toFixed(1)} ms before its timeout`);

    // Only a compaction ends a watch without an error. A snapshot replaces the store, and a quota limits what it holds.
    const { store } = this.replica;
    if (outcome === Outcome.ok && watch?.keptUpWith === store && store.quota === Infinity)
      this.broken('lets a compaction end a watch that has kept up');
  }

  private broken(what: string): never {
    throw new PropertyBroken('served reads', `${this.name} ${what}`);
  }
}

function expectMessage(watch: Watch, withinMs: number): void {
  watch.leftMs = Math.min(watch.leftMs, withinMs);
}
