import { findMemberPosition, replaceClientUrls } from './member-list.js';

const PROXY = 'https://proxy:1';
const down = (id: string): string => `https://member-${id}-is-down.invalid:2379`;

/** Two voters, a learner, and a voter that has never started. */
const MEMBERS = [10, 11, 12, 13].map((ID) => ({
  ID,
  name: '',
  peerURLs: [],
  clientURLs: ID === 13 ? [] : ['http://etcd:2379'],
  isLearner: ID === 12,
}));

test.each([
  ['members that serve have the URLs of the proxies', [10, 11, 12], [PROXY, PROXY, PROXY, '']],
  ['members that are down have a URL that says so', [10], [PROXY, down('b'), down('c'), '']],
  ['the proxies stay in the list while no voter serves', [12, 13], [PROXY, PROXY, PROXY, '']],
])('%s', (_, serving, expected) => {
  const shown = replaceClientUrls(MEMBERS, new Set(serving), [PROXY], false);
  expect(shown.map(({ clientURLs }) => clientURLs.join())).toEqual(expected);
});

test.each(['proxy:2379', '10.0.0.1:100', '[::01]:2379'])(
  'the member URLs of %s name each member, and reach the same port',
  (address) => {
    const shown = replaceClientUrls(MEMBERS, new Set([10, 11, 12]), [`http://${address}`], true);
    const urls = shown.flatMap(({ clientURLs }) => clientURLs);
    expect([address, ...urls].map((url) => findMemberPosition(url))).toEqual([null, 0, 1, 2]);
    for (const url of urls) expect(new URL(url).href).toBe(new URL(`http://${address}`).href);
  },
);
