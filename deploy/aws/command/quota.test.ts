import { DEFAULT_TYPES, fitHosts, type Account } from './quota.js';

const account = (plan: Account['plan'], quota: number, used = 0): Account => ({
  region: 'us-west-2',
  plan,
  quota,
  used,
});

test.each([
  [account('FREE', 32), 't3.micro', 5],
  [account('unknown', Infinity), 't3.micro', 5],
  [account('PAID', 8), 't2.micro', 5],
  [account('PAID', 4), 't2.micro', 4],
  [account('FREE', 8), 't3.micro', 4],
  [account('FREE', 16, 7), 't3.micro', 4],
  [account('unknown', 8), 't3.micro', 4],
  [account('unknown', 5), 't2.micro', 5],
])('%j gets %s, %d times', (limits, type, count) => {
  expect(fitHosts(limits, DEFAULT_TYPES, [5, 4])).toEqual({ type, count });
});

test('if too few fit, the error has the request for a quota that holds all hosts', () => {
  expect(() => fitHosts(account('FREE', 8, 2), DEFAULT_TYPES, [5, 4])).toThrow(
    /request-service-quota-increase --region us-west-2 .* --desired-value 12$/,
  );
});

test('the free plan refuses a type that it does not have', () => {
  expect(() => fitHosts(account('FREE', 32), DEFAULT_TYPES.slice(1), [5])).toThrow(
    'does not allow t2.micro',
  );
});
