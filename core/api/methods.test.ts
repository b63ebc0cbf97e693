import { ALL_METHODS, METHODS, methodWithNumber } from './methods.js';

test('each method has a number, a path and paths in the gateway of its own', () => {
  for (const method of ALL_METHODS) expect(methodWithNumber(method.number)).toBe(method);
  expect(methodWithNumber(0)).toBeUndefined();
  const paths = ALL_METHODS.flatMap(({ path, http = [] }) => [path, ...http]);
  expect(paths).toEqual([...new Set(paths)]);
});

test('the numbers of methods do not change, because other releases send them', () => {
  const KNOWN =
    '1 Range, 3 Put, 4 DeleteRange, 5 Txn, 6 Compact, 7 Watch, 10 LeaseGrant, 11 LeaseRevoke, 12 LeaseKeepAlive, ' +
    '13 LeaseTimeToLive, 20 Authenticate, 21 AuthEnable, 22 AuthDisable, 23 AuthStatus, 24 UserAdd, 25 UserGet, 26 UserList, ' +
    '27 UserDelete, 28 UserChangePassword, 29 UserGrantRole, 30 UserRevokeRole, 31 RoleAdd, 32 RoleGet, 33 RoleList, ' +
    '34 RoleDelete, 35 RoleGrantPermission, 36 RoleRevokePermission, 71 ListLeases, 72 DescribeAuth, 73 CheckRights';
  const present = ALL_METHODS.map(({ number, name }) => `${number} ${name}`);
  expect(present).toEqual(expect.arrayContaining(KNOWN.split(', ')));
});

test.each(ALL_METHODS.filter(({ name }) => name !== 'RangeStream'))(
  'the response of $name begins with the header, which the proxy completes',
  ({ response: { fields } }) => {
    expect([fields[0]?.number, fields[0]?.type?.().name]).toEqual([
      1,
      'etcdserverpb.ResponseHeader',
    ]);
  },
);

const RANGE = { requestRange: {} };
const STALE = { requestRange: { serializable: true } };

test.each([
  ['nothing', {}, 'read'],
  ['a range', { success: [RANGE] }, 'read'],
  [
    'only serializable ranges',
    { success: [STALE], failure: [{ requestTxn: { success: [STALE] } }] },
    'staleRead',
  ],
  ['a serializable range and another', { success: [RANGE, STALE] }, 'read'],
  [
    'any other step, however deep',
    { success: [RANGE, { requestTxn: { failure: [{}] } }] },
    'write',
  ],
])('the route of a transaction with %s', (_, txn, route) => {
  expect(METHODS.Txn.route(txn)).toBe(route);
});
