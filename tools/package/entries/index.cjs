// The module `relevo`. Node checks the names of an `import` before it runs any code, so they must exist without dist/.
exports.Relevo = undefined;
exports.RelevoError = undefined;
exports.SettingsError = undefined;

try {
  module.exports = require('../../../dist/lib/api/index.cjs');
} catch (error) {
  throw require('./unbuilt.cjs').explain(error, 'index.cjs');
}
