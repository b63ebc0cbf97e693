/**
 * Keeps the requests that `Replica` has received and not handled yet, because one event may handle only a limited
 * number. Connections take turns, so a burst from one client delays neither other clients nor heartbeats.
 */
import { RequestKind, type Request } from '../../../../core/session/frames.js';
import { BYTES_OF_UNIT } from '../../../../core/kv/index.js';
import type { ConnectionId, ReplicaEvent } from '../ports.js';
import { NEW_WATCH_UNITS } from './replies.js';

/** The most requests that one event handles (a few ms of work), and the most from one connection while others wait. */
const REQUESTS_MAX = 1_024;
const REQUESTS_PER_TURN = 256;

/** The waiting requests of one connection. */
export type Burst = Omit<Extract<ReplicaEvent, { type: 'requests' }>, 'type'>;

/** Returns the work to parse a request, in units. A small request counts as 0, because `REQUESTS_MAX` limits those. */
export function unitsToParse({ kind, payload }: Request): number {
  const units = Math.floor(payload.length / BYTES_OF_UNIT);
  return kind === RequestKind.watch ? units + NEW_WATCH_UNITS : units;
}

export class Backlog {
  /** The waiting requests of each connection, in the order of their turns. */
  readonly #bursts = new Map<ConnectionId, Burst>();

  get isEmpty(): boolean {
    return this.#bursts.size === 0;
  }

  add(burst: Burst): void {
    const earlier = this.#bursts.get(burst.connection);
    const requests =
      earlier === undefined ? burst.requests : [...earlier.requests, ...burst.requests];
    this.#bursts.set(burst.connection, { ...burst, requests });
  }

  forget(connection: ConnectionId): void {
    this.#bursts.delete(connection);
  }

  /** Passes requests to `handle` until `isFull` returns true, or the maximum for one event is reached. */
  drain(isFull: () => boolean, handle: (burst: Burst, request: Request) => void): void {
    const bursts = this.#bursts;
    for (let left = REQUESTS_MAX; left > 0 && !isFull();) {
      const [burst] = bursts.values();
      if (burst === undefined) return;
      const { connection, requests } = burst;
      const turnMax = bursts.size === 1 ? left : Math.min(left, REQUESTS_PER_TURN);
      const end = Math.min(requests.length, turnMax);
      let done = 0;
      while (done < end && !isFull()) handle(burst, requests[done++] as Request);
      left -= done;
      // The rest of the connection waits for its next turn.
      bursts.delete(connection);
      if (done < requests.length) {
        bursts.set(connection, { ...burst, requests: requests.slice(done) });
      }
    }
  }
}
