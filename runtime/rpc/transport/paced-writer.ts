/**
 * Writes the messages of a `node:http2` stream in pieces, with the PINGs of `UploadProgress` between them. Node would
 * pass up to a whole flow-control window to the socket in one write, and until that write ends it neither reads nor
 * sends a PING or an answer to one. On a slow line, each side would take the other for dead.
 *
 * Each piece costs a turn of the event loop. So the pieces grow while the line keeps up, and a fast line soon gets
 * whole messages. On a slow line, a piece is what the line carries in `PIECE_MS`.
 */
import { PING_DISTANCE_BYTES, UploadProgress, type UploadPorts } from './upload-progress.js';

type Done = (error?: Error | null) => void;

export interface PacedPorts extends UploadPorts {
  write(bytes: Buffer, done: Done): void;
}

const PIECE_MS = 100;
/** The growth is slow, because buffers take the first pieces at once on any line. */
const GROWTH_FACTOR = 1.25;
/** Node allows ten unanswered PINGs, and the keepalive needs one. Data without PINGs would show no progress. */
const UNANSWERED_PINGS_MAX = 9;

export class PacedWriter {
  readonly #ports: PacedPorts;
  readonly #upload: UploadProgress;
  #pieceBytes = PING_DISTANCE_BYTES;
  /** Continues the write that waits for the answer to a PING. */
  #resume: (() => void) | null = null;

  constructor(ports: PacedPorts) {
    this.#ports = ports;
    this.#upload = new UploadProgress(ports, (bytes, ms) => this.#onPingEnded(bytes, ms));
  }

  /** The next message may be written only after `done`. grpc-js keeps that rule. */
  readonly write = (message: Buffer, done: Done): void => {
    if (this.#upload.unansweredPings >= UNANSWERED_PINGS_MAX) {
      this.#resume = () => this.write(message, done);
      return;
    }

    const piece =
      message.length > this.#pieceBytes ? message.subarray(0, this.#pieceBytes) : message;
    this.#ports.write(piece, (error) => {
      if (!error) this.#upload.onSent(piece.length);
      if (error || piece === message) {
        done(error);
        return;
      }
      this.#pieceBytes = Math.floor(this.#pieceBytes * GROWTH_FACTOR);
      // Like grpc-js, this does not write from within a callback of the stream.
      queueMicrotask(() => this.write(message.subarray(piece.length), done));
    });
  };

  #onPingEnded(bytes: number, lineMs: number): void {
    if (this.#resume !== null) queueMicrotask(this.#resume);
    this.#resume = null;
    if (lineMs <= PIECE_MS) return;
    const fittingBytes = Math.floor((bytes * PIECE_MS) / lineMs);
    this.#pieceBytes = Math.max(PING_DISTANCE_BYTES, Math.min(this.#pieceBytes, fittingBytes));
  }
}
