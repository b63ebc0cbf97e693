// Which files are pure: read from tsconfig.pure.json, so that the compiler, the lint rules and the
// dependency rules never disagree about it.
const { readFileSync } = require('node:fs');
const { join } = require('node:path');

const text = readFileSync(join(__dirname, '../..', 'tsconfig.pure.json'), 'utf8');
const { include, exclude } = JSON.parse(text.replace(/^\s*\/\/.*$/gm, ''));

/** Globs relative to the repository. */
const files = include
  .filter((entry) => !entry.endsWith('.d.ts'))
  .map((entry) => `${entry}/**/*.ts`);

/** Globs of `*` and `**` as the source of one regular expression. */
function patternOf(globs) {
  const sources = globs.map((glob) =>
    glob
      .replace(/[.+^${}()|[\]\\]/g, '\\$&')
      .replace(/\*\*\/|\*/g, (stars) => (stars === '*' ? '[^/]*' : '(?:.*/|)')),
  );
  return `^(?:${sources.join('|')})$`;
}

module.exports = {
  files,
  ignores: exclude,
  isPure: patternOf(files),
  isNotPure: patternOf(exclude),
};
