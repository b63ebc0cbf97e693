/**
 * Wraps standard output or standard error of a real process, and detects every failed write. Without this,
 * `relevo backup -` into a full disk could exit with 0. `terminal.ts` uses it.
 */
import { fstatSync, fsyncSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import type { Output } from '../environment.js';

const DEFAULT_COLUMNS = 80;

interface ProcessStream extends Writable {
  readonly fd: number;
  readonly isTTY?: boolean;
  readonly columns?: number;
}

export class StandardStream implements Output {
  readonly #stream: ProcessStream;
  #onFailure: () => void;
  #failure: NodeJS.ErrnoException | null = null;

  /** `onFailure` is called once, when a write has failed. Later writes are dropped, so the output has no gap. */
  constructor(stream: ProcessStream, onFailure: () => void) {
    this.#stream = stream;
    this.#onFailure = onFailure;
    stream.on('error', (error) => this.#fail(error));
  }

  get isTerminal(): boolean {
    return this.#stream.isTTY === true;
  }

  get needsAscii(): boolean {
    return process.platform === 'win32' && this.#stream instanceof Socket && !this.isTerminal;
  }

  get columns(): number {
    const { columns = 0 } = this.#stream;
    return columns > 0 ? columns : DEFAULT_COLUMNS;
  }

  /** The error of the write that failed, or null. The value is final after `flush`. */
  get failure(): NodeJS.ErrnoException | null {
    return this.#failure;
  }

  write(data: string | Uint8Array): void {
    if (this.#failure !== null) return;
    const { fd } = this.#stream;
    // Pipes and terminals are sockets. A file is written directly, because Node's stream ignores a partial write.
    if (this.#stream instanceof Socket) this.#stream.write(data);
    else this.#catchFailure(() => writeFileSync(fd, data));
  }

  sync(): void {
    const { fd } = this.#stream;
    if (fstatSync(fd).isFile()) this.#catchFailure(() => fsyncSync(fd));
  }

  /** Replaces the constructor's `onFailure`. A closed pipe or terminal shows itself only as a failed write. */
  whenClosed(listener: () => void): void {
    this.#onFailure = listener;
  }

  /** Resolves when the system has taken all bytes, or a write has failed. */
  async flush(): Promise<void> {
    const stream = this.#stream;
    // An empty write waits for earlier writes. It fails on a closed pipe, so it is skipped if nothing is buffered.
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve));
    // Node emits the error event after the callbacks of the writes.
    await new Promise((resolve) => setImmediate(resolve));
  }

  #catchFailure(operation: () => void): void {
    try {
      operation();
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #fail(error: Error): void {
    if (this.#failure !== null) return;
    this.#failure = error;
    this.#onFailure();
  }
}
