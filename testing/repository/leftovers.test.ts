/** What must not be left behind in any file of the repository. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryFiles, ROOT, textOf } from './tree.js';

/** Written in parts, so that this file does not contain the text that it searches for. */
const word = (...parts: string[]): string => parts.join('');

const LEFTOVERS: readonly (readonly [what: string, pattern: RegExp, where: RegExp])[] = [
  ["a path of a developer's machine", developersPath(), /./],
  [
    "a developer's registry",
    new RegExp(word('"resolved": "(?!https://registry.npm', 'js.org/)')),
    /package-lock\.json$/,
  ],
];

function developersPath(): RegExp {
  const homes = [
    word('/wo', 'rk/'),
    word('/ro', 'ot/'),
    word('/ho', 'me/\\w+/'),
    word('/Us', 'ers/\\w+/'),
  ];
  return new RegExp(`(?<![\\w.\\])}/])(?:${homes.join('|')})|C:\\\\{1,2}Users`);
}

describe('leftovers', () => {
  // Generated code, pictures and the files that students edit are not checked.
  const files = repositoryFiles().filter(
    (file) => !file.includes('/generated/') && !/\.(png|gif)$|^exercises\/.*\.ts$/.test(file),
  );

  test.each(LEFTOVERS)('no file contains %s', (_what, pattern, where) => {
    const looked = files.filter((file) => where.test(file));
    const found = looked.filter((file) => pattern.test(textOf(file)));
    expect(looked.length).toBeGreaterThan(0);
    expect(found).toEqual([]);
  });

  test('no file is larger than 512 KiB, as a recording or a program would be', () => {
    const isLarge = (file: string): boolean => statSync(join(ROOT, file)).size > 512 * 1024;
    expect(repositoryFiles().filter(isLarge)).toEqual([]);
  });

  test('each pattern finds what it looks for', () => {
    const samples: Readonly<Record<string, string>> = {
      "a path of a developer's machine": word('see /ho', 'me/ada/notes'),
      "a developer's registry": '"resolved": "http://registry.example/x.tgz"',
    };
    for (const [what, pattern] of LEFTOVERS) expect(samples[what]).toMatch(pattern);
  });
});
