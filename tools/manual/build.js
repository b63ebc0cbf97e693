// `npm run docs`: builds the manual with TypeDoc, from the Markdown pages, the library's docstrings and the course.
// It fails if a link is dead, if a public name has no docstring, or if the search misses a basic answer.
// The options are in typedoc.jsonc.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { build } from 'esbuild';
import { Application, JSX, MarkdownEvent, PageEvent, ReflectionGroup } from 'typedoc';
import { findDeadLinks, finishLinks, linkToSources } from './links.js';
import { findLostTopics, findUnanswered } from './questions.js';
import { hideInternals } from './reference.js';
import { sectionsOf } from './sections.js';

/** The manual may replace the standalone page on a web host. Shared links to that page then lead to the course. */
const FORWARD = `if (/[#&](s=|lesson=|lessons)/.test(location.hash)) location.replace('course/index.html' + location.hash)`;

const app = await Application.bootstrap();
const out = app.options.getValue('out');
const project = await app.convert();
if (project === undefined) process.exit(1);

namePages();
groupPages();
hideInternals(project);
linkToSources(project, process.env.GITHUB_REPOSITORY);
app.validate(project);

// TypeDoc would colour a block without a language, such as a command's output, as TypeScript.
const markPlainBlocks = (event) => {
  event.parsedText = event.parsedText.replaceAll(
    /```(.*)(\n[^]*?```)/g,
    (_, language, rest) => `\`\`\`${language || 'text'}${rest}`,
  );
};
app.renderer.on(MarkdownEvent.PARSE, markPlainBlocks, 1);

const pages = [];
app.renderer.on(PageEvent.END, (page) => {
  page.contents = finishLinks(page.contents);
  pages.push(page);
});
app.renderer.hooks.on('sidebar.begin', (context) =>
  JSX.createElement(
    'a',
    { href: context.relativeURL('course/index.html') },
    'The course: Raft in 15 minutes',
  ),
);
app.renderer.hooks.on('head.begin', ({ page }) =>
  page.url === 'index.html'
    ? JSX.createElement('script', null, JSX.createElement(JSX.Raw, { html: FORWARD }))
    : null,
);
await app.generateDocs(project, out);
const sections = pages.flatMap(sectionsOf);
await replaceSearch();
execFileSync(process.execPath, ['dashboard/standalone.js', '--out', join(out, 'course')]);

const problems = [
  ...findDeadLinks(pages),
  ...findLostTopics(sections),
  ...findUnanswered(sections),
];
for (const problem of problems) app.logger.error(problem);
console.log(join(out, 'index.html'));
if (app.logger.hasErrors() || app.logger.hasWarnings()) process.exitCode = 1;

function fileOf(reflection) {
  return resolve(project.files.getReflectionPath(reflection));
}

/** A page gets the name of its first heading, and a module the name by which programs import it. */
function namePages() {
  for (const page of project.documents)
    page.name = /^# (.+)/m.exec(readFileSync(fileOf(page), 'utf8'))[1].replaceAll('`', '');
  for (const module of project.children)
    module.name = module.name.includes('test') ? 'relevo/testing' : 'relevo';
}

/** The menu follows the README's section "Documentation", whose lines are `- **Group:** [page](file), ...`. */
function groupPages() {
  const unlisted = new Map(project.documents.map((page) => [fileOf(page), page]));
  const [, list] = readFileSync('README.md', 'utf8').split('## Documentation');
  const addGroup = (title, children) =>
    project.groups.push(Object.assign(new ReflectionGroup(title, project), { children }));

  project.groups = [];
  for (const [, title, links] of list.matchAll(/^- \*\*(.+?):\*\*(.+)/gm)) {
    const files = [...links.matchAll(/\]\(([^)]+\.md)\)/g)].map(([, file]) => resolve(file));
    addGroup(
      title,
      files.flatMap((file) => unlisted.get(file) ?? []),
    );
    for (const file of files) unlisted.delete(file);
  }
  addGroup('Library reference', project.children);
  addGroup('More', [...unlisted.values()]);
}

/** Overwrites TypeDoc's index. The text is inside the script, because a page in a folder cannot fetch a file. */
async function replaceSearch() {
  await build({
    stdin: {
      contents: `import { startSearch } from './search-dialog.js'; startSearch(${JSON.stringify(sections)});`,
      resolveDir: 'tools/manual',
    },
    bundle: true,
    minify: true,
    outfile: join(out, 'assets/search.js'),
  });
}
