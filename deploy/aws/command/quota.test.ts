import { DEFAULT_TYPES, fitHosts, type Account } from './quota.js';
import { Failure } from './terminal.js';

const account = (plan: Account['plan'], quota: number, used = 0): Account => ({
  region: 'us-west-2',
  plan,
  quota,
  used,
});

function choose(limits: Account, types = DEFAULT_TYPES): string {
  try {
    const { count, type } = fitHosts(limits, types, [5, 4]);
    return `${count} ${type}`;
  } catch (error) {
    if (error instanceof Failure) return 'none';
    throw error;
  }
}

test.each([
  [4, 'none', '4 t2.micro', '4 t2.micro'],
  [5, 'none', '5 t2.micro', '5 t2.micro'],
  [6, 'none', '5 t2.micro', '5 t2.micro'],
  [7, 'none', '5 t2.micro', '5 t2.micro'],
  [8, '4 t3.micro', '4 t3.micro', '4 t3.micro'],
  [9, '4 t3.micro', '4 t3.micro', '4 t3.micro'],
  [10, '5 t3.micro', '5 t3.micro', '5 t3.micro'],
  [Infinity, '5 t3.micro', '5 t3.micro', '5 t3.micro'],
])('%d vCPUs give the free plan %s, a paid one %s, and an unknown one %s', (quota, ...hosts) => {
  const plans = ['FREE', 'PAID', 'unknown'] as const;
  expect(plans.map((plan) => choose(account(plan, quota)))).toEqual(hosts);
});

test('the instances that run already count', () => {
  expect(choose(account('FREE', 16, 7))).toBe('4 t3.micro');
});

test('the type that the user has chosen stays', () => {
  expect(choose(account('PAID', 32), DEFAULT_TYPES.slice(1))).toBe('5 t2.micro');
  expect(choose(account('PAID', 7), DEFAULT_TYPES.slice(0, 1))).toBe('none');
});

test('if too few fit, the error has the request for a quota that holds all hosts', () => {
  expect(() => fitHosts(account('FREE', 8, 2), DEFAULT_TYPES, [5, 4])).toThrow(
    /request-service-quota-increase --region us-west-2 .* --desired-value 12$/,
  );
});

test('the free plan refuses a type that it does not have', () => {
  expect(() => fitHosts(account('FREE', 32), DEFAULT_TYPES.slice(1), [5])).toThrow(
    /does not allow t2.micro. Upgrade the plan.$/,
  );
});
