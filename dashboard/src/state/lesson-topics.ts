/**
 * Decides what the picture of a lesson shows besides the nodes: only what its texts speak of. So a lesson about Raft has
 * no proxy, and the author of a lesson needs no settings.
 */
import type { LessonSource } from './lessons.js';

/** A user's lesson can be in any of the three languages. */
const WORDS = {
  proxy: /\bproxy/i,
  terms: /\b(terms?|mandato?s?)\b/i,
  votes: /\bvot/i,
  revisions: /\br[eé]visi[oó]n/i,
  logs: /\b(logs?|entry|entries|registros?|journal|journaux)\b/i,
};
const WRITE_STATEMENT = /^\s*(set|delete|fill) /m;

export type Topics = Readonly<Record<keyof typeof WORDS, boolean>>;

/** Only the votes depend on the step. All else would move the picture between two steps. */
export function findTopics({ text, texts: { en } }: LessonSource, stepId: string): Topics {
  const wordsOf = (id: string): string => Object.values(en.steps[id] ?? {}).join(' ');
  const all = [en.about, ...Object.keys(en.steps).map(wordsOf)].join(' ');
  return {
    proxy: WORDS.proxy.test(all),
    terms: WORDS.terms.test(all),
    votes: WORDS.votes.test(wordsOf(stepId)),
    revisions: WORDS.revisions.test(all),
    logs: WORDS.logs.test(all) || WRITE_STATEMENT.test(text),
  };
}
