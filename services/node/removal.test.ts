import { nodeId } from '#core/raft/index.js';
import type { MemberDescription } from '#proto/generated/messages.js';
import { adviseNonMember } from './removal.js';

const ADA = { id: 1, name: 'ada', address: 'a:6787', peerUrls: [], isLearner: false };

/** The advice for node 3, if the members are ada and node 4. */
const advise = (fourth: Partial<MemberDescription>, address = 'c:6787'): string =>
  adviseNonMember([ADA, { ...ADA, id: 4, name: '', address: '', ...fourth }], nodeId(3), {
    name: 'cy',
    address,
  });

test.each([
  ['its address', { address: 'c:6787' }],
  ['a peer URL on its host', { peerUrls: ['http://c:2380'] }],
])('a node learns the id and the list of a new member with %s', (_, fourth) => {
  expect(advise(fourth)).toBe(
    'the cluster expects node 4 at its address. ' +
      'Restart it with NODE_ID=4 NODE_NAME=cy NODES=1=a:6787,4=c:6787 CLUSTER_STATE=existing, and an empty data directory. ' +
      'Or keep its settings and its certificate, and run: ' +
      'relevo member remove 4 && relevo member add 3=c:6787 && relevo member promote 3',
  );
});

test('nobody is advised to remove a member that has data, or to start it empty', () => {
  expect(advise({ name: 'dee', address: 'c:6787' })).toMatch(
    /NODE_ID=4 NODE_NAME=dee .*, and the data directory of node 4$/,
  );
});

test.each([
  ['another port', { address: 'c:7000', peerUrls: ['http://c:17000'] }],
  ['another host', { peerUrls: ['http://cc:2380'] }],
])('a member with %s is another node', (_, fourth) => {
  expect(advise(fourth)).toBe('to add it, run: relevo member add 3=c:6787');
});

test('a node without an address is not taken for a member without one', () => {
  expect(advise({}, '')).toBe('to add it, run: relevo member add 3');
});
