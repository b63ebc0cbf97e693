/**
 * A standard output that never blocks. Node writes to a terminal synchronously, so Ctrl+S or a stalled SSH connection
 * would freeze the process at its next line. Pipes and the journal do not have this problem.
 */
import { constants, openSync, writeSync } from 'node:fs';
import process from 'node:process';
import { Writable } from 'node:stream';

export type Output = Writable & { readonly isTTY?: boolean };

const RETRY_MS = 50;
/** Two paths of the terminal. After `su`, or without /proc, only the second path can be opened. */
const TERMINAL_PATHS = ['/proc/self/fd/1', '/dev/tty'];

/** Unread output waits in the stream, so the caller must limit its `writableLength`. */
export function openStandardOutput(): Output {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = constants;
  for (const path of process.stdout.isTTY ? TERMINAL_PATHS : []) {
    try {
      // The shell shares descriptor 1, so O_NONBLOCK needs a descriptor of its own.
      return new Terminal(openSync(path, O_WRONLY | O_NONBLOCK | O_NOCTTY));
    } catch {
      continue;
    }
  }
  return process.stdout;
}

class Terminal extends Writable {
  readonly isTTY = true;
  readonly #descriptor: number;

  constructor(descriptor: number) {
    super();
    this.#descriptor = descriptor;
  }

  override _write(bytes: Buffer, encoding: string, done: (error?: Error) => void): void {
    let written = 0;
    try {
      written = writeSync(this.#descriptor, bytes);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') {
        done(error as Error);
        return;
      }
    }
    if (written === bytes.length) done();
    else setTimeout(() => this._write(bytes.subarray(written), encoding, done), RETRY_MS).unref();
  }
}
