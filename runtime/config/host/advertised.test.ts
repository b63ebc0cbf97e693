import { hostname } from 'node:os';
import { loadProxyConfig } from '../proxy.js';
import { listAdvertised, listensAt } from './advertised.js';

const BOB = { name: 'bob', addresses: ['10.0.0.2', '10.0.1.2'] };

test.each([
  [{}, '127.0.0.1:2379', false],
  [{ PROXY_HOST: '0.0.0.0' }, `${hostname()}:2379`, true],
  [{ PROXY_HOST: '::' }, `${hostname()}:2379`, true],
  [{ PROXY_HOST: '0.0.0.0', PROXY_ENDPOINTS: 'a,b:1' }, 'a:2379,b:1', false],
])('with %j, a proxy advertises the right address, and warns of a guess', (given, list, warns) => {
  const config = loadProxyConfig([], { PLAINTEXT: 'all', ...given }, '/nowhere', BOB);
  expect(listAdvertised(config, config.port).join()).toBe(list);
  const advice = config.warnings.filter((text) => text.includes('set PROXY_ENDPOINTS'));
  expect(advice).toEqual(warns ? [expect.stringContaining(list)] : []);
});

test.each([
  ['0.0.0.0', '10.0.1.2', true],
  ['0.0.0.0', '10.0.0.3', false],
  ['0.0.0.0', 'bob.invalid', true],
  ['10.0.0.2', '10.0.0.2', true],
  ['10.0.0.2', '10.0.1.2', false],
  ['127.0.0.2', '127.0.0.3', false],
])('a proxy that listens on %s is reached at %s: %s', async (listenHost, host, expected) => {
  expect(await listensAt(listenHost, host, BOB)).toBe(expected);
});
