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
    { title: 'Nodes', lines: ['How do I stop a node? Kill the node.'] },
    { title: 'Growing', lines: ['First read this.', 'Adding nodes is safe.'] },
    { title: 'Options', lines: ['timeoutMs limits a transaction.'] },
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
