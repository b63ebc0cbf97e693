/** The code uses the standard terms of its field, and comments begin with a subject. */
import ts from 'typescript';
import { repositoryFiles, textOf } from './tree.js';

interface Rule {
  /** What is forbidden, and what to write instead. */
  readonly rule: string;
  /** Returns the offending names or comments of a source file. */
  readonly find: (source: string) => readonly string[];
  readonly bad: string;
  readonly good: string;
}

/** Finds identifiers that match. It parses only the files that contain `hint`, because parsing is slow. */
function identifiers(hint: RegExp, pattern: RegExp): Rule['find'] {
  return (source) => {
    if (!hint.test(source)) return [];
    const found: string[] = [];
    const visit = (node: ts.Node): void => {
      if (ts.isMemberName(node) && pattern.test(node.text)) found.push(node.text);
      ts.forEachChild(node, visit);
    };
    visit(ts.createSourceFile('source.tsx', source, ts.ScriptTarget.Latest));
    return found;
  };
}

/** Finds declarations of types whose names match. */
function types(name: string): Rule['find'] {
  const pattern = new RegExp(`^(?:export )?(?:interface|type|class) (?:${name})\\b`, 'gm');
  return (source) => source.match(pattern) ?? [];
}

/** Finds sentences in comments that begin with one of these openings. */
function openings(opening: string): Rule['find'] {
  const pattern = new RegExp(`^\\s*(?://|/?\\*+) (?:.*\\. )?(?:${opening})\\b.*`, 'gm');
  return (source) => source.match(pattern) ?? [];
}

const RULES: readonly Rule[] = [
  {
    rule: 'no name has "figures": write counters, metrics or measurements',
    find: identifiers(/figures/i, /^#?figures|Figures|(^|_)FIGURES/),
    bad: 'const runFigures = {};',
    good: "const figure8 = configures('figures');",
  },
  {
    rule: 'no type is a bag of "Parts": name its dependencies, or give its state to a class',
    find: types('\\w*Parts'),
    bad: 'export interface AdminParts {}',
    good: 'export interface AdminDependencies {}',
  },
  {
    rule: 'nothing is named "news" or "means": write events, or dependencies',
    find: identifiers(/\b(news|means)( [=:]|[,.:;)]\w)|\bMeans\b/, /^#?(news|[mM]eans)$/),
    bad: 'const news = [];',
    good: "const events = ['no news: it means nothing'];",
  },
  {
    rule: 'no type is named only "Call": say which kind of call it is',
    find: types('Call'),
    bad: 'type Call = string;',
    good: 'type LoginCall = string;',
  },
  {
    rule: 'no sentence begins with "Whoever", "Who", "Of what" or "So many": name the subject',
    find: openings('Whoever|Who|Of what|So many'),
    bad: '  /** A limit. So many may wait. */',
    good: '  /** At most this many may wait. */',
  },
];

describe('vocabulary', () => {
  const sources = repositoryFiles()
    .filter((file) => /\.(tsx?|[cm]?js)$/.test(file) && !file.startsWith('proto/generated/'))
    .map((file) => ({ file, source: textOf(file) }));

  test.each(RULES)('$rule', ({ find, bad, good }) => {
    expect([find(bad).length, find(good).length]).toEqual([1, 0]);
    const found = sources.flatMap(({ file, source }) =>
      find(source).map((text) => `${file}: ${text.trim()}`),
    );
    expect(found).toEqual([]);
  });
});
