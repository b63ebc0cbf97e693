/**
 * Keeps the requests that `Replica` has received and not handled yet, because one event may handle only a limited
 * number. Connections take turns, so a burst from one client delays neither other clients nor heartbeats.
 */
import { METHODS } from '../../../../core/api/methods.js';
import { RequestKind, type Request } from '../../../../core/session/frames.js';
import { BYTES_OF_UNIT } from '../../../../core/kv/index.js';
import type { ConnectionId, ReplicaEvent } from '../ports.js';
import { detachRequest } from './open-requests.js';
import { NEW_WATCH_UNITS } from './replies.js';

/** The most requests that one event handles (a few ms of work), and the most from one connection while others wait. */
const REQUESTS_MAX = 1_024;
const REQUESTS_PER_TURN = 256;
/** A large transaction may consist of thousands of tiny operations, whose bytes take much longer than those of a value. */
const LARGE_TXN_BYTES = 4 * 1024;
const LARGE_TXN_FACTOR = 16;

/** The waiting requests of one connection. */
export type RequestBatch = Omit<Extract<ReplicaEvent, { type: 'requests' }>, 'type'>;

/** Returns the work to parse a request, in units of 256 bytes, rounded down. `REQUESTS_MAX` limits tiny ones. */
export function unitsToParse({ kind, method, payload }: Request): number {
  const units = Math.floor(payload.length / BYTES_OF_UNIT);
  if (method === METHODS.Txn.number && payload.length > LARGE_TXN_BYTES)
    return units * LARGE_TXN_FACTOR;
  return kind === RequestKind.watch ? units + NEW_WATCH_UNITS : units;
}

export class Backlog {
  /** The waiting requests of each connection, in the order of their turns. */
  readonly #batches = new Map<ConnectionId, RequestBatch>();

  get isEmpty(): boolean {
    return this.#batches.size === 0;
  }

  add(batch: RequestBatch): void {
    if (batch.requests.length === 0) return;
    const earlier = this.#batches.get(batch.connection);
    const requests =
      earlier === undefined
        ? batch.requests
        : [...earlier.requests, ...batch.requests.map(detachRequest)];
    this.#batches.set(batch.connection, { ...batch, requests });
  }

  forget(connection: ConnectionId): void {
    this.#batches.delete(connection);
  }

  /** Passes requests to `handle` until `isFull` returns true, or the maximum for one event is reached. */
  drain(isFull: () => boolean, handle: (batch: RequestBatch, request: Request) => void): void {
    const batches = this.#batches;
    for (let remaining = REQUESTS_MAX; remaining > 0 && !isFull();) {
      const [batch] = batches.values();
      if (batch === undefined) return;
      const { connection, requests } = batch;
      const turnMax = batches.size === 1 ? remaining : Math.min(remaining, REQUESTS_PER_TURN);
      const end = Math.min(requests.length, turnMax);
      let handledCount = 0;
      while (handledCount < end && !isFull()) handle(batch, requests[handledCount++] as Request);
      remaining -= handledCount;
      // A Map keeps the order of insertion, so the remaining requests of this connection move to the end.
      batches.delete(connection);
      if (handledCount < requests.length) {
        batches.set(connection, { ...batch, requests: requests.slice(handledCount) });
      }
    }
  }
}
