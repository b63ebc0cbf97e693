import type { IncomingMessage } from 'node:http';
import type { DashboardConfig } from '#runtime/config/index.js';
import { Guard } from './guard.js';

const CONFIG: DashboardConfig = {
  isEnabled: true,
  token: 'secret',
  hosts: ['relevo.example'],
  control: true,
  supervisorSocket: null,
};

const asked = (headers: Record<string, string | undefined>): IncomingMessage =>
  ({
    headers: { host: 'localhost:8080', connection: 'keep-alive', ...headers },
  }) as unknown as IncomingMessage;

const here = (config: Partial<DashboardConfig> = {}) =>
  new Guard({ ...CONFIG, hosts: ['localhost', ...CONFIG.hosts], ...config }, '127.0.0.1');
const forAll = (config: Partial<DashboardConfig> = {}) =>
  new Guard({ ...CONFIG, hosts: ['localhost', ...CONFIG.hosts], ...config }, '0.0.0.0');

describe('who may ask', () => {
  test.each(['localhost:8080', '127.0.0.1:8080', '[::1]:8080', 'RELEVO.example'])('%s', (host) => {
    expect(here().checkOrigin(asked({ host }))).toBeNull();
  });

  test.each(['evil.example', 'localhost.evil.example', '10.0.0.1:8080', ''])(
    'a port of this machine is not to be asked for as "%s"',
    (host) => {
      expect(here().checkOrigin(asked({ host }))?.status).toBe(421);
    },
  );

  test('a port that others reach has the addresses of all of them', () => {
    expect(forAll().checkOrigin(asked({ host: '10.0.0.1:8080' }))).toBeNull();
    expect(forAll().checkOrigin(asked({ host: 'evil.example' }))?.status).toBe(421);
  });

  test.each([
    ['another origin', { origin: 'http://evil.example' }],
    ['the same name at another port', { origin: 'http://localhost:9090' }],
    ['no origin at all', { origin: 'null' }],
    ['a script of another page', { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'cors' }],
  ])('%s may not', (_what, headers) => {
    expect(here().checkOrigin(asked(headers))?.status).toBe(403);
  });

  test.each([
    ['its own page', { origin: 'http://localhost:8080', 'sec-fetch-site': 'same-origin' }],
    ['a link on another page', { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' }],
  ])('%s may', (_what, headers) => {
    expect(here().checkOrigin(asked(headers))).toBeNull();
  });
});

describe('who may look', () => {
  test.each([here(), forAll()])('with a set token, only a viewer who sends it (%#)', (guard) => {
    expect(guard.checkPicture(asked({}))?.status).toBe(401);
    expect(guard.checkToken(asked({ 'x-dashboard-token': 'secreT' }))?.status).toBe(401);
    expect(guard.checkToken(asked({ 'x-dashboard-token': 'secret' }))).toBeNull();
    expect(guard.checkToken(asked({ authorization: 'Bearer secret' }))).toBeNull();
  });

  test('a browser on this machine gets the picture, but needs the made token for the rest', () => {
    const guard = here({ token: null });
    expect(guard.checkPicture(asked({}))).toBeNull();
    expect(guard.checkToken(asked({}))?.text).toMatch(/terminal, or set DASHBOARD_TOKEN/);
    expect(guard.checkToken(asked({ 'x-dashboard-token': guard.token }))).toBeNull();
    expect(here({ token: null }).token).not.toBe(guard.token);
  });

  test.each([
    ['other machines can connect', forAll({ token: null })],
    ['the proxy has TLS', new Guard({ ...CONFIG, token: null }, '127.0.0.1', true)],
  ])('the picture needs the made token too if %s', (_what, guard) => {
    expect(guard.checkPicture(asked({}))?.status).toBe(401);
    expect(guard.checkPicture(asked({ 'x-dashboard-token': guard.token }))).toBeNull();
  });
});

describe('who may act', () => {
  const token = { authorization: 'Bearer secret' };

  test('whoever shows the token', () => {
    expect(here().checkWrite(asked(token))).toBeNull();
    expect(here().checkWrite(asked({ ...token, 'sec-fetch-site': 'same-origin' }))).toBeNull();
  });

  test.each([
    ['nothing shown', {}],
    ['another token', { authorization: 'Bearer secreT' }],
    ['a longer one', { authorization: 'Bearer secret2' }],
    ['another scheme', { authorization: 'Basic secret' }],
  ])('%s: nobody, this machine or not', (_what, headers) => {
    expect(here().checkWrite(asked(headers))?.status).toBe(401);
  });

  test('nobody from another page, whatever is shown', () => {
    expect(here().checkWrite(asked({ ...token, 'sec-fetch-site': 'cross-site' }))?.status).toBe(
      403,
    );
  });

  test('nobody, where control is off', () => {
    expect(here({ control: false }).checkWrite(asked(token))?.status).toBe(403);
  });

  test('nobody with a made token', () => {
    const guard = here({ token: null });
    expect(guard.checkWrite(asked({ 'x-dashboard-token': guard.token }))?.status).toBe(403);
  });
});
