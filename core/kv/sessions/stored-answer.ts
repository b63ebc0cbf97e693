/** What a session keeps of each write whose response its client may still need. */
import type { Int64 } from '../../protobuf/index.js';
import type { RefusalCode } from '../types.js';

/** What is needed to build a result again. It has either a `value`, or `counts` and `branches`, or neither. */
export interface Remembered {
  /** The revision of the state after the operation. */
  readonly revision: number;
  /** One number that the write has chosen or computed, such as the id of a lease. */
  readonly value?: Int64;
  /** How many keys each delete removed, in order. */
  readonly counts?: readonly number[];
  /** Whether the compares of each transaction succeeded, in order. */
  readonly branches?: readonly boolean[];
}

/** The code of a refusal, or what is remembered. A revision by itself is kept as a number, which needs no object. */
export type Answer = RefusalCode | number | Remembered;

/** An answer belongs to one request. */
export interface StoredAnswer {
  /** The checksum of that request. */
  readonly sum: number;
  readonly answer: Answer;
}

export function packed(remembered: Remembered): Answer {
  const { revision, value, counts, branches } = remembered;
  return (value ?? counts ?? branches) === undefined ? revision : remembered;
}

export function unpacked(answer: number | Remembered): Required<Remembered> {
  const {
    revision,
    value = 0,
    counts = [],
    branches = [],
  }: Remembered = typeof answer === 'number' ? { revision: answer } : answer;
  return { revision, value, counts, branches };
}

/** What an answer takes in its session; what the lists of the details add; one count or branch. */
const MEMORY_OF_ANSWER = 100;
const MEMORY_OF_DETAILS = 150;
const MEMORY_OF_DETAIL = 8;

/** Approximately how much memory an answer with this many counts and branches takes, in bytes. */
export function memoryOfDetails(details: number): number {
  return MEMORY_OF_ANSWER + (details === 0 ? 0 : MEMORY_OF_DETAILS + details * MEMORY_OF_DETAIL);
}

export function memoryOfAnswer(answer: Answer): number {
  if (typeof answer !== 'object') return MEMORY_OF_ANSWER;
  return memoryOfDetails((answer.counts?.length ?? 0) + (answer.branches?.length ?? 0));
}
