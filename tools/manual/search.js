// Ranks the manual's sections with lunr. TypeDoc's own search finds only whole pages, and knows no stems of words.
import lunr from 'lunr';

const RESULTS_MAX = 12;
const EXCERPT_WORDS = 30;
/** The index has stems, so "transactio" must become shorter to find "transact". */
const PREFIX_LETTERS_MAX = 6;

/** Words that readers type, and the words that the pages and names have for them. */
const SYNONYMS = new Map(
  Object.entries({
    maximum: 'max',
    largest: 'max',
    swap: 'cas',
    txn: 'transaction',
    price: 'cost',
    authentication: 'auth',
    ssl: 'tls',
    golang: 'go',
    // The stemmer would make "ad" of it.
    adding: 'add',
  }),
);

/** `timeoutMs`, `RELEVO_TIMEOUT` and "timeouts" all contain the term "timeout". */
function termsOf(text) {
  const words =
    text
      .replaceAll(/(?<=[a-z])(?=[A-Z][a-z])|&#?\w+;/g, ' ')
      .toLowerCase()
      .match(/[a-z\d]+/g) ?? [];
  return words.map((word) => lunr.stemmer(new lunr.Token(SYNONYMS.get(word) ?? word)).toString());
}

/** Returns a function from a question to its best sections, each with an `excerpt` in HTML. */
export function createSearch(sections) {
  const builder = new lunr.Builder();
  builder.field('title', { boost: 2, extractor: ({ title }) => termsOf(title) });
  builder.field('text', {
    extractor: ({ page, title, lines }) => termsOf([page, title, ...lines].join(' ')),
  });
  for (const [id, section] of sections.entries())
    builder.add({ ...section, id }, { boost: section.boost });
  const index = builder.build();

  return (question) => {
    // "get" is a stop word, and also a command.
    const keywords = question
      .split(/[\s?]+/)
      .filter((word) => lunr.stopWordFilter(word.toLowerCase()));
    const terms = termsOf(keywords.join(' ') || question);
    if (terms.length === 0) return [];

    // An unknown word may be one that the reader is still typing.
    const patterns = terms.map((term) =>
      term in index.invertedIndex ? term : `${term.slice(0, PREFIX_LETTERS_MAX)}*`,
    );
    return index
      .query((query) => query.term(patterns))
      .map(({ ref, score, matchData }) => {
        const found = Object.keys(matchData.metadata);
        // A section with all the words beats one that repeats a single word.
        return { ...sections[ref], found, score: score * found.length };
      })
      .sort((a, b) => b.score - a.score)
      .filter(
        (result, position, all) => all.findIndex((other) => isCopy(other, result)) === position,
      )
      .slice(0, RESULTS_MAX)
      .map((result) => ({ ...result, excerpt: excerptOf(result) }));
  };
}

/** Many types inherit the same member. */
const isCopy = (a, b) => a.title === b.title && a.lines.join() === b.lines.join();

/** Quotes the line that has most of the found terms, and marks them. */
function excerptOf({ lines, found }) {
  const count = (text) => new Set(termsOf(text).filter((term) => found.includes(term))).size;
  const counts = lines.map(count);
  const words = lines[counts.indexOf(Math.max(...counts))].split(' ');
  const start = Math.max(0, words.findIndex(count) - EXCERPT_WORDS / 3);
  const end = start + EXCERPT_WORDS;

  const quoted = words
    .slice(start, end)
    .map((word) => (count(word) > 0 ? `<mark>${word}</mark>` : word));
  if (start > 0) quoted.unshift('…');
  if (end < words.length) quoted.push('…');
  return quoted.join(' ');
}
