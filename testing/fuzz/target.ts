/** A fuzz target has random inputs, and checks the properties of the code that reads them. */
import { isDeepStrictEqual } from 'node:util';
import { createContext, runInContext } from 'node:vm';
import type { Arbitrary } from 'fast-check';
import { SECRET } from '../attacker/inputs/hostile.js';

/** The input was accepted as a valid value, or refused in the documented way. */
export type Verdict = 'accepted' | 'refused';

export interface Target<Input> {
  readonly name: string;
  /** The code that reads the input, and the property that must hold. */
  readonly about: string;
  /** The number of inputs in CI. */
  readonly runs: number;
  readonly inputs: Arbitrary<Input>;
  /** `take` returns a promise. It must use `interruptAfter` itself. */
  readonly isAsync?: true;
  /** Throws if a property is violated. */
  take(input: Input): Verdict | Promise<Verdict>;
}

/** A property does not hold. */
class Violation extends Error {
  override readonly name = 'Violation';
}

export function holds(condition: boolean, what: () => string): asserts condition {
  if (!condition) throw new Violation(what());
}

/** Throws if the work has not ended by then. Jest's timeout cannot interrupt a loop, but that of a script can. */
export function interruptAfter(timeoutMs: number, work: () => unknown): void {
  context['work'] = work;
  runInContext('work()', context, { timeout: timeoutMs });
}

const context = createContext();

type ErrorClass = abstract new (...given: never[]) => Error;

/**
 * Returns the result, or null if it was refused with an error of one of these classes and a safe message. Other errors
 * are passed on.
 */
export function unlessRefused<Result>(work: () => Result, ...classes: ErrorClass[]): Result | null {
  try {
    return work();
  } catch (error) {
    if (!classes.some((each) => error instanceof each)) throw error;
    checkMessage((error as Error).message);
    return null;
  }
}

/** The characters that control a terminal: C0 except the line feed, DEL, and C1. */
const CONTROL = /[\0-\t\v-\x1f\x7f-\x9f]/;

/**
 * Messages may name keys, users, roles, purposes, directories and clusters, and a mutation may have moved the
 * marker into such a name.
 */
const NAMED =
  /\b(?:key|user|role|purpose|store)(?: "(?:[^"\\]|\\.)*"(?:, not)?)+|\b(?:store|cluster) [\p{L}\p{N}._-]+/gu;

/** Checks a message for people: no control characters, no values, and short enough for a log. */
export function checkMessage(words: string): void {
  checkText(words, 2_000);
  const unnamed = words.replaceAll(NAMED, 'a name');
  holds(!unnamed.includes(SECRET), () => `a message holds a value: ${JSON.stringify(words)}`);
}

/** The same check for inputs that have no values. */
export function checkText(words: string, lengthMax: number): void {
  const found = CONTROL.exec(words);
  holds(found === null, () => `a message holds a control character: ${JSON.stringify(words)}`);
  holds(words.length <= lengthMax, () => `a message has ${words.length} characters`);
}

/** Equal as JSON, in any order of the members. */
export function checkSame(one: unknown, other: unknown, what: string): void {
  const [first, second] = [plain(one), plain(other)];
  const isSame = first === second || isDeepStrictEqual(JSON.parse(first), JSON.parse(second));
  holds(isSame, () => `${what}:\n  ${first.slice(0, 500)}\n  ${second.slice(0, 500)}`);
}

export function plain(value: unknown): string {
  return JSON.stringify(value, (_key, each: unknown) => {
    if (each instanceof Uint8Array) return `bytes:${Buffer.from(each).toString('hex')}`;
    if (typeof each === 'bigint') return `bigint:${each}`;
    if (typeof each === 'number' && !Number.isFinite(each)) return `number:${String(each)}`;
    return each;
  });
}

/** Checks that every number in the data is an integer from 0 to 2^53 - 1. */
export function checkCounts(value: unknown, what: string): void {
  if (typeof value === 'number') {
    holds(Number.isSafeInteger(value) && value >= 0, () => `${what} holds the number ${value}`);
  } else if (typeof value === 'object' && value !== null && !(value instanceof Uint8Array)) {
    for (const each of Object.values(value)) checkCounts(each, what);
  }
}

export const textOf = (bytes: Uint8Array | undefined): string =>
  Buffer.from(bytes ?? new Uint8Array(0)).toString('utf8');
export const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'utf8'));
