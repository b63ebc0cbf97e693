/**
 * Finds the format level of a snapshot, a backup or a log while the storage reads it. It needs only the two texts that
 * never change (`format-level.ts`), so it also works if this release can parse no other line.
 */
import { formatRaisedBy } from './commands/command-text.js';
import { INITIAL_FORMAT } from './format-level.js';

interface LineConsumer {
  begin?(): void;
  add(line: string): void;
}

export class FormatLevelCheck {
  readonly #levelMax: number;
  readonly #consumer: LineConsumer | undefined;
  #level = INITIAL_FORMAT;
  #isAtHead = true;

  /** `consumer` gets the lines of the state, unless their level is above `levelMax`. */
  constructor(levelMax: number, consumer?: LineConsumer) {
    this.#levelMax = levelMax;
    this.#consumer = consumer;
  }

  begin(): void {
    this.#level = INITIAL_FORMAT;
    this.#isAtHead = true;
    this.#consumer?.begin?.();
  }

  add(line: string): void {
    if (this.#isAtHead)
      this.#level = Number(/^\{"state":\{.*?"format":(\d+)/.exec(line)?.[1] ?? INITIAL_FORMAT);
    this.#isAtHead = false;
    if (this.#level <= this.#levelMax) this.#consumer?.add(line);
  }

  addCommand(text: string): void {
    this.#level = Math.max(this.#level, formatRaisedBy(text));
  }

  /** A message with a remedy, or null. It counts only if the checksum of the file is right: damage can change the level too. */
  get formatProblem(): string | null {
    if (this.#level <= this.#levelMax) return null;
    return (
      `a newer release of Relevo wrote it at format level ${this.#level}, and this release reads up to level ${this.#levelMax}. ` +
      'Nothing was changed. Use the release that wrote it, or a later one.'
    );
  }
}
