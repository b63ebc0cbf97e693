// The manual's links to files that it does not contain, and the check of all other links.
import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** Points links to source files at `repository` (OWNER/NAME) on GitHub. Without a repository, they become empty. */
export function linkToSources(project, repository) {
  const parts = [...project.readme, ...project.documents.flatMap((page) => page.content)];
  for (const link of parts.filter((part) => part.kind === 'relative-link')) {
    const target = project.files.resolve(link.target, project);
    const isSource = typeof target === 'string' && !/\.(gif|png|svg)$/.test(target);
    if (!isSource || !existsSync(target)) continue;

    const path = relative('.', target).replaceAll('\\', '/');
    link.kind = 'text';
    link.text = repository ? `https://github.com/${repository}/blob/HEAD/${path}` : '';
  }
}

/** An empty link becomes plain text. A link to the README names index.html, because only a web server adds that. */
export function finishLinks(html) {
  return html
    .replaceAll(/<a href="">(.*?)<\/a>/gs, '$1')
    .replaceAll(/<a href="\.\.?\/(?=[#"])/g, '$&index.html');
}

/** Returns a message for each link to a missing file or anchor. It does not follow links to other sites. */
export function findDeadLinks(pages) {
  const contentsByUrl = new Map(
    pages.map((page) => [pathToFileURL(page.filename).pathname, page.contents]),
  );
  const isDead = (url) => {
    if (url.protocol !== 'file:') return false;
    if (url.hash === '') return !existsSync(fileURLToPath(url));
    return !contentsByUrl
      .get(url.pathname)
      ?.includes(` id="${decodeURIComponent(url.hash.slice(1))}"`);
  };

  return pages.flatMap(({ filename, contents, url }) =>
    [...contents.matchAll(/<(?:a|img|source)\b[^>]*? (?:href|src|srcset)="([^"]*)"/g)]
      .filter(([, link]) => isDead(new URL(link, pathToFileURL(filename))))
      .map(([, link]) => `${url} has a dead link: ${link}`),
  );
}
