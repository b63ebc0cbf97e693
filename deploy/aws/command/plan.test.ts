import type { Instance } from './cloud.js';
import { createPlan, findMissing, nodesOf, type Plan } from './plan.js';
import { describePrice } from './price.js';

const SUBNETS = ['a', 'b', 'c'];

/** A cluster that has served. Each instance has the name of its host as its id. */
function servingPlan(nodeCount: number): Plan {
  const plan = { ...createPlan(nodeCount, 't3.micro', SUBNETS), hasServed: true };
  for (const host of plan.hosts) [host.instanceId, host.installedOn] = [host.name, host.name];
  return plan;
}

const instancesOf = (names: string, state: Instance['state'] = 'running'): Instance[] =>
  names.split(' ').map((id) => ({ id, state, zone: '', publicAddress: null }));

const missingNames = (plan: Plan, instances: readonly Instance[]): string[] =>
  findMissing(plan, instances).map(({ name }) => name);

test('no zone has a majority of the nodes', () => {
  const subnetsOf = (count: number) => nodesOf(servingPlan(count)).map(({ subnet }) => subnet);
  expect([subnetsOf(3).join(''), subnetsOf(5).join('')]).toEqual(['abc', 'abcab']);
});

test('a stopped instance keeps its place, and one that is shutting down does not', () => {
  const instances = [
    ...instancesOf('ada', 'shutting-down'),
    ...instancesOf('bob cy proxy', 'stopped'),
  ];
  expect(missingNames(servingPlan(3), instances)).toEqual(['ada', 'client']);
});

test('no node is replaced if most of the data is gone', () => {
  const others = instancesOf('cy dee eve proxy client');
  expect(missingNames(servingPlan(5), others)).toEqual(['ada', 'bob']);
  expect(() => findMissing(servingPlan(3), others)).toThrow('The data of ada and bob is gone');
});

test('a node whose replacement is unfinished has no data either', () => {
  const plan = servingPlan(3);
  for (const node of nodesOf(plan).slice(0, 1)) node.instanceId = 'new';
  expect(() => findMissing(plan, instancesOf('new cy proxy client'))).toThrow('lost its majority');
});

test('a new cluster launches all its hosts', () => {
  expect(missingNames(createPlan(3, 't3.micro', SUBNETS), []).join()).toBe(
    'ada,bob,cy,proxy,client',
  );
});

test('the price is that of all hosts, and is not guessed for an unknown type', () => {
  expect(describePrice(servingPlan(3))).toContain('0.08 USD an hour, or 1.98 a day');
  expect(describePrice({ ...servingPlan(3), type: 'm7i.large' })).toContain('ec2/pricing');
});
