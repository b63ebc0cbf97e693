import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { BrowserGuard, type BrowserConfig } from './browsers.js';

const DEFAULTS: BrowserConfig = {
  corsOrigins: null,
  apiHosts: null,
  endpoints: null,
  host: '127.0.0.1',
  port: 2379,
};

function isAllowed(config: Partial<BrowserConfig>, headers: Record<string, string>): boolean {
  const guard = new BrowserGuard({ ...DEFAULTS, ...config });
  const request = Object.assign(new IncomingMessage(new Socket()), { headers });
  // The guard remembers a host, which must not change its next answer.
  const [first, second] = [guard.check(request), guard.check(request)];
  expect(second).toBe(first);
  return first === null;
}

test('the names of PROXY_ENDPOINTS are allowed on any port, and no name below them', () => {
  const config = { endpoints: ['Proxy.example:2379'] };
  expect(isAllowed(config, { host: 'proxy.example:80' })).toBe(true);
  for (const host of [
    'a.proxy.example',
    'localhost.',
    '-.example:1',
    'proxy.example:1.evil.example',
  ])
    expect(isAllowed(config, { host })).toBe(false);
});

test.each([
  ['relevo.localhost', true],
  ['host.docker.internal:2379', true],
  ['IP-10-0-0-5.EC2.Internal.', true],
  ['relevo.default.svc', true],
  ['relevo.default.svc.cluster.local:2379', true],
  ['printer.local', false],
  ['relevo.cluster.local', false],
  ['svc.cluster.local', false],
  ['a.svc-cluster.local', false],
  ['a.internal.example', false],
  ['a.notinternal', false],
  ['a.internal:1.evil.example', false],
])('the name %s is allowed without a setting: %s', (host, expected) => {
  expect(isAllowed({}, { host })).toBe(expected);
});

test('an allowed origin does not excuse a foreign name', () => {
  expect(
    isAllowed({ corsOrigins: ['*'] }, { host: 'evil.example', origin: 'http://evil.example' }),
  ).toBe(false);
});

test.each([
  [null, 'none', true],
  [null, 'same-site', false],
  [['https://app'], 'same-origin', true],
  [['https://other'], 'same-origin', false],
  [['*'], 'same-origin', true],
  [['*'], 'cross-site', false],
])(
  'with CORS=%j, a GET without an origin from the site %s is allowed: %s',
  (corsOrigins, site, expected) => {
    expect(isAllowed({ corsOrigins }, { host: 'app', 'sec-fetch-site': site })).toBe(expected);
  },
);

test('without the header Sec-Fetch-Site, a browser is known by its name', () => {
  const isAllowedAs = (agent: string): boolean =>
    isAllowed({}, { host: '10.0.0.1', 'user-agent': agent });
  expect(
    isAllowedAs('Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0'),
  ).toBe(false);
  expect(isAllowedAs('Mozilla/5.0 (Windows NT; Windows NT 10.0) WindowsPowerShell/5.1')).toBe(true);
});

test.each([
  ['sec-purpose', 'prefetch', false],
  ['sec-purpose', 'prefetch;prerender', false],
  ['purpose', 'prefetch', false],
  ['x-moz', 'prefetch', false],
  ['x-purpose', 'preview', false],
  ['purpose', 'billing', true],
])('a request that looks typed, with %s: %s, is allowed: %s', (name, value, expected) => {
  expect(isAllowed({}, { host: 'app', 'sec-fetch-site': 'none', [name]: value })).toBe(expected);
});
