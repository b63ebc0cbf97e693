/**
 * A proxy that stops finishes what it has accepted, unless its time runs out, and then waits no longer than it must.
 * This check keeps its own list of the calls of one run of a proxy. Times are milliseconds on that proxy's clock.
 */
import type { Reply } from '#core/envelope/frames.js';
import { check } from '#core/invariants/checks.js';
import { stopping } from '#services/proxy/requests/error-replies.js';
import { classifyRequest } from '#services/proxy/requests/request-type.js';
import type { RouterClient, RouterEvent } from '#services/proxy/types.js';

const FINISH_MS = 2_500;
const EXIT_MS = 3_000;
/** A node that stops has the same code, but another text. */
const REFUSAL = stopping(0).message;

export class FinishedCalls {
  /** The accepted calls of etcd's API that end by themselves, by the id of their stream. */
  readonly apiCalls = new Set<number>();
  /** The ids of the accepted requests of each envelope stream, without watches. */
  private readonly streamCalls = new Map<RouterClient, Set<number>>();
  private stopAt = Infinity;

  get hasOpenCalls(): boolean {
    return this.apiCalls.size > 0 || [...this.streamCalls.values()].some(({ size }) => size > 0);
  }

  recordStop(now: number): void {
    this.stopAt = Math.min(this.stopAt, now);
  }

  recordEvent(event: RouterEvent): void {
    if (!('connection' in event) || event.connection.kind !== 'stream') return;
    if (event.type === 'client-opened') this.streamCalls.set(event.connection, new Set());
    if (event.type === 'client-closed') this.streamCalls.delete(event.connection);
    if (event.type !== 'client-requests' || this.stopAt < Infinity) return;

    for (const { id, kind } of event.requests) {
      const type = classifyRequest(kind);
      if (type !== null && type !== 'watch') this.streamCalls.get(event.connection)?.add(id);
    }
  }

  recordReplies(client: RouterClient, replies: readonly Reply[], now: number): void {
    for (const { id, more, message } of replies) {
      if (more) continue;
      const isAccepted =
        client.kind === 'api' ? this.apiCalls.size > 0 : this.streamCalls.get(client)?.delete(id);
      if (isAccepted === true && message === REFUSAL)
        check(
          'a stopping proxy serves the calls that it has accepted',
          now >= this.stopAt + FINISH_MS,
        );
    }
  }

  /** Follows each tick of the shutdown. `hasRequests`: the router or the fair queue has a request of anybody. */
  checkShutdown(isClosed: boolean, hasRequests: boolean, now: number): void {
    const hasTime = now < this.stopAt + EXIT_MS;
    if (isClosed)
      check(
        'a stopping proxy waits for the calls that it has accepted',
        !this.hasOpenCalls || !hasTime,
      );
    else
      check(
        'a stopping proxy waits only for open calls',
        hasTime && (this.hasOpenCalls || hasRequests),
      );
  }
}
