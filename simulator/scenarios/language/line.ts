/**
 * A cursor over the words of one line of a scenario. The parsers read with it from left to right. A method that finds a
 * wrong word throws a `ScenarioError` with its position; the parameter `description` says what was expected there.
 */
import { DURATION_UNITS, durationToMs } from '#core/text/duration.js';
import { ScenarioError } from './scenario-error.js';
import type { Word } from './tokenizer.js';

/** A number in a scenario has at most nine digits. */
export const INTEGER_MAX = 999_999_999;
const A_DURATION = 'a duration, such as 10 s or 300 ms';

/** The names that a line may use. */
export interface Names {
  readonly nodes: readonly string[];
  /** The names that `as` has given to leaders and to calls. */
  readonly leaders: Set<string>;
  readonly calls: Set<string>;
}

export class Line {
  #position = 0;

  constructor(
    readonly file: string,
    readonly number: number,
    readonly words: readonly Word[],
    /** The column of the line's end, for errors about missing words. */
    readonly endColumn: number,
  ) {}

  get isAtEnd(): boolean {
    return this.#position >= this.words.length;
  }

  /** The next word, or null if there is none. A quoted word is never a keyword, so it also gives null. */
  get next(): string | null {
    const word = this.words[this.#position];
    return word === undefined || word.quoted ? null : word.text;
  }

  get nextColumn(): number {
    return this.words[this.#position]?.column ?? this.endColumn;
  }

  /** Reads this word if it is the next one. */
  accept(text: string): boolean {
    if (this.next !== text) return false;
    this.#position += 1;
    return true;
  }

  /** Reads these words if they are the next ones. */
  acceptAll(...texts: readonly string[]): boolean {
    const matches = texts.every((text, i) => {
      const word = this.words[this.#position + i];
      return word?.text === text && !word.quoted;
    });
    if (matches) this.#position += texts.length;
    return matches;
  }

  expect(text: string): void {
    if (!this.accept(text)) throw this.problem(`"${text}"`);
  }

  /** Reads one of these words. */
  oneOf<Choice extends string>(choices: readonly Choice[], description: string): Choice {
    const found = choices.find((choice) => choice === this.next);
    if (found === undefined) throw this.problem(`${description} (${choices.join(', ')})`);
    this.#position += 1;
    return found;
  }

  /** Reads a key, a value or a text: any word, with or without quotes. */
  text(description: string): string {
    const word = this.words[this.#position];
    if (word === undefined) throw this.problem(description);
    this.#position += 1;
    return word.text;
  }

  /** Reads a name that the scenario defines. */
  name(description: string): string {
    if (!/^[A-Za-z][\w-]*$/.test(this.next ?? '')) throw this.problem(description);
    return this.text(description);
  }

  node(names: Names): string {
    const { next } = this;
    const known = [...names.nodes, 'leader', ...names.leaders];
    if (next === null || !known.includes(next)) throw this.problem(`a node (${known.join(', ')})`);
    this.#position += 1;
    return next;
  }

  integer(description: string, min: number, max: number): number {
    const value = /^\d{1,9}$/.test(this.next ?? '') ? Number(this.next) : NaN;
    if (!(value >= min && value <= max)) throw this.problem(`${description} (${min} to ${max})`);
    this.#position += 1;
    return value;
  }

  /** Reads all numbers up to the next other word. */
  integers(): readonly number[] {
    const found: number[] = [];
    while (/^\d{1,9}$/.test(this.next ?? '')) {
      found.push(Number(this.next));
      this.#position += 1;
    }
    return found;
  }

  /** Reads a duration, such as `10s`, `300 ms` or `2 min`. */
  durationMs(): number {
    const word = this.next ?? '';
    if (durationToMs(word, 'ms') === null) throw this.problem(A_DURATION);
    this.#position += 1;
    const withOwnUnit = durationToMs(word);
    if (withOwnUnit !== null) return withOwnUnit;

    const ms = durationToMs(word, this.next ?? '');
    if (ms === null) throw this.problem(`a unit (${DURATION_UNITS.join(', ')})`);
    this.#position += 1;
    return ms;
  }

  expectEnd(): void {
    if (!this.isAtEnd) throw this.problem('the end of the line');
  }

  /** Creates an error at the current position, without throwing it. */
  problem(expected: string): ScenarioError {
    const word = this.words[this.#position];
    const found = word === undefined ? 'the end of the line' : JSON.stringify(word.text);
    return new ScenarioError(this.file, this.number, this.nextColumn, expected, found);
  }
}
