// Finds the file that an import names. Jest remembers the answers of a resolver, but not those of `moduleNameMapper`.
const { existsSync } = require('node:fs');
const { join } = require('node:path');

module.exports = (name, options) => {
  if (name === 'fast-check' && options.basedir !== __dirname)
    return join(__dirname, 'seeded-fast-check.js');
  // Imports use the name of the built .js file.
  if (/^[.#].*[.]js$/.test(name)) {
    const path = name.replace(/js$/, 'ts');
    const source = name.startsWith('#')
      ? join(options.rootDir, path.slice(1))
      : join(options.basedir, path);
    if (existsSync(source)) return source;
  }
  return options.defaultResolver(name, options);
};
