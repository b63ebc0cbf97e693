import type { Instance } from './ec2.js';
import { explainEnds, findEnds } from './ended-instances.js';

const HOSTS = ['ada', 'bob', 'cy'].map((name) => ({ name, instanceId: `i-${name}` }));
const NO_KEY = 'Client.InvalidKMSKey.InvalidState: The KMS key provided is in an incorrect state';

const instance = (name: string, state: Instance['state'], rest: Partial<Instance> = {}) => ({
  id: `i-${name}`,
  state,
  reason: NO_KEY,
  startedAt: '2026-01-01T10:00:00Z',
  zone: 'us-east-1a',
  publicAddress: null,
  ...rest,
});
const namesOfEnds = (listed: Instance[], started: Instance[] = []) =>
  findEnds(HOSTS, listed, started).map(({ name }) => name);
const explain = (listed: Instance[], hasServed = false) =>
  explainEnds(findEnds(HOSTS, listed, []), HOSTS, hasServed, 'us-east-1');

test.each(['shutting-down', 'terminated', 'stopping', 'stopped'] as const)(
  'a new instance that is %s has ended',
  (state) => {
    const listed = [instance('ada', 'pending'), instance('bob', state), instance('cy', 'running')];
    expect(namesOfEnds(listed)).toEqual(['bob']);
  },
);

test('an instance that is not listed yet has not ended, also if an earlier one of its host has', () => {
  expect(namesOfEnds([instance('ada', 'terminated', { id: 'i-earlier' })])).toEqual([]);
});

test('a started instance has stopped again only if the list knows of its start', () => {
  const before = instance('ada', 'stopped');
  expect(namesOfEnds([before], [before])).toEqual([]);
  expect(namesOfEnds([{ ...before, startedAt: '2026-01-02T10:00:00Z' }], [before])).toEqual([
    'ada',
  ]);
  expect(namesOfEnds([{ ...before, state: 'terminated' }], [before])).toEqual(['ada']);
});

test('it names each reason, each remedy once, the costs, and both ways out', () => {
  const text = explain([instance('ada', 'terminated'), instance('bob', 'stopped')]);
  expect(text.split('\n')).toEqual([
    `EC2 has terminated ada (i-ada): ${NO_KEY}`,
    `EC2 has stopped bob (i-bob): ${NO_KEY}`,
    expect.stringContaining('may not use the KMS key'),
    'You still pay for bob and cy.',
    'To continue when the cause is gone, run: npm run aws -- up',
    'To remove the cluster, with its data, run: npm run aws -- down',
  ]);
});

test.each([
  ['Client.InternalError: Client error on launch', /KMS key/],
  ['Client.VolumeLimitExceeded: Volume limit exceeded', /Service Quotas/],
  ['Client.UserInitiatedShutdown: User initiated shutdown', /only nine instances/],
  ['Server.InternalError: Internal error on launch', /another try/],
  [null, /no reason yet.* --region us-east-1 --instance-ids i-ada /],
])('the reason %s has its advice', (reason, advice) => {
  expect(explain([instance('ada', 'shutting-down', { reason })])).toMatch(advice);
});

test('a cluster that has served needs replace for a lost host, and up for a stopped one', () => {
  expect(explain([instance('ada', 'terminated')], true)).toMatch(/gone, run: .* replace\n/);
  expect(explain([instance('ada', 'stopped')], true)).toMatch(/gone, run: .* up\n/);
});

test('without an instance, nothing costs money', () => {
  const text = explain(HOSTS.map(({ name }) => instance(name, 'terminated')));
  expect(text).toMatch(/costs nothing now/);
});
