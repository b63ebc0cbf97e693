/** The line between a host and the servers. It may be slow, and it may forget its connections, as a NAT does. */
import type { Link, LinkEvents } from '#library/transport.js';

interface Scheduler {
  spawn(ms: number, work: () => void): void;
}

/** The real transport reports progress for each piece of about this size. */
const PIECE_BYTES = 4_096;
const FRAME_BYTES = 20;

export class Line {
  /** The speed of each direction of a connection. */
  bytesPerMs = Infinity;
  readonly #host: Scheduler;
  /** A connection of an earlier generation carries nothing, and neither end learns that. */
  #generation = 0;

  constructor(host: Scheduler) {
    this.#host = host;
  }

  forgetConnections(): void {
    this.#generation += 1;
  }

  /** Opens a connection with `dial`, and carries its messages. */
  carry(events: LinkEvents, dial: (events: LinkEvents) => Link): Link {
    const generation = this.#generation;
    let isOpen = true;
    let isGreeted = false;
    // A handshake has its own timeout in the real transport.
    const ifAlive = (run: () => void): void => {
      if (isOpen && (!isGreeted || generation === this.#generation)) run();
    };
    const [up, down] = [0, 1].map(() => this.#createLane(ifAlive, () => events.receiving?.()));

    const link = dial({
      connected: (welcome) => {
        isGreeted = true;
        events.connected(welcome);
      },
      updated: (welcome) => down?.([], () => events.updated?.(welcome)),
      replies: (replies) => down?.(replies, () => events.replies(replies)),
      lost: (reason, rejected) => {
        // The end of a dial waits behind no data.
        if (isGreeted) down?.([], () => events.lost(reason, rejected));
        else ifAlive(() => events.lost(reason, rejected));
      },
    });
    return {
      send: (requests) => up?.(requests, () => link.send(requests)),
      close: () => {
        isOpen = false;
        link.close();
      },
    };
  }

  /** Returns the function that delivers frames in order, each after the time that its bytes take. */
  #createLane(ifAlive: (run: () => void) => void, onProgress: () => void) {
    const queue: { bytes: number; readonly deliver: () => void }[] = [];
    const sendPiece = (): void => {
      const [first] = queue;
      if (first === undefined) return;
      const bytes = Math.min(first.bytes, PIECE_BYTES);
      this.#host.spawn(bytes / this.bytesPerMs, () => {
        first.bytes -= bytes;
        ifAlive(first.bytes > 0 ? onProgress : first.deliver);
        if (first.bytes === 0) queue.shift();
        sendPiece();
      });
    };

    return (frames: readonly { readonly payload: Uint8Array }[], deliver: () => void): void => {
      const bytes = frames.reduce((sum, { payload }) => sum + payload.length, FRAME_BYTES);
      if (queue.length === 0 && this.bytesPerMs === Infinity) ifAlive(deliver);
      else if (queue.push({ bytes, deliver }) === 1) sendPiece();
    };
  }
}
