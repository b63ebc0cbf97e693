import { authEnabledAfter, DashboardLogin } from './login.js';
import { VIEW } from './testing/empty-cluster.js';

const JOINING = { problem: 'behind' };
const OPEN = { problem: '', authEnabled: false };
const OPEN_AND_ALONE = { problem: 'no-leader', authEnabled: false };

test.each([
  ['no node answers', true, [], true],
  ['a node that joins is the only one', true, [JOINING], true],
  ['a node that joins is the first one', null, [JOINING], null],
  ['a node without a leader has no users', true, [OPEN_AND_ALONE], true],
  ['such a node is the first one', null, [OPEN_AND_ALONE], false],
  ['a healthy node has no users', true, [JOINING, OPEN], false],
  ['one of two nodes has users', false, [OPEN, { ...OPEN_AND_ALONE, authEnabled: true }], true],
])('whether the dashboard needs a login if %s', (_, known, states, expected) => {
  expect(authEnabledAfter(known, states)).toBe(expected);
});

test('only a verified login is passed on to the cluster', async () => {
  const viewers = { admits: (token: string | null) => Promise.resolve(token === 'root') };
  const login = new DashboardLogin(null as never, viewers, () => VIEW);
  const headers = ['root', 'Bearer the-token-of-the-dashboard'];
  for (const header of headers) await login.authorise('127.0.0.1', header);
  expect(headers.map((header) => login.authorisedToken(header))).toEqual(['root', undefined]);
});
