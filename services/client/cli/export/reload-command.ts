/** The command that `export --watch` runs after a change. No shell reads its words, and it gets no value. */
import { spawn } from 'node:child_process';

export class ReloadCommand {
  readonly #words: readonly string[];
  readonly #signal: AbortSignal;
  readonly #note: (text: string) => void;
  #isRunning = false;
  #isDue = false;

  /** `signal` sends SIGTERM to a running command. Without `words`, nothing runs. */
  constructor(words: readonly string[], signal: AbortSignal, note: (text: string) => void) {
    this.#words = words;
    this.#signal = signal;
    this.#note = note;
  }

  /** The command never runs twice at a time. Calls during a run cause one further run. */
  request(): void {
    this.#isDue = true;
    if (!this.#isRunning) void this.#runWhileDue();
  }

  async #runWhileDue(): Promise<void> {
    const [program, ...args] = this.#words;
    this.#isRunning = true;
    while (this.#isDue && program !== undefined && !this.#signal.aborted) {
      this.#isDue = false;
      const failure = await this.#run(program, args).catch(
        (error: unknown) => `did not start: ${(error as Error).message}`,
      );
      if (failure !== null) this.#note(`${program} ${failure}. It runs again at the next change.`);
    }
    this.#isRunning = false;
  }

  #run(program: string, args: readonly string[]): Promise<string | null> {
    const signal = this.#signal;
    return new Promise((resolve, reject) => {
      spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit'], signal })
        .on('error', (error) => (signal.aborted ? resolve(null) : reject(error)))
        .on('exit', (code, cause) =>
          resolve(code === 0 ? null : `has ended with ${code ?? cause}`),
        );
    });
  }
}
