// The `exports` and `bin` of the repository's package.json lead to this folder, and from here to dist/. A package
// manager that may not run scripts installs no dist/, and reports success. So the first use must explain that.

const UNBUILT =
  'Relevo is not built. In a clone, run: npm run build\n' +
  'If you have installed it by its git URL, the package manager has not run its scripts. Allow them (docs/clients.md), ' +
  'or run "npm run package" in a clone, and install the file relevo-*.tgz instead.';

/** Returns the error to throw for a failed `require` of this file of dist/lib/api. */
function explain(error, file) {
  // The further lines name the files that asked for the missing one.
  const isMissing = error.message.split('\n')[0].includes(`dist/lib/api/${file}`);
  return isMissing ? new Error(UNBUILT) : error;
}

module.exports = { UNBUILT, explain };
