/**
 * The answer that a session stores for a write, so that a retry gets the same result (`deduplication.ts`). Answers are
 * in the memory and in the snapshots of every node. So answers have only a few numbers, and never keys or values.
 */
import type { Int64 } from '../../protobuf/index.js';
import type { RefusalCode } from '../types.js';

/** What is needed to build a result again. It has either a `value`, or `counts` and `branches`, or neither. */
export interface ResultSummary {
  /** The revision of the state after the operation. */
  readonly revision: number;
  /** One number that the write has chosen or computed, such as the id of a lease. */
  readonly value?: Int64;
  /** Only with `value`: the time to live that a lease got, in seconds. */
  readonly ttl?: number;
  /** How many keys each delete removed, in order. */
  readonly counts?: readonly number[];
  /** Whether the compares of each transaction succeeded, in order. */
  readonly branches?: readonly boolean[];
}

/** The code of a refusal, or the summary of a result. A number is a summary with only a revision, to save memory. */
export type Answer = RefusalCode | number | ResultSummary;

export interface StoredAnswer {
  /** The checksum of the request. A retry gets the answer only if the retry has the same checksum. */
  readonly sum: number;
  readonly answer: Answer;
}

export function packAnswer(summary: ResultSummary): Answer {
  const { revision, value, counts, branches } = summary;
  return (value ?? counts ?? branches) === undefined ? revision : summary;
}

/** Reverses `packAnswer`, and fills in the missing fields. */
export function unpackAnswer(answer: number | ResultSummary): Required<ResultSummary> {
  const summary: ResultSummary = typeof answer === 'number' ? { revision: answer } : answer;
  const { revision, value = 0, ttl = 0, counts = [], branches = [] } = summary;
  return { revision, value, ttl, counts, branches };
}

/** The approximate bytes of an answer, of its two lists, and of a detail: one element of `counts` or `branches`. */
const MEMORY_OF_ANSWER = 100;
const MEMORY_OF_LISTS = 150;
const MEMORY_OF_DETAIL = 8;

/** Approximately how much memory an answer with this many counts and branches takes, in bytes. */
export function memoryOfAnswerWith(details: number): number {
  return MEMORY_OF_ANSWER + (details === 0 ? 0 : MEMORY_OF_LISTS + details * MEMORY_OF_DETAIL);
}

export function memoryOfAnswer(answer: Answer): number {
  if (typeof answer !== 'object') return MEMORY_OF_ANSWER;
  return memoryOfAnswerWith((answer.counts?.length ?? 0) + (answer.branches?.length ?? 0));
}
