/**
 * While a proxy reaches a leader, no stale read of current data is older than an answer that the proxy gave before the
 * read arrived. A revision that it has returned is never "in the future". The check sees only what goes into one router
 * and what comes out of it, so it serves both back ends.
 */
import { METHODS } from '#core/api/methods.js';
import { decodeViews } from '#core/protobuf/index.js';
import { RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import {
  CompactionResponse as OnlyHeader,
  RangeRequest,
  TxnRequest,
  WatchResponse,
} from '#proto/generated/messages.js';
import {
  nameOfClient,
  type RouterClient,
  type RouterEvent,
  type RouterReport,
} from '#services/proxy/types.js';

interface Call {
  readonly request: Request;
  /** The newest revision that the proxy had returned when the request arrived. */
  readonly returnedRevision: number;
  /** Equal to `#leadership` for as long as the proxy has had a leader since then. */
  readonly leadership: object | null;
}

export class MonotonicReads {
  /** The first violation. It is not thrown, because a broken rule of Raft causes it too, and has a clearer report. */
  violation: string | null = null;
  readonly #calls = new Map<string, Call>();
  #returnedRevision = 0;
  #leadership: object | null = null;

  /** Call it before the router gets the event. */
  recordEvent(event: RouterEvent): void {
    if (event.type === 'cluster-replaced') this.#returnedRevision = 0;
    if (event.type !== 'client-requests') return;
    for (const request of event.requests) {
      if (request.method === 0) continue;
      const call = {
        request,
        returnedRevision: this.#returnedRevision,
        leadership: this.#leadership,
      };
      this.#calls.set(`${nameOfClient(event.connection)}/${request.id}`, call);
    }
  }

  recordReport({ type }: RouterReport): void {
    if (type === 'no-leader') this.#leadership = null;
    else if (type === 'leader' || type === 'through-follower') this.#leadership ??= {};
  }

  recordReplies(connection: RouterClient, replies: readonly Reply[]): void {
    for (const reply of replies) {
      const key = `${nameOfClient(connection)}/${reply.id}`;
      const call = this.#calls.get(key);
      if (call === undefined) continue;
      if (!reply.more) this.#calls.delete(key);
      const revision = revisionOf(call.request, reply);
      this.violation ??= this.#judge(call, reply, revision);
      this.#returnedRevision = Math.max(this.#returnedRevision, revision ?? 0);
    }
  }

  #judge(call: Call, reply: Reply, revision: number | null): string | null {
    const { request, returnedRevision, leadership } = call;
    if (request.kind !== RequestKind.staleRead || request.position !== undefined) return null;
    const asked = askedRevisions(request);
    if (reply.code === 'revision-in-future' && Math.max(...asked) <= returnedRevision)
      return `revision ${asked.join()} is in the future, after an answer at ${returnedRevision}`;
    const hadLeader = leadership !== null && leadership === this.#leadership;
    if (hadLeader && asked.includes(0) && revision !== null && revision < returnedRevision)
      return `a stale read went back in time to revision ${revision}, after an answer at ${returnedRevision}`;
    return null;
  }
}

/** The revision that a client learns from this reply, if any. */
function revisionOf({ kind }: Request, { payload }: Reply): number | null {
  if (kind !== RequestKind.watch) return decodeViews(OnlyHeader, payload).header?.revision ?? null;
  return decodeViews(WatchResponse, payload).events.at(-1)?.kv?.modRevision ?? null;
}

/** The revision of each range in the request; 0 stands for the current one. */
function askedRevisions({ method, payload }: Request): number[] {
  if (method === METHODS.Txn.number)
    return decodeViews(TxnRequest, payload).success.flatMap(
      (op) => op.requestRange?.revision ?? [],
    );
  const isRange = method === METHODS.Range.number || method === METHODS.HeldRange.number;
  return isRange ? [decodeViews(RangeRequest, payload).revision] : [];
}
