// Cuts TypeDoc's pages into the sections that the search finds.

/** The pages for users come first. The other groups use the same words, but answer fewer questions. */
const GROUP_BOOSTS = { Develop: 0.4, More: 0.4, 'Learn Raft': 0.7 };
/** A docstring is short, which lunr rewards. Most interfaces only list options. */
const CLASS_BOOST = 0.6;
const TYPE_BOOST = 0.3;

/** Returns { url, page, title, lines, boost } for each heading that has text. The texts are HTML without tags. */
export function sectionsOf({ url, contents, model, project }) {
  // These pages only list other pages.
  if (url.startsWith('modules')) return [];

  const group = project.groups.find(({ children }) => children.includes(model));
  const referenceBoost = url.startsWith('classes') ? CLASS_BOOST : TYPE_BOOST;
  const boost = model.isDeclaration() ? referenceBoost : (GROUP_BOOSTS[group?.title] ?? 1);
  const body = contents.slice(
    contents.indexOf('<h1'),
    contents.indexOf('<div class="col-sidebar"'),
  );

  return body.split(/(?=<h[1-3]\b)/).flatMap((html) => {
    const anchor = /^<[^>]* id="([^"]+)"/.exec(html)?.[1] ?? '';
    const [title, ...lines] = linesOf(html);
    const hasAddress = anchor !== '' || html.startsWith('<h1');
    if (!hasAddress || lines.length === 0) return [];
    return { url: `${url}#${anchor}`, page: model.name, title, lines, boost };
  });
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
