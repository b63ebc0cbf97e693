// Tries the search on the real pages. The unit tests cannot notice a new page that hides an answer, or new HTML.
import { createSearch } from './search.js';
import { TOPICS } from './topics.js';

const HITS_MAX = 3;
/** Basic questions, and the titles of the sections that answer them. */
const ANSWERS = {
  'leader dies': 'What happens when a node fails',
  'how many servers do I need?': 'How many nodes to run',
  'what is a term?': 'Glossary: term',
  'start over': 'Stop the cluster, or start afresh',
  'proxy port': 'PROXY_PORT',
};

/** Returns a message for each question whose answer is not among the first hits. */
export function findUnanswered(sections) {
  const search = createSearch(sections);
  return Object.entries(ANSWERS).flatMap(([question, answer]) => {
    const titles = search(question)
      .slice(0, HITS_MAX)
      .map(({ title }) => title);
    if (titles.includes(answer)) return [];
    return `the search for "${question}" must find "${answer}", but finds: ${titles.join('; ')}`;
  });
}

/** Returns a message for each heading of `TOPICS` that was renamed or removed. */
export function findLostTopics(sections) {
  return Object.entries(TOPICS).flatMap(([page, topics]) =>
    Object.keys(topics)
      .filter(
        (title) => !sections.some((section) => section.page === page && section.title === title),
      )
      .map((title) => `tools/manual/topics.js names a missing section: ${page} › ${title}`),
  );
}
