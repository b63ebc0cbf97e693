import {
  createPlan,
  findLostNodes,
  isLowerVersion,
  layOutHosts,
  namesOf,
  nodesOf,
  proxiesOf,
  type Host,
  type Plan,
} from './plan.js';
import { describePrice } from './price.js';

/** An installed cluster. Each instance has the name of its host as its id. */
function installedPlan(nodes: number, proxies = 1): Plan {
  const plan = createPlan(
    't3.micro',
    layOutHosts({ nodes, proxies, hasClient: true }, ['a', 'b', 'c']),
  );
  for (const host of plan.hosts) {
    host.instanceId = host.name;
    host.installed = { instanceId: host.name, release: '', settings: '', rest: '' };
  }
  return plan;
}

const zonesOf = (hosts: readonly Host[]) => hosts.map(({ subnet }) => subnet).join('');
const named = ({ hosts }: Plan, ...names: string[]) =>
  hosts.filter(({ name }) => names.includes(name));

test('no zone has a majority of the nodes', () => {
  expect([3, 5].map((nodes) => zonesOf(nodesOf(installedPlan(nodes))))).toEqual(['abc', 'abcab']);
});

test('two proxies are in two zones', () => {
  expect([3, 5].map((nodes) => zonesOf(proxiesOf(installedPlan(nodes, 2))))).toEqual(['ab', 'ca']);
});

test('a node is lost if it has no instance, or if its replacement is unfinished', () => {
  const plan = installedPlan(3);
  for (const node of named(plan, 'ada')) node.instanceId = 'new';
  expect(namesOf(findLostNodes(plan, named(plan, 'bob', 'proxy')))).toBe('ada and bob');
});

test('a node that never had data is not lost', () => {
  const plan = createPlan(
    't3.micro',
    layOutHosts({ nodes: 3, proxies: 1, hasClient: false }, ['a']),
  );
  expect(findLostNodes(plan, plan.hosts)).toEqual([]);
});

test('the price is that of all hosts, and is not guessed for an unknown type', () => {
  expect(describePrice(installedPlan(3))).toContain('0.08 USD an hour, or 1.95 a day');
  expect(describePrice({ ...installedPlan(3), type: 'm7i.large' })).toContain('ec2/pricing');
});

test.each([
  ['1.9.0', '1.10.0', true],
  ['1.10.0', '1.9.3', false],
  ['1.2.0', '1.2.0', false],
  ['1.2.0', '1.2.0-rc.1', false],
])('version %s is lower than %s: %s', (version, other, isLower) => {
  expect(isLowerVersion(version, other)).toBe(isLower);
});
