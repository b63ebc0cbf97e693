/** Shows the progress of long runs: one changing line on a terminal, otherwise one line a minute. */
import process from 'node:process';

const LINE_EVERY_MS = 60_000;

export class Progress {
  #saidMs = performance.now();

  /** May be called at any rate. */
  say(text: string): void {
    if (process.stdout.isTTY) process.stdout.write(`\r${text} `);
    else if (performance.now() - this.#saidMs >= LINE_EVERY_MS) {
      this.#saidMs = performance.now();
      console.log(text);
    }
  }

  /** Call this before other output. */
  end(): void {
    if (process.stdout.isTTY) process.stdout.write('\n');
  }
}
