/** test-cluster.long.test.ts has the tests that start a cluster. */
import { startCluster } from './test-cluster.js';

test.each<[unknown, string]>([
  [3, 'options has to be an object'],
  [{ node: 3 }, 'did you mean nodes?'],
  [{ nodes: 2 }, 'options.nodes has to be 1, 3 or 5, not 2'],
  [{ settings: { MAX_TXN_OPS: 5 } }, 'whose values are all text'],
  [{ settings: { LOG_LEVL: 'warn' } }, 'did you mean LOG_LEVEL?'],
  [{ settings: { LOG_LEVEL: 'silly' } }, 'LOG_LEVEL is "silly"'],
  [{ settings: { TLS_DIR: 'certs' } }, 'chooses this setting itself'],
])('the options %j are refused', async (options, message) => {
  await expect(startCluster(options as object)).rejects.toThrow(message);
});
