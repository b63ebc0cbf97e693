/** Runs the production admission for the envelope streams of a simulated node or proxy. */
import { Admission, type Admitted } from '#core/admission/admission.js';
import { SHARE_BYTES, type Ticket } from '#core/admission/fair-queue.js';
import { StreamAdmission } from '#core/admission/stream-admission.js';
import { REQUEST_BYTES_CEILING } from '#core/api/sizes.js';
import type { Reply, Request } from '#core/envelope/frames.js';
import { checkEqual } from '#core/invariants/checks.js';
import { PropertyBroken } from './invariants/broken.js';

/** A share then has room for only eight requests, so that ordinary clients must also wait for their turn. */
const COSTLY_REQUEST_BYTES = SHARE_BYTES / 8;

interface Host {
  now(): number;
  /** Calls `run` in a later event, after `ms`. */
  after(ms: number, run: () => void): void;
  admit(connection: number, requests: Admitted<readonly Request[]>, isProxy: boolean): void;
  send(connection: number, replies: readonly Reply[]): void;
  /** Tells the node or the router that a connection has closed. */
  closed(connection: number): void;
}

export class AdmittedStreams {
  readonly admission: Admission;
  private readonly streams = new Map<number, StreamAdmission>();

  constructor(
    private readonly host: Host,
    hasSmallShare = false,
  ) {
    const bytesMin = hasSmallShare ? COSTLY_REQUEST_BYTES : undefined;
    this.admission = new Admission(REQUEST_BYTES_CEILING, (done) => host.after(0, done), bytesMin);
  }

  receive(connection: number, frames: readonly Request[], isProxy = false): void {
    const stream =
      this.streams.get(connection) ??
      new StreamAdmission(
        this.admission,
        { connection: String(connection), isProxy },
        {
          now: () => this.host.now(),
          after: (ms, run) => this.host.after(ms, run),
          admit: (requests) => this.host.admit(connection, requests, isProxy),
          refuse: (reply) => this.host.send(connection, [reply]),
          onAbuse: (reason) => {
            throw new PropertyBroken(
              'unanswered',
              `an honest client loses its connection: ${reason}`,
            );
          },
          onEnded: () => this.end(connection),
        },
      );
    this.streams.set(connection, stream);
    stream.receive(frames);
  }

  reply(connection: number, replies: readonly Reply[]): void {
    this.streams.get(connection)?.onReplies(replies);
    this.host.send(connection, replies);
  }

  close(connection: number): void {
    const stream = this.streams.get(connection);
    if (stream === undefined) this.end(connection);
    else stream.close();
  }

  /** The number of calls of this connection that the node or the router has, and has not ended. */
  admittedCount(connection: number): number {
    return this.streams.get(connection)?.admittedCount ?? 0;
  }

  /** `open` has the connections of the process. `otherTickets` belong to requests that came on no envelope stream. */
  checkInvariants(
    open: { has(connection: number): boolean },
    otherTickets: Iterable<Ticket> = [],
  ): void {
    let tickets = [...otherTickets];
    for (const [connection, stream] of this.streams) {
      stream.checkInvariants();
      checkEqual('a stream is open as long as its connection', stream.isOpen, open.has(connection));
      tickets = tickets.concat(stream.tickets);
    }
    this.admission.queue.checkInvariants(tickets);
  }

  checkAtRest(): void {
    for (const stream of this.streams.values()) stream.checkAtRest();
    this.admission.queue.checkAtRest();
  }

  private end(connection: number): void {
    this.streams.delete(connection);
    this.host.closed(connection);
  }
}
