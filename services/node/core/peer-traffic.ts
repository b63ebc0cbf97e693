/** What a node has sent to one peer and received from it, for metrics. */
import { addDuration, noDurations } from '../../../core/call/durations.js';
import type { PeerMessage } from './ports.js';

/** etcd's buckets: 0.1 ms to 3.3 s. */
export const ROUND_TRIP_BOUNDS_MS = Array.from({ length: 16 }, (_, at) => 2 ** at / 10);

export class PeerTraffic {
  sentBytes = 0;
  receivedBytes = 0;
  sendFailures = 0;
  /** From a heartbeat to its reply, which needs no disk. So only a leader measures them. */
  readonly roundTrips = noDurations(ROUND_TRIP_BOUNDS_MS);
  /** The newest heartbeat that was sent. */
  #last = { term: 0, round: 0 };
  /** The heartbeat that is measured. It is the first of its round, so no earlier one has the same reply. */
  #timed: { readonly term: number; readonly round: number; readonly at: number } | null = null;

  /** `clock`: in ms. It is read only for a heartbeat that is measured. */
  sent(sent: PeerMessage, bytes: number, clock: () => number): void {
    this.sentBytes += bytes;
    if (sent.type !== 'raft' || sent.message.type !== 'heartbeat-request') return;
    const { term, round } = sent.message;
    if (term === this.#last.term && round === this.#last.round) return;
    this.#last = { term, round };
    if (this.#timed?.term !== term) this.#timed = { term, round, at: clock() };
  }

  received(received: PeerMessage, bytes: number, clock: () => number): void {
    this.receivedBytes += bytes;
    const timed = this.#timed;
    if (timed === null || received.type !== 'raft' || received.message.type !== 'heartbeat-reply')
      return;
    const { term, round } = received.message;
    if (term !== timed.term || round < timed.round) return;
    // A later round shows that the heartbeat or its reply was lost.
    if (round === timed.round) addDuration(this.roundTrips, clock() - timed.at);
    this.#timed = null;
  }

  /** A stream has broken. The time until the next reply is no round trip. */
  broken(): void {
    this.#timed = null;
  }
}
