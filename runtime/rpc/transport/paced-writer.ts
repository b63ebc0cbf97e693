/**
 * Writes the messages of a `node:http2` stream in pieces, with the PINGs of `UploadProgress` between them. Node would
 * pass up to a whole flow-control window to the socket in one write, and until that write ends it neither reads nor
 * sends a PING or an answer to one. On a slow line, each side would take the other for dead.
 *
 * Each piece costs a turn of the event loop. So the pieces grow while the line keeps up, and a fast line soon gets
 * whole messages. On a slow line, a piece is what the line carries in `PIECE_MS`.
 */
import { PING_DISTANCE_BYTES, UploadProgress, type PingPosition } from './upload-progress.js';

type Done = (error?: Error | null) => void;

export interface PacedPorts {
  write(bytes: Buffer, done: Done): void;
  /** Sends a PING. `done` is called later, also if the PING has failed, unless the connection has closed. */
  ping(done: (isAnswered: boolean) => void): void;
  /** The server has read another part of a slow upload. */
  advanced(): void;
  /** The time in ms. */
  now(): number;
  /** For how many ms the process has waited for I/O. By this clock, a busy process does not look like a slow line. */
  idleMs(): number;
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
  #unansweredPings = 0;
  /** Continues the write that waits for the answer to a PING. */
  #resume: (() => void) | null = null;
  /** The last answer, and the shortest round trip. Both times are by `idleMs`. */
  #lastAnswer = { at: 0, bytes: 0 };
  #roundTripMsMin = Infinity;

  constructor(ports: PacedPorts) {
    this.#ports = ports;
    this.#upload = new UploadProgress(ports.now());
  }

  /** The next message may be written only after `done`. grpc-js keeps that rule. */
  readonly write = (message: Buffer, done: Done): void => {
    if (this.#unansweredPings >= UNANSWERED_PINGS_MAX) {
      this.#resume = () => this.write(message, done);
      return;
    }

    const piece =
      message.length > this.#pieceBytes ? message.subarray(0, this.#pieceBytes) : message;
    this.#ports.write(piece, (error) => {
      if (!error && this.#upload.count(piece.length)) this.#ping();
      if (error || piece === message) {
        done(error);
        return;
      }
      this.#pieceBytes = Math.floor(this.#pieceBytes * GROWTH_FACTOR);
      // Like grpc-js, this does not write from within a callback of the stream.
      queueMicrotask(() => this.write(message.subarray(piece.length), done));
    });
  };

  #ping(): void {
    const ports = this.#ports;
    const position = this.#upload.tryPing(ports.now());
    if (position === null) return;

    const sentAt = ports.idleMs();
    this.#unansweredPings += 1;
    ports.ping((isAnswered) => {
      this.#unansweredPings -= 1;
      if (this.#resume !== null) queueMicrotask(this.#resume);
      this.#resume = null;
      if (!isAnswered) return;

      this.#fitPiecesToLine(position, sentAt);
      if (this.#upload.onAnswer(position, ports.now())) ports.advanced();
    });
  }

  /** Measures how long the line took for the bytes since the previous PING. A long round trip is not a slow line. */
  #fitPiecesToLine({ bytes }: PingPosition, sentAt: number): void {
    const at = this.#ports.idleMs();
    const last = this.#lastAnswer;
    this.#lastAnswer = { at, bytes };
    this.#roundTripMsMin = Math.min(this.#roundTripMsMin, at - sentAt);

    const lineMs = at - Math.max(last.at, sentAt + this.#roundTripMsMin);
    if (lineMs <= PIECE_MS) return;
    const fittingBytes = Math.floor(((bytes - last.bytes) * PIECE_MS) / lineMs);
    this.#pieceBytes = Math.max(PING_DISTANCE_BYTES, Math.min(this.#pieceBytes, fittingBytes));
  }
}
