import fc from 'fast-check';
import { toEnglish } from '#core/events/phrase.js';
import { describeCuts, type CutLink } from './cut-descriptions.js';

const NODES = [1, 2, 3, 4, 5];

const oneWay = (from: number, ...to: number[]): CutLink[] => to.map((each) => ({ from, to: each }));
const bothWays = (node: number, ...peers: number[]): CutLink[] =>
  peers.flatMap((peer) => [...oneWay(node, peer), ...oneWay(peer, node)]);

test.each<[string, CutLink[], string[]]>([
  ['nothing', [], []],
  ['one direction', oneWay(1, 2), ['#1 cannot send to #2']],
  ['both', bothWays(1, 2), ['#1 is isolated from #2']],
  ['a node alone', bothWays(5, 1, 2, 3, 4), ['#5 is isolated from all others']],
  ['a node that nobody hears', oneWay(3, 1, 2, 4, 5), ['#3 cannot send to any node']],
  [
    'a deaf one',
    [1, 2, 4, 5].flatMap((from) => oneWay(from, 3)),
    ['#3 cannot receive from any node'],
  ],
  ['one that few hear', oneWay(3, 1, 2), ['#3 cannot send to #1, #2']],
  ['one that hears few', [...oneWay(1, 3), ...oneWay(2, 3)], ['#3 cannot receive from #1, #2']],
  [
    'two halves',
    [...bothWays(1, 3, 4, 5), ...bothWays(2, 3, 4, 5)],
    ['#1 is isolated from #3, #4, #5', '#2 is isolated from #3, #4, #5'],
  ],
  [
    'a direction more than a pair',
    [...bothWays(1, 2), ...oneWay(1, 3)],
    ['#1 is isolated from #2', '#1 cannot send to #3'],
  ],
])('%s', (_what, cuts, texts) => {
  expect(describeCuts(NODES, cuts).map(toEnglish)).toEqual(texts);
});

test('for any cut, the descriptions name exactly the cut links', () => {
  const all = NODES.flatMap((from) => NODES.flatMap((to) => (from === to ? [] : [{ from, to }])));
  fc.assert(
    fc.property(fc.subarray(all), (cuts) => {
      const said = describeCuts(NODES, cuts).map(toEnglish).flatMap(linksOf);
      expect(said.map(keyOf).sort()).toEqual(cuts.map(keyOf).sort());
    }),
  );
});

const keyOf = ({ from, to }: CutLink): string => `${String(from)}>${String(to)}`;

/** The links that a reader would understand from a text. */
function linksOf(text: string): CutLink[] {
  const [node = 0, ...named] = [...text.matchAll(/#(\d+)/g)].map(([, id]) => Number(id));
  const peers = named.length > 0 ? named : NODES.filter((peer) => peer !== node);
  if (text.includes('is isolated')) return bothWays(node, ...peers);
  const isDeaf = text.includes('cannot receive');
  return isDeaf ? peers.map((from) => ({ from, to: node })) : oneWay(node, ...peers);
}
