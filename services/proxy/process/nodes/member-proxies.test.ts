import type { MemberDescription } from '#proto/generated/messages.js';
import { parseNodeList } from '#runtime/config/node-list.js';
import { listEndpointsOf, OwnMember, withRemovedNodes } from './member-proxies.js';

const membersAt = (hosts: string, third: Partial<MemberDescription> = {}): MemberDescription[] =>
  hosts.split(' ').map((host, at) => ({
    id: at + 1,
    name: `node-${at + 1}`,
    address: `${host}:${6787 + at}`,
    peerUrls: [],
    isLearner: false,
    ...(at === 2 && third),
  }));

test.each([
  [
    'a proxy beside each node',
    membersAt('a b [::3]'),
    'a:1 b:1 [::3]:1',
    ['a:1', 'b:1', '[::3]:1'],
  ],
  ['two proxies beside one node', membersAt('a b'), 'a:1 a:2', ['a:1 a:2', '']],
  ['a proxy on a host of its own', membersAt('a b'), 'a:1 p:1', ['a:1 p:1', 'p:1']],
  ['two nodes on one host', membersAt('a a c'), 'a:1 c:1', ['a:1', 'a:1', 'a:1 c:1']],
  ['a learner', membersAt('a b c', { isLearner: true }), 'a:1 c:1', ['a:1', '', 'c:1']],
  ['a node that never started', membersAt('a b c', { name: '' }), 'a:1 c:1', ['a:1', '', '']],
  [
    'no proxy but at a learner',
    membersAt('a b c', { isLearner: true }),
    'c:1',
    ['c:1', 'c:1', 'c:1'],
  ],
  ['no proxy but at a new node', membersAt('a b c', { name: '' }), 'c:1', ['c:1', 'c:1', '']],
])('the list of members with %s', (_, members, endpoints, expected) => {
  const rows = members.map((member) => listEndpointsOf(member, members, endpoints.split(' ')));
  expect(rows.map((row) => row.join(' '))).toEqual(expected);
});

test('a proxy beside a removed node is in no row, unless a member has taken its host', () => {
  const nodes = parseNodeList('1=a:6787,2=b:6787,3=c:6787') ?? [];
  const rowsOf = (members: MemberDescription[]) =>
    members.map((each) =>
      listEndpointsOf(each, withRemovedNodes(members, nodes), ['a:1', 'b:1', 'c:1']).join(' '),
    );
  expect(rowsOf(membersAt('a b'))).toEqual(['a:1', 'b:1']);
  expect(rowsOf(membersAt('a b c', { id: 4 }))).toEqual(['a:1', 'b:1', 'c:1']);
});

describe('the member for which a proxy speaks', () => {
  const ENDPOINTS = ['a:1', 'b:1', 'c:1'];

  test('follows the members, and is none unless exactly one has its host', async () => {
    const own = new OwnMember((host) => Promise.resolve(host === 'b'));
    const found = [];
    for (const hosts of ['a c', 'a b c', 'a b b', 'a c b'])
      found.push((await own.find(membersAt(hosts), ENDPOINTS))?.id);
    expect(found).toEqual([undefined, 2, undefined, 3]);
  });

  test('does not depend on the names of other hosts, or on DNS after the first answer', async () => {
    const answers: Record<string, Promise<boolean>> = {
      a: new Promise(() => undefined),
      c: Promise.resolve(true),
    };
    const own = new OwnMember((host) => answers[host] ?? Promise.reject(new Error('ENOTFOUND')));
    expect(await own.find(membersAt('a b c'), ENDPOINTS)).toMatchObject({ id: 3 });
    answers['a'] = answers['c'] = Promise.resolve(false);
    expect(await own.find(membersAt('a b c'), ENDPOINTS)).toMatchObject({ id: 3 });
  });
});
