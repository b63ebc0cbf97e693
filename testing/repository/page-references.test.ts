/**
 * Messages, scripts, alerts and comments name only pages and headings that exist.
 * remark checks the links between pages.
 */
import { repositoryFiles, textOf } from './tree.js';

const REFERENCE = /(?<![\w/])docs\/[\w/-]+\.md(?:#[\w-]+)?/g;

/** The page itself, and each of its headings with GitHub's anchor. */
function targetsOf(page: string): string[] {
  const anchors = [...textOf(page).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
  return [page, ...anchors.map((anchor) => `${page}#${anchor}`)];
}

test('each page and heading that the code names exists', () => {
  const files = repositoryFiles();
  const targets = new Set(files.filter((file) => /^docs\/.*\.md$/.test(file)).flatMap(targetsOf));
  const references = files
    .filter((file) => /\.(?:ts|js|sh|ya?ml|proto)$/.test(file))
    .flatMap((file) => (textOf(file).match(REFERENCE) ?? []).map((target) => ({ file, target })));
  expect(references.map(({ target }) => target)).toContain('docs/runbooks.md#quorum-lost');
  expect(references.filter(({ target }) => !targets.has(target))).toEqual([]);
});
