// The module `relevo/testing`. index.cjs explains the first line.
exports.startCluster = undefined;

try {
  module.exports = require('../../../dist/lib/api/testing.cjs');
} catch (error) {
  throw require('./unbuilt.cjs').explain(error, 'testing.cjs');
}
