/** The parts of the manual that need no TypeDoc. `npm run verify` builds the whole site. */
import { ROOT, runNode } from '#testing/repository/tree.js';

/** The modules are JavaScript without types, so Node evaluates the call. */
function evaluate(module: string, call: string): unknown {
  const script = `import('./tools/manual/${module}').then((m) => console.log(JSON.stringify(m.${call})))`;
  return JSON.parse(runNode(ROOT, '--eval', script).output);
}

test('a link to a missing file or anchor is dead', () => {
  const links = ['#here', '#gone', 'LICENSE', 'gone.html', 'https://example.com/#gone'];
  const contents = `<h2 id="here">${links.map((link) => `<a href="${link}">`).join('')}`;
  const pages = JSON.stringify([{ url: 'a.html', filename: 'a.html', contents }]);

  expect(evaluate('links.js', `findDeadLinks(${pages})`)).toEqual([
    'a.html has a dead link: #gone',
    'a.html has a dead link: gone.html',
  ]);
});

test('the search understands a question, a part of a name, and an unfinished word', () => {
  const sections = [
    { url: 'a', title: 'Nodes', lines: ['How do I stop a node? Kill the node.'] },
    { url: 'b', title: 'Growing', lines: ['First read this.', 'Adding nodes is safe.'] },
    { url: 'c', title: 'Options', lines: ['timeoutMs limits a transaction.'] },
  ];
  const questions = ['How do I add a node?', 'timeout:', 'transactio'];
  const results = questions.map((question) =>
    evaluate('search.js', `createSearch(${JSON.stringify(sections)})('${question}')[0].excerpt`),
  );

  expect(results).toEqual([
    '<mark>Adding</mark> <mark>nodes</mark> is safe.',
    '<mark>timeoutMs</mark> limits a transaction.',
    'timeoutMs limits a <mark>transaction.</mark>',
  ]);
});

/** Searches pages as TypeDoc renders them, one in each group of the menu. Returns "group: title" for each hit. */
function search(pages: Record<string, string>, question: string): unknown {
  const script = `
    import { createSearch } from './tools/manual/search.js';
    import { sectionsOf } from './tools/manual/sections.js';
    const sections = Object.entries(${JSON.stringify(pages)}).flatMap(([name, html]) => {
      const model = { name, isDeclaration: () => false };
      const project = { groups: [{ title: name, children: [model] }] };
      const contents = '<h1>Page</h1>' + html + '<div class="col-sidebar">';
      return sectionsOf({ url: name, contents, model, project });
    });
    const hits = createSearch(sections)(${JSON.stringify(question)});
    console.log(JSON.stringify(hits.map(({ page, title }) => page + ': ' + title)));`;
  return JSON.parse(runNode(ROOT, '--input-type=module', '--eval', script).output);
}

const section = (title: string, text: string): string =>
  `<h2 id="${title.toLowerCase()}">${title}</h2><p>${text}</p>`;

test('a page for users comes before a page for developers that repeats the words', () => {
  const pages = {
    Develop: section('Leader', 'The leader dies. A leader that dies closes its connections.'),
    Operate: section('Elections', 'If the leader dies, the others choose a new one.'),
  };

  expect(search(pages, 'leader dies')).toEqual(['Operate: Elections', 'Develop: Leader']);
});

test('a word of the glossary comes first, although it stands on a page for developers', () => {
  const row = (word: string, meaning: string): string =>
    `<tr>\n<td><strong>${word}</strong></td>\n<td>${meaning}</td>\n</tr>\n`;
  const table = row('epoch', 'An id for each term.') + row('term', 'The number of an election.');
  const pages = {
    Use: section('Prompt', 'It shows the term.'),
    Develop: `<h2 id="glossary">Glossary</h2><table>${table}</table>`,
  };

  expect(search(pages, "What's a term?")).toEqual(['Develop: Glossary: term', 'Use: Prompt']);
});

test.each([
  ['server crashed', ['Use: Failures']],
  ['goes down', ['Use: Failures']],
  ['configuration', ['Use: Settings']],
  ['dock', ['Use: Docker']],
  ['node', ['Use: Failures']],
])('the search for "%s" finds only %j', (question, hits) => {
  const page = [
    section('Failures', 'A node dies.'),
    section('Settings', 'They are in a file.'),
    section('Docker', 'It needs no Node.js. Set a key.'),
  ];

  expect(search({ Use: page.join('') }, question)).toEqual(hits);
});

test('no word has two lines of synonyms, of which only the last would work', () => {
  const words = (evaluate('vocabulary.js', 'SYNONYMS') as string[]).join(' ').split(' ');

  expect(words).toEqual([...new Set(words)]);
});

test('the build reports a basic question that the search does not answer', () => {
  const sections = JSON.stringify([{ title: 'Leader', lines: ['It leads.'] }]);

  expect(evaluate('questions.js', `findUnanswered(${sections})`)).toContain(
    'the search for "leader dies" must find "What happens when a node fails", but finds: Leader',
  );
});

test('a section is found by a topic that its text lacks', () => {
  const pages = { "Your team's settings": section('Files and shell scripts', 'They reload.') };

  expect(search(pages, 'confd')).toEqual(["Your team's settings: Files and shell scripts"]);
});

test('the build reports the topics of a missing section', () => {
  const sections = JSON.stringify([{ page: 'Runbooks', title: 'Runbooks' }]);
  const problems = evaluate('questions.js', `findLostTopics(${sections})`);

  const message = 'tools/manual/topics.js names a missing section: Runbooks › ';
  expect(problems).toContain(`${message}Quorum lost`);
  expect(problems).not.toContain(`${message}Runbooks`);
});
