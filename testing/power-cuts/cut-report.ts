/** The lines that a writer prints before or after each operation, and the entries that it writes, by index and term. */
import { logIndex, nodeId, term, type Entry, type Vote } from '#core/raft/index.js';

export type CutReport =
  /** What the start found: the log's terms from base + 1 on, as [term, how many] in their order. */
  | {
      readonly type: 'recovered';
      readonly base: number;
      readonly terms: readonly (readonly [number, number])[];
      readonly vote: number;
      readonly snapshot: number;
      /** Describes what differs from what was written; null if nothing does. */
      readonly fault: string | null;
      readonly remarks: number;
    }
  | { readonly type: 'refused'; readonly message: string }
  /** The writer is about to request this from the storage. */
  | {
      readonly type: 'append';
      readonly first: number;
      readonly last: number;
      readonly term: number;
    }
  | { readonly type: 'truncate'; readonly from: number }
  | { readonly type: 'vote'; readonly term: number }
  /** Reported by the storage. */
  | { readonly type: 'log-durable'; readonly last: number }
  | { readonly type: 'vote-durable'; readonly term: number }
  | { readonly type: 'snapshot-saved'; readonly index: number };

/** Rules that a writer can break on purpose, to prove that a power cut reveals it. */
export const MUTANTS = ['syncsBeforeReporting', 'syncsDirectory'] as const;
export type Mutant = (typeof MUTANTS)[number];

/** Every 40th entry is a snapshot's marker. */
export const MARKER_EVERY = 40;

export function entryOf(index: number, of: number): Entry {
  const at = { index: logIndex(index), term: term(of) };
  if (index % MARKER_EVERY === 0) return { ...at, body: { kind: 'snapshot' } };
  const size = (index * 7919 + of * 104729) % 1500;
  const text = `"put":{"key":"k${index}","value":"${of}.${'é0123456789'.charAt(index % 11).repeat(size)}"}`;
  return { ...at, body: { kind: 'command', text } };
}

export const stateOf = (index: number): string[] =>
  Array.from({ length: 1 + (index % 300) }, (_, at) => `{"of":${index},"line":${at}}`);

export const voteOf = (of: number): Vote => ({
  term: term(of),
  votedFor: of === 0 ? null : nodeId(1 + (of % 3)),
});
