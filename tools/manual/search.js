// Ranks the manual's sections with lunr. TypeDoc's own search finds only whole pages, and knows no stems of words.
// The index depends on TypeDoc's HTML, so try the search after an upgrade. If it misses an answer, add the reader's
// words to the heading, to vocabulary.js or to topics.js.
import lunr from 'lunr';
import { FILLERS, NOUNS, PHRASES, SYNONYMS } from './vocabulary.js';

const RESULTS_MAX = 12;
const EXCERPT_WORDS = 30;
/** The index has stems, so "transactio" must become shorter to find "transact". */
const PREFIX_LETTERS_MAX = 6;
const TITLE_BOOST = 1.5;
/** Most sections have no topics, so lunr takes each list of them for a long text, and gives it a low score. */
const TOPICS_BOOST = 5;
/** A synonym finds a section too, but the reader's own word counts a little more. */
const OWN_WORD_BOOST = 0.2;
/** BM25's b. With lunr's 0.75, a section of one line beats the long one that explains the subject. */
const LENGTH_NORMALIZATION = 0.4;

/** `timeoutMs`, `RELEVO_TIMEOUT` and "timeouts" all contain the stem "timeout". But "Node.js" is not about nodes. */
function stemsOf(text) {
  const words =
    text
      .replaceAll(/(?<=[a-z])(?=[A-Z][a-z])|&#?\w+;/g, ' ')
      .toLowerCase()
      .replaceAll(/\.(?=(js|sh)\b)/g, '')
      .match(/[a-z\d]+/g) ?? [];
  return words.map(stemOf);
}

function stemOf(word) {
  const singular = word.replace(/s$/, '');
  return NOUNS.has(singular) ? singular : lunr.stemmer(new lunr.Token(word)).toString();
}

/** All synonyms have the same term in the index: the stem of the first one. */
const TERMS = new Map(
  SYNONYMS.map(stemsOf).flatMap((stems) => stems.map((stem) => [stem, stems[0]])),
);
const termOf = (stem) => TERMS.get(stem) ?? stem;
const termsOf = (text) => stemsOf(text).map(termOf);

/** Returns a function from a question to its best sections, each with an `excerpt` in HTML. */
export function createSearch(sections) {
  const index = indexOf(sections);

  return (question) => {
    const hits = new Map();
    for (const keyword of keywordsOf(question)) {
      for (const { ref, score, matchData } of lookUp(index, keyword)) {
        if (!hits.has(ref)) hits.set(ref, { ...sections[ref], found: [], keywords: 0, score: 0 });
        const hit = hits.get(ref);
        hit.found.push(...Object.keys(matchData.metadata).map(termOf));
        hit.keywords += 1;
        hit.score += score;
      }
    }

    // A section with all the words beats one that repeats a single word.
    return [...hits.values()]
      .sort((a, b) => b.score * b.keywords - a.score * a.keywords)
      .filter((hit, position, all) => all.findIndex((other) => isCopy(other, hit)) === position)
      .slice(0, RESULTS_MAX)
      .map((hit) => ({ ...hit, excerpt: excerptOf(hit) }));
  };
}

function indexOf(sections) {
  const textOf = ({ page, chapter, title, lines }) => [page, chapter, title, ...lines].join(' ');
  const builder = new lunr.Builder();
  builder.b(LENGTH_NORMALIZATION);
  builder.field('title', { boost: TITLE_BOOST, extractor: ({ title }) => termsOf(title) });
  builder.field('topics', {
    boost: TOPICS_BOOST,
    extractor: ({ topics }) => termsOf(topics ?? ''),
  });
  builder.field('text', { extractor: (section) => termsOf(textOf(section)) });
  builder.field('own', { boost: OWN_WORD_BOOST, extractor: (section) => stemsOf(textOf(section)) });
  for (const [id, section] of sections.entries())
    builder.add({ ...section, id }, { boost: section.boost });
  return builder.build();
}

/** The stems of the words that name the question's subject. */
function keywordsOf(question) {
  const plain = PHRASES.reduce(
    (text, [phrase, word]) => text.replace(phrase, word),
    question.replaceAll('’', "'"),
  );
  const all = plain.split(/[\s?,]+/).filter((word) => word !== '');
  const words = all.filter((word) => lunr.stopWordFilter(word.toLowerCase()));
  const keywords = words.filter((word) => !FILLERS.has(word.toLowerCase()));
  // Nothing may be left of a question: "get" is a stop word, and also a command.
  const best = [keywords, words].find((list) => list.length > 0) ?? all;
  return new Set(stemsOf(best.join(' ')));
}

/** Each keyword has a query of its own, which shows how many of them a section has. */
function lookUp(index, stem) {
  const results = index.query((query) =>
    query
      .term(termOf(stem), { fields: ['title', 'topics', 'text'] })
      .term(stem, { fields: ['own'] }),
  );
  if (results.length > 0) return results;
  // An unknown word may be one that the reader is still typing.
  return index.query((query) => query.term(`${stem.slice(0, PREFIX_LETTERS_MAX)}*`));
}

/** The rows of a table have the same address, and many types inherit the same member. */
const isCopy = (a, b) =>
  a.url === b.url || (a.title === b.title && a.lines.join() === b.lines.join());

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
