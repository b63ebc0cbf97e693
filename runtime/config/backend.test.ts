/** The settings of a proxy in front of an etcd cluster. */
import { resolve } from 'node:path';
import { ConfigError, loadProxyConfig, type Problem } from './index.js';

const OUTSIDE = 'etcd://10.0.0.1:2379,10.0.0.2:2379';
/** Without an `.env`. */
const DIRECTORY = '/nowhere';

const backend = (given: Readonly<Record<string, string>>) =>
  loadProxyConfig([], given, DIRECTORY).backend;

function problemsOf(given: Readonly<Record<string, string>>): readonly Problem[] {
  try {
    backend(given);
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
    throw error;
  }
  return [];
}

test.each([
  [{ BACKEND: OUTSIDE }, 'BACKEND', /etcds:.*PLAINTEXT=all/],
  [{ BACKEND: OUTSIDE, PLAINTEXT: 'all', BACKEND_CACERT: 'ca.pem' }, 'BACKEND', /etcds:/],
  [{ BACKEND: 'etcds://a:1', BACKEND_KEY: 'c.key' }, 'BACKEND_CERT', /BACKEND_KEY/],
  [{ BACKEND: '10.0.0.1:2379' }, 'BACKEND', /etcd:/],
])('%j is wrong', (given, name, expected) => {
  const [problem, ...others] = problemsOf(given);
  expect(others).toEqual([]);
  expect(problem?.name).toBe(name);
  expect(problem?.expected).toMatch(expected);
});

test('with TLS or PLAINTEXT=all it may be on other machines', () => {
  const secure = backend({ BACKEND: 'etcds://a:1,b:2', BACKEND_CACERT: 'ca.pem' });
  expect(secure?.tls?.files).toEqual({
    authority: resolve('/nowhere/ca.pem'),
    certificate: null,
    key: null,
  });
  expect(backend({ BACKEND: OUTSIDE, PLAINTEXT: 'all' })?.tls).toBeNull();
});
