// Cuts TypeDoc's pages into the sections that the search finds.
import { TOPICS } from './topics.js';

/** The pages for all users come first. The other groups use the same words, but answer fewer questions. */
const GROUP_BOOSTS = { 'With etcd': 0.7, Develop: 0.3, More: 0.3 };
/** Most questions are a newcomer's. Commands and exercises have short sections, which lunr rewards. */
const PAGE_BOOSTS = {
  Relevo: 1.2,
  'Getting started': 1.2,
  Commands: 0.8,
  'Exercises: write the rules of Raft': 0.7,
};
/** A docstring or a setting is short, which lunr rewards. Most interfaces only list options. */
const REFERENCE_BOOST = 0.6;
const TYPE_BOOST = 0.3;
/** The README's list of the pages would otherwise come before each of them. */
const CONTENTS_BOOST = 0.2;

/**
 * Returns { url, page, chapter, title, lines, topics, boost } for each heading that has text. The chapter is the last
 * heading of level 2. The texts are HTML without tags.
 */
export function sectionsOf({ url, contents, model, project }) {
  // These pages only list other pages.
  if (url.startsWith('modules')) return [];

  const group = project.groups.find(({ children }) => children.includes(model));
  const referenceBoost = url.startsWith('classes') ? REFERENCE_BOOST : TYPE_BOOST;
  const boost = model.isDeclaration()
    ? referenceBoost
    : (PAGE_BOOSTS[model.name] ?? GROUP_BOOSTS[group?.title] ?? 1);
  const body = contents.slice(
    contents.indexOf('<h1'),
    contents.indexOf('<div class="col-sidebar"'),
  );

  // In an object, the heading "constructor" would find a function.
  const topics = new Map(Object.entries(TOPICS[model.name] ?? {}));

  let chapter = '';
  return body.split(/(?=<h[1-3]\b)/).flatMap((html) => {
    const anchor = /^<[^>]* id="([^"]+)"/.exec(html)?.[1] ?? '';
    const [title, ...lines] = linesOf(html);
    if (html.startsWith('<h2')) chapter = title;
    const hasAddress = anchor !== '' || html.startsWith('<h1');
    if (!hasAddress || lines.length === 0) return [];

    const section = { url: `${url}#${anchor}`, page: model.name, chapter, title, lines, boost };
    if (anchor === 'documentation') return { ...section, boost: CONTENTS_BOOST };
    // The glossary is for all readers, although it stands on a page for developers.
    if (anchor === 'glossary')
      return rowsOf(html).map((row) => ({
        ...section,
        ...row,
        title: `${title}: ${row.title}`,
        boost: 1,
      }));
    if (html.includes('<th>setting</th>'))
      return rowsOf(html).map((row) => ({ ...section, ...row, boost: REFERENCE_BOOST }));
    return { ...section, topics: topics.get(title) };
  });
}

/** A row that defines a word is found like a section, whose title is the first cell. */
function rowsOf(html) {
  return [...html.matchAll(/<tr>\s*<td>(.*)<\/td>([^]*?)<\/tr>/g)].map(([, first, others]) => ({
    title: linesOf(first)[0],
    lines: linesOf(others),
  }));
}

/** A line is a heading, a paragraph, an item, a row of a table, or a block of code. */
function linesOf(html) {
  return html
    .replaceAll(/<(button|code class="tsd-tag")[^>]*>[^<]*|<br\/?>/g, ' ')
    .split(/<\/(?:h\d|p|li|tr|pre|div)>/)
    .map((line) =>
      line
        .replaceAll(/<[^>]*>/g, '')
        .replaceAll(/\s+/g, ' ')
        .trim(),
    )
    .filter((line) => line !== '' && !/^(Inherited from|Implementation of) /.test(line));
}
